package payload

import (
	"encoding/json"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/message"
)

// JSONSpan returns where the value at a path is in a JSON text. A step of the path is the name of
// a field, or an index of an array. Of two fields with one name, the last counts, as in Python and Ruby.
func JSONSpan(text string, path ...string) (start, end int, found bool) {
	end = len(text)
	for _, step := range path {
		from, to, found := jsonMember(text[start:end], step)
		if !found {
			return 0, 0, false
		}
		start, end = start+from, start+to
	}
	return start, end, true
}

func jsonMember(text, name string) (start, end int, found bool) {
	d := json.NewDecoder(strings.NewReader(text))
	opening, _ := d.Token()
	if opening != json.Delim('{') && opening != json.Delim('[') {
		return 0, 0, false
	}
	for i := 0; d.More(); i++ {
		var key json.Token = strconv.Itoa(i)
		if opening == json.Delim('{') {
			key, _ = d.Token() // after an error, Decode fails too
		}
		var value json.RawMessage
		if d.Decode(&value) != nil {
			return 0, 0, false
		}
		if key == name {
			end = int(d.InputOffset())
			start, found = end-len(value), true
		}
	}
	return start, end, found
}

// JSONAt returns the text of the value at a path, or "".
func JSONAt(text string, path ...string) string {
	start, end, _ := JSONSpan(text, path...)
	return text[start:end]
}

// JSONString returns the string at a path, or "".
func JSONString(text string, path ...string) (s string) {
	_ = json.Unmarshal([]byte(JSONAt(text, path...)), &s) // anything else is no string
	return s
}

// ReplaceJSON puts a string in place of the value at a path, if there is one. All other bytes stay
// as they are: decoding and encoding would round large numbers and reorder fields.
func ReplaceJSON(text, value string, path ...string) string {
	start, end, found := JSONSpan(text, path...)
	if !found || text[start] == '"' && JSONString(text[start:end]) == value {
		return text
	}
	return text[:start] + string(AsJSON(value)) + text[end:]
}

var ErrNotJSON = message.Errorf(message.ErrUnsupported, "this job's data is not stored as JSON, so it cannot be edited")

// SpliceJSON replaces the value of a field, and leaves all other bytes as they are.
func SpliceJSON(text, value, field string) (string, error) {
	start, end, found := JSONSpan(text, field)
	if !found {
		return "", ErrNotJSON
	}
	return text[:start] + value + text[end:], nil
}

// Arguments splits the compact data of a Python library's job.
func Arguments(data string) (args, kwargs string, _ error) {
	args, kwargs = JSONAt(data, "args"), JSONAt(data, "kwargs")
	if !strings.HasPrefix(args, "[") || !strings.HasPrefix(kwargs, "{") || len(data) != len(`{"args":,"kwargs":}`)+len(args)+len(kwargs) {
		return "", "", message.Errorf(message.ErrInvalid, `the data of this job have the form {"args": [...], "kwargs": {...}}`)
	}
	return args, kwargs, nil
}

// WithArguments returns a JSON object with the args and kwargs of data.
func WithArguments(text, data string) (string, error) {
	args, kwargs, err := Arguments(data)
	if err == nil {
		text, err = SpliceJSON(text, args, "args")
	}
	if err != nil {
		return "", err
	}
	return SpliceJSON(text, kwargs, "kwargs")
}
