package ingest

import (
	"context"
	"fmt"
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

	more    bool // Value is a part of the key, and the next record continues it
	repeats bool // members of other parts may occur again, as with SCAN
}

// name is how a report calls the record.
func (r *Record) name() string {
	if r.Key == "" && r.DB < 0 {
		return "functions"
	}
	return fmt.Sprintf("database %d, key %.200q", r.DB, r.Key)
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
// streams, because only RESTORE keeps every detail of their consumer groups.
func wholeLimit(kind rdb.Kind) int {
	if kind == rdb.Streams {
		return maxString
	}
	return maxWhole
}

const expired = "expired"

// late reports whether a deadline has passed.
func late(at int64) bool { return at != 0 && at <= time.Now().UnixMilli() }

// fromPart returns the record of some of a key's elements.
func fromPart(k *rdb.Key, more bool) *Record {
	v := k.Value
	fields := takeDeadlines(&v)
	return &Record{DB: k.DB, Key: k.Name, ExpireAt: k.ExpireAt, Value: &v, Fields: fields, more: more}
}

// fromValue returns the record of a key.
func fromValue(k *rdb.Key) *Record {
	r := &Record{DB: k.DB, Key: k.Name, ExpireAt: k.ExpireAt}
	if k.Value.Empty() {
		r.Skip = "empty, so that Redis does not load it either"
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
