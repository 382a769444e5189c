package replication

import (
	"bytes"
	"math"
	"testing"

	"github.com/trivetdb/trivet/fsm/rdb"
)

// Valkey lets a field expire later than a dump or HPEXPIREAT can say.
func TestLoaderCapsFarDeadlines(t *testing.T) {
	commands := func(deadline int64, p piece) []byte {
		l := loader{db: -1}
		l.add(&rdb.Key{Name: "h", Value: rdb.Value{Kind: rdb.Hash, Elems: []string{"f", "v"}, Deadlines: []int64{deadline}}}, p)
		return l.commands
	}
	for _, p := range []piece{{first: true, last: true}, {first: true}} {
		for _, deadline := range []int64{rdb.MaxFieldDeadline + 1, math.MaxInt64} {
			if got, want := commands(deadline, p), commands(rdb.MaxFieldDeadline, p); !bytes.Equal(got, want) {
				t.Errorf("%+v with the deadline %d: got %q, want %q", p, deadline, got, want)
			}
		}
	}
}
