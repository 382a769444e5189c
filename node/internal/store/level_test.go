package store

import (
	"errors"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
)

// TestLevel notes the cluster's level, and refuses the directory to a program that
// does not know it.
func TestLevel(t *testing.T) {
	t.Parallel()
	path := t.TempDir()
	open := func(newest uint64, version string) (*Dir, error) {
		return Open(Options{Path: path, Name: "a", LogStore: testStore(t), NewestLevel: newest, Version: version})
	}
	d, err := open(3, "0.3")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ set, want uint64 }{{0, 0}, {2, 2}, {1, 2}} {
		err := d.SetLevel(c.set)
		if got, _, fault := d.Level(); err != nil || fault != nil || got != c.want {
			t.Errorf("after %d: level %d, %v, %v", c.set, got, err, fault)
		}
	}
	mustClose(t, d)
	life := d.Life()
	_, err = open(1, "0.1")
	const want = "its data is at cluster level 2, and this version, 0.1, knows levels up to 1 only: start version 0.3, " +
		"which raised it to that level, or a newer one: written by a newer version of trivet"
	if !errors.Is(err, fsm.ErrNewer) || errors.Is(err, ErrDamaged) || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("got %v", err)
	}
	d, err = open(2, "0.2")
	if err != nil {
		t.Fatal(err)
	}
	if level, version, err := d.Level(); level != 2 || version != "0.3" || err != nil || d.Life() != life+1 {
		t.Errorf("level %d by %s, life %d, %v", level, version, d.Life(), err)
	}
	mustClose(t, d)
}
