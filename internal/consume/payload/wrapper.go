package payload

// wrapper describes a JSON object that infrastructure sends around, or instead of, a payload.
type wrapper struct {
	name string

	// hint occurs in every such body. Bodies without any hint are parsed only once.
	hint string

	// required members identify the wrapper. It may also have the optional ones.
	required, optional []string

	// exact marks a wrapper whose member names are so common that any further member makes the body a payload.
	exact bool

	// content is the member that holds the payload, if there is one.
	content string

	// signature lists the JSON or Go field names that show that a type was written for the wrapper.
	signature []string

	// remedy is the advice for a wrapper that is rejected, and empty for one that is unwrapped.
	remedy string
}

var sns = &wrapper{
	name:     "an SNS notification",
	hint:     `TopicArn"`,
	required: []string{"Type", "TopicArn", "Message"},
	optional: []string{
		"MessageId", "Subject", "Timestamp", "MessageAttributes", "SequenceNumber", "Token",
		"Signature", "SignatureVersion", "SigningCertURL", "SubscribeURL", "UnsubscribeURL",
	},
	content:   "Message",
	signature: []string{"Message", "TopicArn", "MessageAttributes"},
}

var s3Pointer = &wrapper{
	name:      "an extended client's pointer to a payload in S3",
	hint:      `BucketName"`,
	required:  []string{"s3BucketName", "s3Key"},
	exact:     true,
	signature: []string{"s3Key", "S3Key"},
	remedy:    "fetch the object in a handler of raw messages",
}

// wrappers are tried in order.
var wrappers = []*wrapper{
	{
		name:      "an SNS subscription confirmation",
		hint:      `SubscribeURL"`,
		required:  []string{"Type", "TopicArn", "SubscribeURL"},
		optional:  sns.optional,
		signature: []string{"Message", "TopicArn", "SubscribeURL"},
		remedy:    "confirm the subscription if you expect it, then delete this message",
	},
	sns,
	{
		name:      "an EventBridge event",
		hint:      `-type"`,
		required:  []string{"detail-type", "source", "detail"},
		optional:  []string{"version", "id", "account", "time", "region", "resources", "replay-name"},
		content:   "detail",
		signature: []string{"detail", "Detail", "detail-type", "DetailType"},
	},
	{
		name:      "a CloudEvents envelope",
		hint:      `specversion"`,
		required:  []string{"specversion", "id", "source", "type"},
		optional:  []string{"subject", "time", "datacontenttype", "dataschema", "data", "data_base64"},
		content:   "data",
		signature: []string{"data", "Data", "data_base64", "specversion"},
		remedy:    `use a type with a "data" field, or send events in binary mode`,
	},
	{
		name:      "a Kafka Connect envelope",
		hint:      `schema"`,
		required:  []string{"schema", "payload"},
		exact:     true,
		content:   "payload",
		signature: []string{"payload", "Payload"},
		remedy:    `use a type with a "payload" field, or set value.converter.schemas.enable=false`,
	},
	{
		name:      "a Debezium change event",
		hint:      `before"`,
		required:  []string{"before", "after", "source", "op"},
		content:   "after",
		signature: []string{"after", "After", "before", "Before"},
		remedy:    `use a type with an "after" field, or add the ExtractNewRecordState transformation`,
	},
	{
		name:      "an S3 test event",
		hint:      `:TestEvent"`,
		required:  []string{"Service", "Event"},
		signature: []string{"Event", "event", "Service"},
		remedy:    "delete it; S3 sends one when a bucket notification is configured",
	},
	s3Pointer,
}
