package fsm_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
)

const inUseMemory = 32 << 20

// A workingSet is lists of about 28 KB on a node that evicts whenever that is due.
type workingSet struct {
	*fsmtest.Machine
	store *memoryStore
	lists int
	rand  *rand.Rand
}

// newWorkingSet fills so many percent of the memory.
func newWorkingSet(t *testing.T, percent int) *workingSet {
	w := &workingSet{lists: inUseMemory * percent / 100 / 28_200, rand: rand.New(rand.NewPCG(1, 2))}
	w.Machine, w.store = coldMachine(t, inUseMemory)
	for i := range w.lists {
		w.do(append([]string{"RPUSH", fmt.Sprint("list:", i)}, slices.Repeat([]string{payloadOf(i, 500)}, 50)...)...)
	}
	return w
}

func (w *workingSet) do(words ...string) {
	for w.Do(1, words...); w.State.Pressure() != fsm.Relaxed; {
		finish(w.State, w.State.NewPass(false, nil))
	}
}

// misses writes to the first lists at random, and returns the percentage of writes that had to load theirs.
func (w *workingSet) misses(lists int, between func()) int {
	const writes = 8000
	missed := 0
	for range writes {
		key, before := fmt.Sprint("list:", w.rand.IntN(lists)), w.store.reads
		w.do("LMOVE", key, key, "LEFT", "RIGHT")
		missed += min(w.store.reads-before, 1)
		between()
	}
	return missed * 100 / writes
}

func TestSpeedFallsGradually(t *testing.T) {
	t.Parallel()
	for percent, most := range map[int]int{52: 0, 60: 15, 80: 38, 110: 55} {
		w := newWorkingSet(t, percent)
		w.misses(w.lists, func() {})
		if got := w.misses(w.lists, func() {}); got > most || most == 0 && w.store.written > 0 {
			t.Errorf("with %d %% of the memory, %d %% of the writes load their value", percent, got)
		}
		if got := w.State.Footprint().Resident; got > inUseMemory*59/100 {
			t.Errorf("with %d %% of the memory, %d bytes are resident", percent, got)
		}
	}
}

func TestDataInUseStayResident(t *testing.T) {
	t.Parallel()
	jobs := 0
	for name, beside := range map[string]func(w *workingSet){
		"jobs that wait": func(w *workingSet) { w.do("HSET", fmt.Sprint("job:", jobs), "data", payloadOf(jobs, 4000)) },
		"jobs that have run": func(w *workingSet) {
			w.do("HSET", fmt.Sprint("job:", jobs), "data", payloadOf(jobs, 2000))
			w.do("HSET", fmt.Sprint("job:", jobs), "status", "done")
		},
		"a backlog": func(w *workingSet) { w.do("RPUSH", "q", payloadOf(jobs, 4000)) },
	} {
		w := newWorkingSet(t, 100)
		between := func() { jobs++; beside(w) }
		w.misses(w.lists/3, between)
		if got := w.misses(w.lists/3, between); got > 1 {
			t.Errorf("beside %s, %d %% of the writes load their value", name, got)
		}
	}
}

func TestLittleStaysResidentOnAFullDisk(t *testing.T) {
	t.Parallel()
	w := newWorkingSet(t, 50)
	w.misses(w.lists, func() {})
	w.State.SetEviction(fsm.Eviction{Store: w.store, Memory: inUseMemory, DiskRoom: func() int { return 0 }})
	if w.do("DEL", "nothing"); w.State.Footprint().Resident > inUseMemory/8 {
		t.Errorf("%+v", w.State.Footprint())
	}
}

// A request may hold all but the quarter that resident data always get. The result is that of any other node.
func TestResidentDataYieldToLargeRequests(t *testing.T) {
	t.Parallel()
	const gather = "local all = {} for i = 1, 9000 do all[i] = string.rep('x', 1000) .. i end "
	for name, group := range map[string][]string{
		"script":         {"EVAL", gather + "return #all", "0"},
		"writing script": {"EVAL", "redis.call('RPOP', 'list:1') " + gather + "return redis.call('INCR', 'n')", "0"},
		"caught":         {"EVAL", "return tostring(pcall(function() " + gather + "end))", "0"},
	} {
		w, other := newWorkingSet(t, 54), newWorkingSet(t, 54)
		other.State.SetEviction(fsm.Eviction{Store: other.store, Memory: 1 << 30})
		got, want := w.Do(1, group...), other.Do(1, group...)
		if got.IsError() || !sameValue(got, want) || !bytes.Equal(fsmtest.Encoded(t, w.State), fsmtest.Encoded(t, other.State)) {
			t.Errorf("%s: %+v, and with more memory %+v", name, got, want)
		}
		if err := w.State.Check(); err != nil || w.State.Footprint().Resident > inUseMemory/4 || other.store.written > 0 {
			t.Errorf("%s: %+v, %v", name, w.State.Footprint(), err)
		}
	}
	w := newWorkingSet(t, 54)
	read := fsm.Request{Command: fsm.Lookup("EVAL_RO"), Args: fsmtest.Bulks("EVAL_RO", gather+"return #all", "0"), Yields: true}
	if v := w.State.Fork().Read(read); !sameValue(v, fsm.Crowded) {
		t.Errorf("a large read gets %+v", v)
	}
	if finish(w.State, w.State.NewYieldingPass()); w.State.Read(read).Int != 9000 {
		t.Errorf("after a pass it gets %+v", w.State.Read(read))
	}
}

// The level that packs keys finds all of them loose. Writes do not wait for that, but for new ones as usual.
func TestUpgradeDoesNotWaitForPacking(t *testing.T) {
	t.Parallel()
	m := &fsmtest.Machine{T: t, State: fsm.NewStateAt(fsm.LevelBacklog)}
	m.State.SetEviction(fsm.Eviction{Store: newMemoryStore(), Memory: inUseMemory})
	const fill = "for i = 1, ARGV[1] do redis.call('SET', ARGV[2] .. i, 1) end"
	m.Do(1, "EVAL", fill, "0", "120000", "old")
	m.Write(1, 0, fsm.Lookup("TX|LEVEL"), fsmtest.Bulks("", fmt.Sprint(fsm.NewestLevel)), nil)
	if p := m.State.Pressure(); m.State.Level() != fsm.NewestLevel || p != fsm.Due {
		t.Errorf("at level %d the pressure is %v", m.State.Level(), p)
	}
	finish(m.State, m.State.NewPass(false, nil))
	if m.Do(1, "EVAL", fill, "0", "100000", "new"); m.State.Pressure() != fsm.Urgent {
		t.Errorf("after new keys the pressure is %v", m.State.Pressure())
	}
}
