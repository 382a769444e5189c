package queues

import (
	"compress/gzip"
	"compress/zlib"
	"encoding/json"
	"io"
	"math"
	"math/big"
	"strings"
	"time"

	pickle "github.com/kisielk/og-rek"
)

// decodeSafely runs a decoder on what clients have stored, which may be anything.
func decodeSafely(d decoder, c *client, e element, j *Job) {
	defer func() {
		if recover() != nil { // of a library that was given nonsense: the job is shown as it is
			j.Data = nil
		}
	}()
	if d != nil {
		d(c, e, j)
	}
}

// asJSON returns a value as JSON, and null if there is no way to show it.
func asJSON(v any) json.RawMessage {
	b, err := json.Marshal(v)
	if err != nil {
		return nil
	}
	return b
}

// rawJSON returns text if it is JSON.
func rawJSON(text string) json.RawMessage {
	if json.Valid([]byte(text)) {
		return json.RawMessage(text)
	}
	return nil
}

// seconds makes Unix seconds of a time that may be in milli-, micro- or nanoseconds.
func seconds(at float64) float64 {
	if math.IsInf(at, 0) || math.IsNaN(at) { // JSON has neither
		return 0
	}
	for at > 1e11 {
		at /= 1000
	}
	return at
}

func decodeAny(_ *client, e element, j *Job) {
	j.Data, j.At, j.Attempts = rawJSON(e.text), e.at, e.attempts
}

// inflate returns the first bytes of what zlib has compressed, and whether it could be read.
func inflate(data string, limit int64) (string, bool) {
	z, err := zlib.NewReader(strings.NewReader(data))
	if err != nil {
		return "", false
	}
	plain, err := io.ReadAll(io.LimitReader(z, limit))
	return string(plain), err == nil
}

// maxInflated limits a decompressed stack trace, in bytes.
const maxInflated = 256 << 10

// Bounds of what is unpickled. A few bytes can make a value that refers to itself, or whose
// parts refer to one another so often that it has no end.
const (
	maxPickle = 64 << 10 // bytes
	maxValues = 10_000
)

// decodePickle returns a Python value in terms of JSON, or nil.
func decodePickle(data string) any {
	defer func() { _ = recover() }() // the decoder panics at some nonsense
	if len(data) > maxPickle {
		return nil
	}
	v, err := pickle.NewDecoder(strings.NewReader(data)).Decode()
	if err != nil {
		return nil
	}
	p := python{left: maxValues}
	if v = p.json(v); p.left < 0 {
		return nil
	}
	return v
}

// python turns so many values of Python's into those of JSON.
type python struct{ left int }

func (p *python) json(v any) any {
	if p.left--; p.left < 0 {
		return nil
	}
	switch v := v.(type) {
	case pickle.None:
		return nil
	case pickle.Tuple:
		return p.json([]any(v))
	case []any:
		list := make([]any, 0, min(len(v), maxValues))
		for i := 0; i < len(v) && p.left >= 0; i++ {
			list = append(list, p.json(v[i]))
		}
		return list
	case map[any]any:
		all := map[string]any{}
		for name, value := range v {
			if p.left >= 0 {
				all[text(p.json(name))] = p.json(value)
			}
		}
		return all
	case pickle.Call:
		args := p.json(v.Args)
		if list, _ := args.([]any); v.Callable.Module == "datetime" && strings.HasPrefix(v.Callable.Name, "date") && len(list) > 0 {
			list[0] = pythonDate(text(list[0]))
		}
		return map[string]any{v.Callable.Module + "." + v.Callable.Name: args}
	case pickle.Class:
		return v.Module + "." + v.Name
	case pickle.Bytes:
		return string(v)
	case *big.Int:
		return json.Number(v.String())
	}
	return v
}

func lastLine(s string) string {
	s = strings.TrimSpace(s)
	return s[strings.LastIndexByte(s, '\n')+1:]
}

// decodePythonJob reads the pickled dictionary of arq and streaQ: f is the function, a and k
// are its arguments, and the time is in milliseconds.
func decodePythonJob(c *client, key, made string, j *Job) {
	data, _ := c.text("GET", key)
	f, _ := decodePickle(data).(map[string]any)
	if f != nil {
		j.Name, j.Data = text(f["f"]), asJSON(map[string]any{"args": f["a"], "kwargs": f["k"]})
	}
	if at, ok := decimal(f[made]); ok && j.At == 0 {
		j.At = seconds(at)
	}
	j.Raw, j.stored = data, data
}

// pythonTime reads an unpickled datetime as UTC, to the second.
func pythonTime(v any) (time.Time, bool) {
	call, _ := v.(map[string]any)
	args := texts(call["datetime.datetime"])
	if len(args) == 0 {
		return time.Time{}, false
	}
	t, err := time.Parse(time.DateTime, args[0])
	return t.Truncate(time.Second), err == nil
}

// pythonDate returns the text of a pickled date or datetime.
func pythonDate(b string) string {
	layout := map[int]string{4: time.DateOnly, 10: time.DateTime + ".999999"}[len(b)]
	if layout == "" {
		return b
	}
	var n [10]int
	for i := range len(b) {
		n[i] = int(b[i])
	}
	return time.Date(n[0]<<8|n[1], time.Month(n[2]&0x7f), n[3], n[4], n[5], n[6], 1000*(n[7]<<16|n[8]<<8|n[9]), time.UTC).Format(layout)
}

// serialized returns JSON as it is, a pickle as JSON, and otherwise nil.
func serialized(data string) json.RawMessage {
	if !strings.HasPrefix(data, "\x80") {
		return rawJSON(data)
	}
	if v := decodePickle(data); v != nil {
		return asJSON(v)
	}
	return nil
}

// jsonOrText returns JSON as it is, and other data as a string.
func jsonOrText(data string) json.RawMessage {
	if v := rawJSON(data); v != nil || data == "" {
		return v
	}
	return asJSON(strings.ToValidUTF8(data, "\ufffd"))
}

func isoTime(s string) float64 {
	at, err := time.Parse(time.RFC3339Nano, s)
	if err != nil {
		return 0
	}
	return float64(at.UnixMilli()) / 1000
}

// unpack returns data as it is, or its first bytes if gzip or zlib has compressed it.
func unpack(data string, limit int64) string {
	switch {
	case strings.HasPrefix(data, "\x1f\x8b"):
		if z, err := gzip.NewReader(strings.NewReader(data)); err == nil {
			plain, _ := io.ReadAll(io.LimitReader(z, limit)) // what precedes the damage is of use
			data = string(plain)
		}
	case strings.HasPrefix(data, "x"):
		data, _ = inflate(data, limit)
	}
	return data
}
