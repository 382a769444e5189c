package queues

import (
	"bytes"
	"encoding/json"
	"strings"
	"unicode/utf8"
)

var errNotJSON = errorf(ErrUnsupported, "this job's data is not stored as JSON, so it cannot be edited")

// editing is the review of a Retry with new data.
type editing struct{ x *execution }

func (r editing) admit(c *client, batch []element) (_ []element, err error) {
	edit, text := r.x.queue.library.edit, strings.TrimPrefix(r.x.request.NewData, "\ufeff")
	var data bytes.Buffer
	switch err := json.Compact(&data, []byte(text)); {
	case edit == nil:
		return nil, errNotJSON
	case !utf8.ValidString(text):
		return nil, errorf(ErrInvalid, "the new data is not UTF-8")
	case err != nil:
		return nil, errorf(ErrInvalid, "the new data is not JSON: %v", err)
	}
	if len(batch) > 0 {
		r.x.edited, err = edit(c, batch[0], data.String())
	}
	return batch, err
}

func (editing) conclude(_ *client, p *Plan) error {
	p.warn("This replaces the job's data.")
	return nil
}

func editWhole(_ *client, _ element, data string) (string, error) { return data, nil }

// spliceJSON replaces the value of a field, and leaves all other bytes as they are.
func spliceJSON(text, value, field string) (string, error) {
	start, end, found := jsonSpan(text, field)
	if !found {
		return "", errNotJSON
	}
	return text[:start] + value + text[end:], nil
}

// arguments splits the compact data of a Python library's job.
func arguments(data string) (args, kwargs string, _ error) {
	args, kwargs = jsonAt(data, "args"), jsonAt(data, "kwargs")
	if !strings.HasPrefix(args, "[") || !strings.HasPrefix(kwargs, "{") || len(data) != len(`{"args":,"kwargs":}`)+len(args)+len(kwargs) {
		return "", "", errorf(ErrInvalid, `the data of this job have the form {"args": [...], "kwargs": {...}}`)
	}
	return args, kwargs, nil
}

// withArguments returns a JSON object with the args and kwargs of data.
func withArguments(text, data string) (string, error) {
	args, kwargs, err := arguments(data)
	if err == nil {
		text, err = spliceJSON(text, args, "args")
	}
	if err != nil {
		return "", err
	}
	return spliceJSON(text, kwargs, "kwargs")
}
