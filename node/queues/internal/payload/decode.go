// Package payload decodes and edits the formats in which libraries store jobs: JSON, pickles, and compressed data.
package payload

import (
	"compress/gzip"
	"compress/zlib"
	"encoding/json"
	"io"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/trivetdb/trivet/node/queues/internal/pickle"
)

// AsJSON returns a value as JSON, and null if there is no way to show it.
func AsJSON(v any) json.RawMessage {
	b, err := json.Marshal(v)
	if err != nil {
		return nil
	}
	return b
}

// RawJSON returns text if it is JSON.
func RawJSON(text string) json.RawMessage {
	if json.Valid([]byte(text)) {
		return json.RawMessage(text)
	}
	return nil
}

// Inflate returns the first bytes of what zlib has compressed, and whether it could be read.
func Inflate(data string, limit int64) (string, bool) {
	z, err := zlib.NewReader(strings.NewReader(data))
	if err != nil {
		return "", false
	}
	plain, err := io.ReadAll(io.LimitReader(z, limit))
	return string(plain), err == nil
}

// MaxInflated limits a decompressed stack trace, in bytes.
const MaxInflated = 256 << 10

const MaxPickle = pickle.MaxSize

func LastLine(s string) string {
	s = strings.TrimSpace(s)
	return s[strings.LastIndexByte(s, '\n')+1:]
}

// Serialized returns JSON as it is, a pickle as JSON, and otherwise nil.
func Serialized(data string) json.RawMessage {
	if !strings.HasPrefix(data, "\x80") {
		return RawJSON(data)
	}
	if v := pickle.Decode(data); v != nil {
		return AsJSON(v)
	}
	return nil
}

// JSONOrText returns JSON as it is, and other data as a string.
func JSONOrText(data string) json.RawMessage {
	if v := RawJSON(data); v != nil || data == "" {
		return v
	}
	return AsJSON(strings.ToValidUTF8(data, "\ufffd"))
}

func IsoTime(s string) float64 {
	at, err := time.Parse(time.RFC3339Nano, s)
	if err != nil {
		return 0
	}
	return float64(at.UnixMilli()) / 1000
}

// Unpack returns data as it is, or its first bytes if gzip or zlib has compressed it.
func Unpack(data string, limit int64) string {
	switch {
	case strings.HasPrefix(data, "\x1f\x8b"):
		if z, err := gzip.NewReader(strings.NewReader(data)); err == nil {
			plain, _ := io.ReadAll(io.LimitReader(z, limit)) // what precedes the damage is of use
			data = string(plain)
		}
	case strings.HasPrefix(data, "x"):
		data, _ = Inflate(data, limit)
	}
	return data
}

// MaxSearched is how many bytes of a job are decompressed for a search.
const MaxSearched = 4 << 20

// PythonJSON is serialized for display. It quotes the numbers that Python writes and JSON lacks.
func PythonJSON(data string) json.RawMessage {
	if v := Serialized(data); v != nil {
		return v
	}
	return RawJSON(stringOrNaN.ReplaceAllStringFunc(data, func(word string) string {
		if word[0] == '"' {
			return word
		}
		return strconv.Quote(word)
	}))
}

var stringOrNaN = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|NaN|-?Infinity`)

// PythonError returns the exception of a traceback: all that follows the last frame.
func PythonError(traceback string) string {
	frame := strings.LastIndex(traceback, "\n  File \"")
	if frame < 0 {
		return strings.TrimSpace(traceback)
	}
	for rest := traceback[frame+1:]; rest != ""; _, rest, _ = strings.Cut(rest, "\n") {
		if !strings.HasPrefix(rest, " ") {
			return strings.TrimSpace(rest)
		}
	}
	return LastLine(traceback)
}

var AnyUUID = regexp.MustCompile(`[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}`)

// Random matches names that programs make up for one result, and which are no queue's.
var Random = regexp.MustCompile(`[0-9a-f]{32}|[0-9a-f]{8}-[0-9a-f]{4}-`)

func IsNumber(text string) bool { return text != "" && strings.Trim(text, "0123456789") == "" }
