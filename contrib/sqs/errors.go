package sqstx

import (
	"errors"
	"fmt"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/smithy-go"
)

// codeOf returns the error code of a response from SQS, or "". Most errors have two spellings, such as KmsDisabled and
// KMS.DisabledException, so callers match a prefix of the lower-case code.
func codeOf(err error) string {
	var outer, inner *smithy.OperationError
	if errors.As(err, &outer) && errors.As(outer.Err, &inner) {
		return "" // from another service, such as STS during a refresh of the credentials
	}
	var response smithy.APIError
	if !errors.As(err, &response) {
		return ""
	}
	return strings.ToLower(response.ErrorCode())
}

// remedyFor returns the next step after an error that retrying does not fix, and "" for any other. action is the request's
// IAM action.
func remedyFor(err error, action string) string {
	switch code := codeOf(err); {
	case errors.As(err, new(*types.QueueDoesNotExist)):
		return "check that the queue exists in the client's region"
	case strings.HasPrefix(code, "accessdenied"):
		return "allow sqs:" + action + " for this role, and in the queue's policy if another account owns it"
	case strings.HasPrefix(code, "kms") && !strings.Contains(code, "throttl"):
		return "check that the queue's KMS key is enabled and that this role may use it"
	default:
		return ""
	}
}

func withRemedy(err error, action string) error {
	if remedy := remedyFor(err, action); remedy != "" {
		return fmt.Errorf("%w; %s", err, remedy)
	}
	return err
}

func isInvalidParameter(err error) bool {
	return strings.HasPrefix(codeOf(err), "invalidparametervalue")
}

// isStale reports whether a receipt handle no longer refers to a message in flight.
func isStale(err error) bool {
	return errors.As(err, new(*types.MessageNotInflight)) || errors.As(err, new(*types.ReceiptHandleIsInvalid)) ||
		isInvalidParameter(err) && strings.Contains(err.Error(), "ReceiptHandle")
}
