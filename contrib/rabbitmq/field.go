package rabbitmqtx

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

// A letter has each AMQP field value as a type name and a text. Numbers and bools have the names of their Go types. A table or an
// array is JSON in which every other value is a string "type:text". JSON cannot hold invalid UTF-8, so those strings and the keys
// are first escaped as in a Go string literal.
const (
	typeString    = "string"
	typeBytes     = "bytes"
	typeTimestamp = "timestamp" // in Unix seconds: producers that send milliseconds exceed the years of RFC 3339
	typeDecimal   = "decimal"
	typeVoid      = "void"
	typeTable     = "table"
	typeArray     = "array"

	decimalFormat = "%de-%d"
)

func formatHeader(field any) (fieldType, text string, err error) {
	switch field.(type) {
	case amqp.Table:
		fieldType = typeTable
	case []any:
		fieldType = typeArray
	default:
		fieldType, text = formatScalar(field)
		return fieldType, text, nil
	}
	encoded, err := json.Marshal(toJSON(field)) // sorts the keys
	return fieldType, string(encoded), err
}

func parseHeader(fieldType, text string) (any, error) {
	if fieldType != typeTable && fieldType != typeArray {
		return parseScalar(fieldType, text)
	}
	var decoded any
	if err := json.Unmarshal([]byte(text), &decoded); err != nil {
		return nil, err
	}
	return fromJSON(decoded)
}

func formatScalar(field any) (fieldType, text string) {
	switch v := field.(type) {
	case nil:
		return typeVoid, ""
	case []byte:
		return typeBytes, string(v)
	case time.Time:
		return typeTimestamp, strconv.FormatInt(v.Unix(), 10)
	case amqp.Decimal:
		return typeDecimal, fmt.Sprintf(decimalFormat, v.Value, v.Scale)
	default:
		return fmt.Sprintf("%T", v), fmt.Sprint(v)
	}
}

// scalarParsers has every type that the client reads from the wire, except tables and arrays.
var scalarParsers = map[string]func(string) (any, error){
	"bool": scan[bool], "float32": scan[float32], "float64": scan[float64],
	"int8": scan[int8], "int16": scan[int16], "int32": scan[int32], "int64": scan[int64],
	"uint8": scan[uint8], "uint16": scan[uint16], "uint32": scan[uint32],

	typeString: func(text string) (any, error) { return text, nil },
	typeBytes:  func(text string) (any, error) { return []byte(text), nil },
	typeVoid:   func(string) (any, error) { return nil, nil }, //nolint:nilnil // nil is the value
	typeTimestamp: func(text string) (any, error) {
		seconds, err := strconv.ParseInt(text, 10, 64)
		return time.Unix(seconds, 0), err
	},
	typeDecimal: func(text string) (any, error) {
		var d amqp.Decimal
		_, err := fmt.Sscanf(text+"\n", decimalFormat+"\n", &d.Value, &d.Scale)
		return d, err
	},
}

func parseScalar(fieldType, text string) (any, error) {
	parse, ok := scalarParsers[fieldType]
	if !ok {
		return nil, fmt.Errorf("unknown type %q", fieldType)
	}
	return parse(text)
}

func scan[T any](text string) (any, error) {
	var value T
	_, err := fmt.Sscanln(text, &value)
	return value, err
}

func toJSON(field any) any {
	switch v := field.(type) {
	case amqp.Table:
		object := make(map[string]any, len(v))
		for name, value := range v {
			object[escape(name)] = toJSON(value)
		}
		return object
	case []any:
		array := make([]any, len(v))
		for i, element := range v {
			array[i] = toJSON(element)
		}
		return array
	default:
		fieldType, text := formatScalar(v)
		return fieldType + ":" + escape(text)
	}
}

func fromJSON(decoded any) (any, error) {
	switch v := decoded.(type) {
	case map[string]any:
		return tableFromJSON(v)
	case []any:
		var array []any // the client reads an empty array as nil
		for _, element := range v {
			field, err := fromJSON(element)
			if err != nil {
				return nil, err
			}
			array = append(array, field)
		}
		return array, nil
	case string:
		fieldType, escaped, _ := strings.Cut(v, ":")
		text, err := unescape(escaped)
		if err != nil {
			return nil, err
		}
		return parseScalar(fieldType, text)
	default:
		return nil, errors.New(`a nested value is not of the form "type:text"`)
	}
}

func tableFromJSON(object map[string]any) (amqp.Table, error) {
	table := make(amqp.Table, len(object))
	for key, value := range object {
		name, err := unescape(key)
		if err != nil {
			return nil, err
		}
		if table[name], err = fromJSON(value); err != nil {
			return nil, err
		}
	}
	return table, nil
}

func escape(text string) string {
	quoted := strconv.Quote(text)
	return quoted[1 : len(quoted)-1]
}

func unescape(text string) (string, error) { return strconv.Unquote(`"` + text + `"`) }
