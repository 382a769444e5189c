package fsm_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
)

// TestPrefetchDamaged has prefetch, which runs before any check, read batches that are cut or changed.
func TestPrefetchDamaged(t *testing.T) {
	s := fsmtest.Filled(fsm.PrefetchFrom)
	var before, after bytes.Buffer
	if err := s.Freeze().Encode(&before); err != nil {
		t.Fatal(err)
	}
	body := fsmtest.SetBatch(0, keyspace.PrefetchWidth+1, 2*fsm.PrefetchFrom)
	for i := range body {
		s.Prefetch(body[:i])
		for _, b := range []byte{0, 1, 0x7f, 0xff} {
			changed := slices.Clone(body)
			changed[i] = b
			s.Prefetch(changed)
		}
	}
	if err := s.Freeze().Encode(&after); err != nil || !bytes.Equal(before.Bytes(), after.Bytes()) {
		t.Errorf("the state has changed (%v)", err)
	}
}
