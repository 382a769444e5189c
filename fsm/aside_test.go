package fsm_test

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"weak"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/spec"
)

const fullMemory = 2 << 20

// fillHeadroom stores all shapes of data, and has a worker pin memory until it is refused.
func fillHeadroom(t *testing.T, m *fsmtest.Machine) {
	m.Checks = false
	for _, name := range []string{"list", "hash"} {
		fill(t, m, shapes[name], 300)
	}
	m.Do(1, "SWAPDB", "0", "1")
	m.Do(1, "HSETEX", "fields", "EX", "100", "FIELDS", "1", "f", "v")
	const work = `redis.call("LPOP", "jobs") redis.call("LPUSH", "jobs", "a") redis.call("SET", ARGV[1], ARGV[1], "EX", 100) redis.call("ZADD", "done", 1, ARGV[1])`
	m.Do(1, "RPUSH", "jobs", "a", "b")
	for i := 0; !m.Do(1, "EVAL", work, "0", fmt.Sprintf("%03000d", i)).IsError(); i++ {
		if m.State.Pressure() != fsm.Relaxed {
			finish(m.State, m.State.NewPass(false, nil))
		}
	}
	if f := m.State.Footprint(); f.Pinned < f.PinnedLimit*6/5 {
		t.Fatalf("the headroom is not used: %+v", f)
	}
}

// A node that sets its keys aside must end up like one that has no disk.
func TestRestoreOverFullCluster(t *testing.T) {
	t.Parallel()
	larger := backlogMachine(t, strconv.Itoa(2*fullMemory))
	fillHeadroom(t, larger)
	cold, store := coldMachine(t, fullMemory)
	var states [][]byte
	for _, m := range []*fsmtest.Machine{cold, backlogMachine(t, strconv.Itoa(fullMemory))} {
		fillHeadroom(t, m)
		backup, keys := fsmtest.Encoded(t, m.State), m.State.Keys()
		damaged := slices.Clone(backup)
		damaged[len(damaged)-1]++
		for i, refused := range [][]byte{fsmtest.Encoded(t, larger.State), damaged} {
			why := []spec.ErrorID{"restore-memory", "restore-unreadable"}[i]
			if v := restoreOn(m, refused); !why.Matches(v) || m.State.Keys() != keys || m.State.Check() != nil {
				t.Fatalf("want %s and %d keys, got %v and %d: %v", why, keys, v, m.State.Keys(), m.State.Check())
			}
		}
		states = append(states, fsmtest.Encoded(t, m.State))

		// The entry has a write before the restore, and one after it that is rolled back.
		sendParts(m, backup)
		old, freed := weak.Make(fsmtest.StoreOf(m.State).Keys.DBs.At(0).Get([]byte("done"))), false
		store.onRead = func() {
			if m.State.Keys() == 0 && !freed {
				runtime.GC()
				freed = old.Value() == nil
			}
		}
		var g fsm.Group
		for _, words := range [][]string{{"DEL", "done"}, {"LOAD|END", "id", "force"}, {"EVAL", "redis.call('LPUSH', 'jobs', 'new')", "0"}} {
			g.Add(fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
		}
		m.Seq++
		m.Checks = true
		replies := m.Entry(1, fsm.Batch{Origin: fsmtest.Origin, Seq: m.Seq, Body: g.Append(nil, 0)})[0].Replies
		if store.onRead = nil; replies[1].IsError() || !replies[2].IsError() || m.State.Keys() != keys || m == cold && !freed {
			t.Fatalf("replies %v, %d of %d keys, the old ones were freed in time: %t", replies, m.State.Keys(), keys, freed)
		}
		states = append(states, fsmtest.Encoded(t, m.State))

		// Workers get some headroom again, but no more than the next restore accepts.
		before := m.State.Footprint().Pinned
		m.Checks = false
		for i := 0; !m.Do(1, "EVAL", "redis.call('LPOP', 'jobs') redis.call('LPUSH', 'jobs', 'a') redis.call('SET', ARGV[1], 1)", "0", fmt.Sprintf("%03001d", i)).IsError(); i++ {
		}
		if f := m.State.Footprint(); f.Pinned == before || int(f.Pinned) > limits.PinnedCeiling(int(f.PinnedLimit)) {
			t.Errorf("workers have gone from %d bytes to %+v", before, f)
		}
	}
	if !bytes.Equal(states[0], states[2]) || !bytes.Equal(states[1], states[3]) {
		t.Error("the nodes differ")
	}
}

// The parts of a backup may fill the disk. Its data must not then count as headroom that workers have used.
func TestRestoreOnFullDisk(t *testing.T) {
	t.Parallel()
	source, target := backlogMachine(t, "1073741824"), backlogMachine(t, "1073741824")
	job := strings.Repeat("j", 1<<20)
	for range 50 {
		source.Do(1, "LPUSH", "jobs", job)
	}
	for _, m := range []*fsmtest.Machine{source, target} {
		m.Set(fsm.DiskFull, "yes").Do(1, "DEL", "other")
	}
	if v := restoreOn(target, fsmtest.Encoded(t, source.State)); v.IsError() {
		t.Fatal(v)
	}
	if h := target.State.Hold().Reserve; h.Size == 0 || h.Used != 0 {
		t.Errorf("%+v", h)
	}
}
