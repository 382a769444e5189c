package store

import (
	"runtime"
	"testing"

	"github.com/hashicorp/raft"
)

// TestRecent reads the newest entry of a log that was cut, as an idle leader does,
// and then has it replaced.
func TestRecent(t *testing.T) {
	onWAL(t)
	d := mustOpen(t, t.TempDir(), "n1")
	defer mustClose(t, d)
	const size = 100 << 10
	entries := storeEntries(t, d, 1, 10, 1, size)
	log := d.Log()
	read := func(want *raft.Log) {
		t.Helper()
		var e raft.Log
		if err := log.GetLog(want.Index, &e); err != nil || !sameEntry(&e, want) {
			t.Fatalf("entry %d: got one of term %d, %v", want.Index, e.Term, err)
		}
	}
	if err := log.DeleteRange(1, 8); err != nil {
		t.Fatal(err)
	}
	read(entries[9])
	const times = 1000
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range times {
		read(entries[9])
	}
	runtime.ReadMemStats(&after)
	if used := (after.TotalAlloc - before.TotalAlloc) / times; used > size/10 {
		t.Errorf("to read the entry of %d bytes again took %d", size, used)
	}
	if err := log.DeleteRange(10, 10); err != nil {
		t.Fatal(err)
	}
	if err := log.GetLog(10, &raft.Log{}); err != raft.ErrLogNotFound {
		t.Errorf("the entry is read after it went: %v", err)
	}
	again := storeEntries(t, d, 10, 10, 2, size)
	if err := log.DeleteRange(9, 9); err != nil {
		t.Fatal(err)
	}
	read(again[0])
}

// TestRecentBytes keeps the newest entry however large it is, and others as far as they fit.
func TestRecentBytes(t *testing.T) {
	var r recent
	for i, c := range []struct{ size, kept int }{{1, 1}, {recentBytes / 2, 2}, {1, 3}, {recentBytes / 2, 2}, {2 * recentBytes, 1}, {1, 1}} {
		r.add(raft.Log{Index: uint64(i + 1), Data: make([]byte, c.size)})
		for index := range i + 3 {
			var e raft.Log
			if has := r.get(uint64(index), &e); has != (index <= i+1 && index > i+1-c.kept) || has && e.Index != uint64(index) {
				t.Errorf("after entry %d, entry %d: %v, %d", i+1, index, has, e.Index)
			}
		}
	}
}
