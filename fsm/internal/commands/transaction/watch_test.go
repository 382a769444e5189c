package transaction_test

import (
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/num"
)

// A key that came and went is not the absence that was watched, on no node.
func TestWatchAbsence(t *testing.T) {
	for name, words := range map[string][][]string{
		"deleted":  {{"SET", "k", "v"}, {"DEL", "k"}},
		"expired":  {{"SET", "k", "v", "PX", "5"}},
		"popped":   {{"RPUSH", "k", "v"}, {"LPOP", "k"}},
		"renamed":  {{"SET", "k", "v"}, {"RENAME", "k", "other"}},
		"moved":    {{"SET", "k", "v"}, {"MOVE", "k", "3"}},
		"flushed":  {{"SET", "k", "v"}, {"FLUSHDB"}},
		"flushed2": {{"SET", "k", "v"}, {"FLUSHALL"}},
	} {
		t.Run(name, func(t *testing.T) {
			m := fsmtest.New(t)
			m.Do(0, "SET", "k", "v")
			m.Do(0, "DEL", "k")
			before := m.Revision(0, "k")
			if !m.Watches(0, "k", before) {
				t.Fatal("nothing has changed yet")
			}
			for _, w := range words {
				m.State.Freeze()
				m.Do(0, w...)
			}
			m.Do(10, "SET", "l", "v") // what is due goes
			if m.Do(10, "EXISTS", "k").Int != 0 {
				t.Fatal("the key is there")
			}
			if m.Watches(0, "k", before) {
				t.Error("not noticed")
			}
			m.State = fsmtest.Restored(t, m.State)
			if m.Watches(0, "k", before) {
				t.Error("not noticed after a restart")
			}
		})
	}
}

// A key whose time has passed is absent for those who watch it, also before the
// entry that removes it.
func TestWatchExpired(t *testing.T) {
	m := fsmtest.New(t)
	m.Do(0, "SET", "k", "v", "PX", "5")
	there := m.Revision(0, "k")
	hidden := m.State.Read(fsm.Request{Command: fsm.Lookup("TX|REVISION"), Args: fsmtest.Bulks("TX|REVISION", "k"), Now: 10}).Int
	if hidden == there {
		t.Fatalf("revision %d with and without the key", there)
	}
	m.Do(10, "SET", "l", "v")
	if !m.Watches(0, "k", hidden) || m.Watches(0, "k", there) {
		t.Errorf("revision %d, %d hidden, %d gone", there, hidden, m.Revision(0, "k"))
	}
}

// Tombstones are bounded. A WATCH that lasts longer is told that the key may have come and
// gone. A restart makes no difference.
func TestTombstonesForget(t *testing.T) {
	m := fsmtest.New(t)
	m.Do(0, "SET", "l", "v")
	before := m.Revision(0, "k")
	for range keyspace.MaxTombstones / 1000 {
		g := &fsm.Group{}
		for i := range 1000 {
			key := "key " + num.Format(int64(i))
			g.Add(fsm.Lookup("SET"), fsmtest.Bulks("SET", key, "v"), nil)
			g.Add(fsm.Lookup("DEL"), fsmtest.Bulks("DEL", key), nil)
		}
		m.Seq++
		m.Entry(0, fsm.Batch{Origin: fsmtest.Origin, Seq: m.Seq, Body: g.Append(nil, 0)})
	}
	if !m.Watches(0, "k", before) {
		t.Error("other keys went")
	}
	old := m.Revision(0, "key 7") - 1
	for range 2 {
		for i := range 999 {
			m.Do(0, "SET", "again "+num.Format(int64(i)), "v")
			m.Do(0, "DEL", "again "+num.Format(int64(i)))
		}
		if m.Watches(0, "k", before) || !m.Watches(0, "k", m.Revision(0, "k")) {
			t.Error("it is remembered too long, or not at all")
		}
		if m.Watches(0, "again 998", old) {
			t.Error("a key came and went unnoticed")
		}
		m.State = fsmtest.Restored(t, m.State)
		if len(fsmtest.StoreOf(m.State).Keys.Tombstones.All) > keyspace.MaxTombstones {
			t.Errorf("%d are remembered", len(fsmtest.StoreOf(m.State).Keys.Tombstones.All))
		}
	}
}
