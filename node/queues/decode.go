package queues

import (
	"compress/gzip"
	"compress/zlib"
	"encoding/json"
	"io"
	"math"
	"strings"
	"time"

	"github.com/trivetdb/trivet/node/queues/internal/pickle"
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

const maxPickle = pickle.MaxSize

func lastLine(s string) string {
	s = strings.TrimSpace(s)
	return s[strings.LastIndexByte(s, '\n')+1:]
}

// decodePythonJob reads the pickled dictionary of arq and streaQ: f is the function, a and k
// are its arguments, and the time is in milliseconds.
func decodePythonJob(c *client, key, made string, j *Job) {
	data, _ := c.text("GET", key)
	f, _ := pickle.Decode(data).(map[string]any)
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

// serialized returns JSON as it is, a pickle as JSON, and otherwise nil.
func serialized(data string) json.RawMessage {
	if !strings.HasPrefix(data, "\x80") {
		return rawJSON(data)
	}
	if v := pickle.Decode(data); v != nil {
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
