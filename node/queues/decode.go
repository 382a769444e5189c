package queues

import (
	"compress/zlib"
	"encoding/base64"
	"encoding/json"
	"io"
	"math"
	"math/big"
	"strings"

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
		return map[string]any{v.Callable.Module + "." + v.Callable.Name: p.json(v.Args)}
	case pickle.Class:
		return v.Module + "." + v.Name
	case pickle.Bytes:
		return string(v)
	case *big.Int:
		return json.Number(v.String())
	}
	return v
}

// decodeHuey reads a pickled huey.registry.Message: id, name, eta, retries, retry_delay,
// priority, args, kwargs and more.
func decodeHuey(_ *client, e element, j *Job) {
	data := e.text
	// The last operation makes the message by __new__, with the opcode NEWOBJ, which the
	// decoder does not know. REDUCE is the same for it: a class and its arguments.
	if made, ok := strings.CutSuffix(data, "\x81\x94."); ok {
		data = made + "R."
	}
	call, _ := decodePickle(data).(map[string]any)
	for _, message := range call {
		if f, _ := message.([]any); len(f) >= 8 {
			j.ID, j.Name = text(f[0]), text(f[1])
			j.Data = asJSON(map[string]any{"args": f[6], "kwargs": f[7]})
		}
	}
	j.At = e.at
}

func lastLine(s string) string {
	s = strings.TrimSpace(s)
	return s[strings.LastIndexByte(s, '\n')+1:]
}

// decodeCelery reads a message, or one that was fetched: it is in a list with its exchange and
// routing key then.
func decodeCelery(_ *client, e element, j *Job) {
	var m struct {
		Body    string `json:"body"`
		Headers struct {
			ID   string `json:"id"`
			Task string `json:"task"`
			ETA  string `json:"eta"`
		} `json:"headers"`
	}
	var fetched []json.RawMessage
	if json.Unmarshal([]byte(e.text), &fetched) == nil && len(fetched) > 0 {
		e.text = string(fetched[0])
	}
	if json.Unmarshal([]byte(e.text), &m) != nil {
		return
	}
	j.ID, j.Name = m.Headers.ID, m.Headers.Task
	body, err := base64.StdEncoding.DecodeString(m.Body)
	var call []json.RawMessage // arguments, keyword arguments, callbacks
	if err == nil && json.Unmarshal(body, &call) == nil && len(call) >= 2 {
		j.Data = asJSON(map[string]any{"args": call[0], "kwargs": call[1]})
	}
}

func decodeBee(c *client, e element, j *Job) {
	data, _ := c.text("HGET", "bq:"+c.queue.Name+":jobs", e.text)
	var m struct {
		Data    json.RawMessage `json:"data"`
		Options struct {
			Timestamp   float64  `json:"timestamp"`
			Delay       float64  `json:"delay"`
			Stacktraces []string `json:"stacktraces"`
		} `json:"options"`
	}
	j.ID, j.Raw = e.text, data
	if json.Unmarshal([]byte(data), &m) == nil {
		j.Data, j.At = m.Data, max(m.Options.Timestamp, m.Options.Delay)/1000
		if n := len(m.Options.Stacktraces); n > 0 {
			j.Stack, j.Attempts = m.Options.Stacktraces[0], int64(n) // the newest comes first
			j.Error, _, _ = strings.Cut(j.Stack, "\n")
		}
	}
}

func decodeDramatiq(c *client, e element, j *Job) {
	if !strings.HasPrefix(e.text, "{") {
		for _, suffix := range []string{".msgs", ".XQ.msgs"} {
			if data, _ := c.text("HGET", c.queue.Key+suffix, e.text); data != "" {
				e.text = data
			}
		}
	}
	var m struct {
		ID      string          `json:"message_id"`
		Actor   string          `json:"actor_name"`
		Args    json.RawMessage `json:"args"`
		Kwargs  json.RawMessage `json:"kwargs"`
		At      float64         `json:"message_timestamp"`
		Options struct {
			ETA       float64 `json:"eta"`
			Traceback string  `json:"traceback"`
		} `json:"options"`
	}
	if j.Raw = e.text; json.Unmarshal([]byte(e.text), &m) == nil {
		j.ID, j.Name, j.At, j.Error = m.ID, m.Actor, max(m.At, m.Options.ETA)/1000, lastLine(m.Options.Traceback)
		j.Stack = m.Options.Traceback
		j.Data = asJSON(map[string]any{"args": m.Args, "kwargs": m.Kwargs})
	}
}

// decodePythonJob reads the pickled dictionary of arq and streaQ: f is the function, a and k
// are its arguments, and the time is in milliseconds.
func decodePythonJob(c *client, key, time string, j *Job) {
	data, _ := c.text("GET", key)
	f, _ := decodePickle(data).(map[string]any)
	if f != nil {
		j.Name, j.Data = text(f["f"]), asJSON(map[string]any{"args": f["a"], "kwargs": f["k"]})
	}
	if at, ok := decimal(f[time]); ok && j.At == 0 {
		j.At = seconds(at)
	}
	j.Raw = data
}

func decodeArq(c *client, e element, j *Job) {
	j.ID, j.At = e.text, seconds(e.at)
	decodePythonJob(c, "arq:job:"+e.text, "et", j)
}

func decodeStreaq(c *client, e element, j *Job) {
	var entry struct {
		ID string `json:"task_id"`
	}
	if j.ID = e.text; json.Unmarshal([]byte(e.text), &entry) == nil && entry.ID != "" {
		j.ID = entry.ID
	}
	j.At = seconds(e.at)
	name := c.queue.Name[:strings.LastIndexByte(c.queue.Name, ':')]
	decodePythonJob(c, "streaq:"+name+":task:data:"+j.ID, "t", j)
}

func decodeSAQ(c *client, e element, j *Job) {
	data, _ := c.text("GET", e.text)
	var m struct {
		Key       string          `json:"key"`
		Function  string          `json:"function"`
		Kwargs    json.RawMessage `json:"kwargs"`
		Queued    float64         `json:"queued"`
		Scheduled float64         `json:"scheduled"`
		Error     string          `json:"error"`
	}
	if j.Raw = data; json.Unmarshal([]byte(data), &m) == nil {
		j.ID, j.Name, j.Data, j.Error = m.Key, m.Function, m.Kwargs, lastLine(m.Error)
		j.Stack = m.Error
		j.At = max(seconds(m.Queued), seconds(m.Scheduled))
	}
}

func decodeTaskiq(_ *client, e element, j *Job) {
	var m struct {
		ID     string          `json:"task_id"`
		Name   string          `json:"task_name"`
		Args   json.RawMessage `json:"args"`
		Kwargs json.RawMessage `json:"kwargs"`
	}
	if json.Unmarshal([]byte(e.text), &m) == nil {
		j.ID, j.Name, j.Data = m.ID, m.Name, asJSON(map[string]any{"args": m.Args, "kwargs": m.Kwargs})
	}
	j.At = e.at
}
