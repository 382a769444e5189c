package ingest

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/trivetdb/trivet/fsm/rdb"
	"github.com/trivetdb/trivet/resp"
)

// A Record is a key, or a library of functions.
type Record struct {
	DB       int
	Key      string
	ExpireAt int64      // milliseconds since 1970, 0 for never
	Payload  []byte     // as DUMP answers it; nil where Value is what there is
	Value    *rdb.Value // of a key that one request shall not hold
	Fields   []deadline // of a hash
	Library  string     // code; then there is no key
	Skip     string     // why it is not to be written, "" where it is
	Fault    string     // why it cannot be written, "" where it can
	Losses   []string   // what it lacks of the original

	more    bool // Value is a part of the key, and the next record continues it
	repeats bool // members of other parts may occur again, as with SCAN
}

// name is how a report calls the record.
func (r *Record) name() string {
	if r.Key == "" && r.DB < 0 {
		if name := libraryName(r.Library); name != "" {
			return fmt.Sprintf("library %.200q", name)
		}
		return "functions"
	}
	return fmt.Sprintf("database %d, key %.200q", r.DB, r.Key)
}

// libraryName returns the name in the first line of a library, or "".
func libraryName(code string) string {
	line, _, _ := strings.Cut(code, "\n")
	for word := range strings.FieldsSeq(line) {
		if key, name, _ := strings.Cut(word, "="); strings.EqualFold(key, "name") {
			return strings.Trim(name, `"'`)
		}
	}
	return ""
}

// A Source yields records.
type Source interface {
	// Next returns the next record, or io.EOF itself, not wrapped, after the last.
	Next(ctx context.Context) (*Record, error)
	// Done is how much of all was read, from 0 to 1; 0 where that is not known.
	Done() float64
	Close() error
}

// Sizes in bytes.
var (
	maxString  = resp.DefaultLimits.Bulk  // the largest string that a node takes
	maxRequest = resp.DefaultLimits.Total // the largest request
	// A larger payload is written in parts, if it can be: a request is one entry of
	// the log, and a very long one keeps the leader from its followers.
	maxWhole = 4 << 20
)

// fits reports whether a key shall be written with one RESTORE.
func fits(kind rdb.Kind, key string, payload int) bool {
	const rest = 1 << 10 // of the request, more than enough
	return len(key) <= maxString && payload <= wholeLimit(kind) && len(key)+payload+rest <= maxRequest
}

// wholeLimit is the size up to which a value is written with one RESTORE. It is higher for
// streams, because a server reveals their IDMP history only to DUMP.
func wholeLimit(kind rdb.Kind) int {
	if kind == rdb.Streams {
		return maxString
	}
	return maxWhole
}

const expired = "expired"

// late reports whether a deadline has passed.
func late(at int64) bool { return at != 0 && at <= time.Now().UnixMilli() }

// What a key can lose on its way.
const (
	lostModuleData = "metadata of a Redis module is missing, because trivet has no modules"
	lostMessages   = "the IDMP history of a large stream is missing, because no command lists it: " + readWhole
	lostOrder      = "the released entries of a large stream are in ID order, because no command shows their order: " + readWhole
	readWhole      = "import an RDB file, or allow PSYNC"
)

// lossesOf returns what was skipped when a value was read.
func lossesOf(v *rdb.Value) []string {
	if v.ModuleData {
		return []string{lostModuleData}
	}
	return nil
}

// fromPart returns the record of some of a key's elements.
func fromPart(k *rdb.Key, more bool) *Record {
	v := k.Value
	fields := takeDeadlines(&v)
	return &Record{DB: k.DB, Key: k.Name, ExpireAt: k.ExpireAt, Value: &v, Fields: fields, Losses: lossesOf(&v), more: more}
}

// fromValue returns the record of a key.
func fromValue(k *rdb.Key) *Record {
	r := &Record{DB: k.DB, Key: k.Name, ExpireAt: k.ExpireAt, Losses: lossesOf(&k.Value)}
	if k.Value.Empty() {
		r.Skip = "empty, so Redis would not load it either"
		return r
	}
	r.Fields = takeDeadlines(&k.Value)
	if late(k.ExpireAt) || k.Value.Empty() {
		r.Skip = expired
		return r
	}
	if payload := rdb.AppendDump(nil, &k.Value); fits(k.Value.Kind, k.Name, len(payload)) {
		r.Payload = payload
	} else {
		r.Value = &k.Value
	}
	return r
}
