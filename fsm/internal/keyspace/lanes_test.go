package keyspace

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/value"
)

// A lanedStore is a diskStore with lanes.
type lanedStore struct {
	diskStore
	lanes map[int]*value.Segment
}

func (d *lanedStore) PutIn(lane int, record []byte) value.Stub {
	usual := d.tails[0]
	d.tails[0] = d.lanes[lane]
	s := d.Put(record)
	d.lanes[lane], d.tails[0] = d.tails[0], usual
	return s
}

// After a load, the oldest quarter of the values must be in about a quarter of the segments. The cluster is much
// older than its backlog, and has written that ever faster.
func TestLoaderKeepsValuesOfOneAgeTogether(t *testing.T) {
	t.Parallel()
	const keys, memory = 100_000, 8 << 20
	name := func(i int) []byte { return fmt.Append(nil, "job:", i) }
	for what, c := range map[string]struct {
		size     int
		replaces bool
	}{"long strings": {size: 300}, "short strings": {size: 100}, "in place of other keys": {size: 1000, replaces: true}} {
		s := Empty()
		s.Index = 1 << 30
		for i := range keys {
			if i%(1+i/1000) == 0 {
				s.Index++
			}
			s.Put(s.DBs.Open(0), name(i), &Object{Str: strings.Repeat("x", c.size)})
		}
		back, space := Empty(), Space{}
		back.Index, back.Level = s.Index, level.Newest
		back.Eviction = Evictor{Store: &lanedStore{lanes: map[int]*value.Segment{}}, Memory: memory}
		if c.replaces {
			space = Space{Beside: new(Empty()), Rev: s.Index + 1}
			space.Beside.Level = level.Newest
		}
		l := back.NewLoader(value.NewDecoder(bytes.NewReader(encode(t, new(s.Freeze()))), errors.New("damaged")), space)
		l.Database(l.Byte(), func(int, string, *Object) string { return "" })
		if l.Err != nil {
			t.Fatal(l.Err)
		}
		segments, ofOldest := map[*value.Segment]bool{}, 0
		for i := range keys {
			if cold := back.DBs.At(0).Get(name(i)).cold(); cold != nil {
				segments[cold.Segment] = true
			}
			if i == keys/4 {
				ofOldest = len(segments)
			}
		}
		if ofOldest == 0 || ofOldest > len(segments)/3 {
			t.Errorf("%s: the oldest quarter is in %d of %d segments", what, ofOldest, len(segments))
		}
	}
}
