package queues

import (
	"encoding/json"
	"strconv"
	"strings"
)

// jsonSpan returns where the value at a path is in a JSON text. A step of the path is the name of
// a field, or an index of an array. Of two fields with one name, the last counts, as in Python and Ruby.
func jsonSpan(text string, path ...string) (start, end int, found bool) {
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

// jsonAt returns the text of the value at a path, or "".
func jsonAt(text string, path ...string) string {
	start, end, _ := jsonSpan(text, path...)
	return text[start:end]
}

// jsonString returns the string at a path, or "".
func jsonString(text string, path ...string) (s string) {
	_ = json.Unmarshal([]byte(jsonAt(text, path...)), &s) // anything else is no string
	return s
}

// replaceJSON puts a string in place of the value at a path, if there is one. All other bytes stay
// as they are: decoding and encoding would round large numbers and reorder fields.
func replaceJSON(text, value string, path ...string) string {
	start, end, found := jsonSpan(text, path...)
	if !found || text[start] == '"' && jsonString(text[start:end]) == value {
		return text
	}
	return text[:start] + string(asJSON(value)) + text[end:]
}
