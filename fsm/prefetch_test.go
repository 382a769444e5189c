package fsm

import (
	"bytes"
	"slices"
	"testing"

	"github.com/trivetdb/trivet/fsm/internal/keyspace"
)

// TestPrefetchDamaged has prefetch, which runs before any check, read batches that are cut or changed.
func TestPrefetchDamaged(t *testing.T) {
	s := filled(prefetchFrom)
	var before, after bytes.Buffer
	if err := s.Freeze().Encode(&before); err != nil {
		t.Fatal(err)
	}
	body := setBatch(0, keyspace.PrefetchWidth+1, 2*prefetchFrom)
	for i := range body {
		s.prefetch(body[:i])
		for _, b := range []byte{0, 1, 0x7f, 0xff} {
			changed := slices.Clone(body)
			changed[i] = b
			s.prefetch(changed)
		}
	}
	if err := s.Freeze().Encode(&after); err != nil || !bytes.Equal(before.Bytes(), after.Bytes()) {
		t.Errorf("the state has changed (%v)", err)
	}
}
