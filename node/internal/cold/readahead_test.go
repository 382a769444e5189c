package cold

import (
	"slices"
	"testing"

	"github.com/trivetdb/trivet/fsm/value"
)

func wantedSegments(a *readAhead) (ids []uint64) {
	for len(a.wanted) > 0 {
		ids = append(ids, <-a.wanted)
	}
	return ids
}

// A segment is read ahead once for a consumer, and not for scattered reads.
func TestReadAhead(t *testing.T) {
	in := func(id uint64) value.Stub { return value.Stub{Segment: &value.Segment{ID: id}, Size: 1024} }
	s := &Store{ahead: newReadAhead()}
	for i := range uint64(1000) {
		s.ahead.note(in(i % 20))
	}
	if got := wantedSegments(s.ahead); len(got) > 0 {
		t.Errorf("scattered reads have segments %v read ahead", got)
	}
	for range 1000 {
		s.ahead.note(in(50))
	}
	if got := wantedSegments(s.ahead); !slices.Equal(got, []uint64{50}) {
		t.Errorf("a consumer has segments %v read ahead", got)
	}
}
