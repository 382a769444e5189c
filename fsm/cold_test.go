package fsm_test

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// A memoryStore is a value.ColdStore without a cache. A few records make a segment.
type memoryStore struct {
	segments []*value.Segment
	records  map[*value.Segment][][]byte
	reads    int
	written  int
	broken   bool
	// These are the part of the above that is blocks and pages of keys.
	apart                 map[value.Stub]bool
	keyReads, keysWritten int
	onRead                func() // may be nil
}

func newMemoryStore() *memoryStore {
	return &memoryStore{records: map[*value.Segment][][]byte{}, apart: map[value.Stub]bool{}}
}

func (m *memoryStore) PutApart(record []byte) value.Stub {
	s := m.Put(record)
	m.apart[s] = true
	m.keysWritten += len(record)
	return s
}

// valueTraffic returns how many values were read, and the bytes of those that were written.
func (m *memoryStore) valueTraffic() [2]int {
	return [2]int{m.reads - m.keyReads, m.written - m.keysWritten}
}

func (m *memoryStore) Put(record []byte) value.Stub {
	if n := len(m.segments); n == 0 || len(m.records[m.segments[n-1]])%8 == 0 {
		m.segments = append(m.segments, &value.Segment{ID: uint64(n), Store: m})
	}
	last := m.segments[len(m.segments)-1]
	m.records[last] = append(m.records[last], bytes.Clone(record))
	m.written += len(record)
	return value.Stub{Segment: last, Offset: uint32(len(m.records[last]) - 1), Size: uint32(len(record))}
}

func (m *memoryStore) Segment(id uint64) *value.Segment { return m.segments[id] }

// Pinned is true now and then, whether or not there is a view.
func (m *memoryStore) Pinned() bool { return m.written%5 == 1 }

var errUnreadable = errors.New("the record cannot be read")

func (m *memoryStore) Read(s value.Stub, use func([]byte)) {
	if m.reads++; m.broken || m.records[s.Segment] == nil {
		panic(value.StorageFault{Err: errUnreadable})
	}
	if m.apart[s] {
		m.keyReads++
	}
	if m.onRead != nil {
		m.onRead()
	}
	record := bytes.Clone(m.records[s.Segment][s.Offset])
	use(record)
	clear(record)
}

func (m *memoryStore) Load(s value.Stub, _ bool, decode func([]byte) any) (v any) {
	m.Read(s, func(record []byte) {
		if len(record) > value.MaxLent {
			record = bytes.Clone(record)
		}
		v = decode(record)
	})
	return v
}

// used returns the segments that a view refers to, and is never nil.
func used(f *fsm.Frozen) []*value.Segment {
	seen := map[*value.Segment]bool{}
	list := []*value.Segment{}
	f.SumStubs(func(s *value.Segment, _, _ int) {
		if !seen[s] {
			seen[s], list = true, append(list, s)
		}
	})
	return list
}

// keepOnly deletes the segments that a view does not refer to.
func (m *memoryStore) keepOnly(f *fsm.Frozen) {
	kept := map[*value.Segment][][]byte{}
	for _, s := range used(f) {
		kept[s] = m.records[s]
	}
	m.records = kept
}

// evicting returns an empty state on a node with so much memory.
func evicting(level uint64, memory int) (*fsm.State, *memoryStore) {
	s, store := fsm.NewStateAt(level), newMemoryStore()
	s.SetEviction(fsm.Eviction{Store: store, Memory: memory})
	return s, store
}

func finish(s *fsm.State, p *fsm.Pass) {
	for !s.Evict(p, math.MaxInt) {
	}
}

// throughImage returns what a node that restarts makes of a state. All other segments are deleted.
func throughImage(t *testing.T, s *fsm.State) *fsm.State {
	t.Helper()
	var image bytes.Buffer
	view := s.Freeze()
	segments := used(view)
	fsmtest.StoreOf(s).Keys.Eviction.Store.(*memoryStore).keepOnly(view)
	if err := view.EncodeImage(&image, segments); err != nil {
		t.Fatal(err)
	}
	next, err := fsm.Eviction(fsmtest.StoreOf(s).Keys.Eviction).Decode(&image, segments)
	if err != nil {
		t.Fatal(err)
	}
	return next
}

// coldMachine returns a machine on a node of so much memory, whose limit the cluster knows.
func coldMachine(t *testing.T, memory int) (*fsmtest.Machine, *memoryStore) {
	m := backlogMachine(t, strconv.Itoa(memory))
	m.Checks = false
	store := newMemoryStore()
	m.State.SetEviction(fsm.Eviction{Store: store, Memory: memory})
	return m, store
}

func payloadOf(i, size int) string { return fmt.Sprintf("%0*d", size, i) }

// shapes add job i as the queue libraries do.
var shapes = map[string]func(i int, job string) []string{
	"list":   func(_ int, job string) []string { return []string{"LPUSH", "q", job} },
	"stream": func(_ int, job string) []string { return []string{"XADD", "q", "*", "job", job} },
	"string": func(i int, job string) []string { return []string{"SET", fmt.Sprint("job:", i), job} },
	"hash": func(i int, job string) []string {
		return []string{"HSET", fmt.Sprint("job:", i), "data", job, "status", "queued"}
	},
	"sorted set": func(i int, job string) []string { return []string{"ZADD", "q", strconv.Itoa(i * 7919 % 1000), job} },
	"large hash": func(i int, job string) []string { return []string{"HSET", "q", strconv.Itoa(i), job} },
	"delayed":    func(_ int, job string) []string { return []string{"QUEUE|ADD", "ADD", "q", job, "DELAY", "1000000"} },
}

// fill adds jobs of 1 KiB, and evicts as a node does. It returns the most that was resident.
func fill(t *testing.T, m *fsmtest.Machine, add func(int, string) []string, jobs int) (most int64) {
	t.Helper()
	for i := range jobs {
		if v := m.Do(1, add(i, payloadOf(i, 1024))...); v.IsError() {
			t.Fatalf("job %d: %s", i, v.Str)
		}
		if most = max(most, m.State.Footprint().Resident); m.State.Pressure() != fsm.Relaxed {
			finish(m.State, m.State.NewPass(false, nil))
		}
	}
	return most
}

// A backlog of each shape outgrows the memory. It is written once, a restart reads none of it, and a
// node that gets the canonical encoding evicts while it decodes.
func TestBacklogLargerThanMemory(t *testing.T) {
	t.Parallel()
	const memory, jobs = 4 << 20, 6000
	for name, add := range shapes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, store := coldMachine(t, memory)
			if most := fill(t, m, add, jobs); most > memory*6/10 {
				t.Errorf("%d bytes were resident", most)
			}
			if store.written > jobs*1024*16/10 {
				t.Errorf("%d bytes were written for %d", store.written, jobs*1024)
			}
			want := fsmtest.Encoded(t, m.State)
			store.reads = 0
			restarted := throughImage(t, m.State)
			if store.reads > 0 {
				t.Errorf("a restart read %d records", store.reads)
			}
			copied, err := fsm.Eviction{Store: newMemoryStore(), Memory: memory}.Decode(bytes.NewReader(want), nil)
			if err != nil {
				t.Fatal(err)
			}
			for _, s := range []*fsm.State{restarted, copied} {
				if f := s.Footprint(); f.Resident > memory*6/10 || f.Pinned != m.State.Footprint().Pinned || !bytes.Equal(fsmtest.Encoded(t, s), want) {
					t.Errorf("a copy with %+v differs from the original with %+v", f, m.State.Footprint())
				}
			}
			if err := errors.Join(m.State.Check(), restarted.Check(), copied.Check()); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestDataThatFitStayResident(t *testing.T) {
	t.Parallel()
	for name, add := range shapes {
		m, store := coldMachine(t, 16<<20)
		fill(t, m, add, 1000)
		if finish(m.State, m.State.NewPass(true, nil)); store.written > 0 {
			t.Errorf("%s: %d bytes were evicted", name, store.written)
		}
	}
}

// Chunks of large elements are split, so that no read takes much more than the element it wants.
func TestLargeElementsAreColdAlone(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"list", "stream"} {
		m, _ := coldMachine(t, 32<<20)
		for i := range 200 {
			m.Do(1, shapes[name](i, payloadOf(i, 100_000))...)
		}
		want := fsmtest.Encoded(t, m.State)
		finish(m.State, m.State.NewPass(false, nil))
		stubs := 0
		m.State.Freeze().EachStub(func(s value.Stub) {
			if stubs++; s.Size > 256<<10 {
				t.Errorf("%s: a record of %d bytes", name, s.Size)
			}
		})
		if err := m.State.Check(); err != nil || stubs == 0 || !bytes.Equal(fsmtest.Encoded(t, m.State), want) {
			t.Errorf("%s: it has changed, or has %d stubs: %v", name, stubs, err)
		}
	}
}

// One request that changes every part of a backlog does not bring all of it into memory.
func TestOneRequestStaysWithinMemory(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		backlog, script string
		jobs            int
		most            int64
	}{
		{"hash", "for i = 0, 5999 do redis.call('HSET', 'job:' .. i, 'status', 'done') end", 6000, 3 << 20},
		{"list", "for i = 0, 29999, 100 do redis.call('LSET', 'q', i, 'x') end", 30_000, 18 << 20},
		{"stream", "for i = 0, 29999, 100 do redis.call('XDEL', 'q', '1-' .. i) end", 30_000, 18 << 20},
	} {
		m, _ := coldMachine(t, 4<<20)
		fill(t, m, shapes[c.backlog], c.jobs)
		if v := m.Do(1, "EVAL", c.script, "0"); v.IsError() {
			t.Fatal(v.Str)
		}
		if got := m.State.Footprint().Resident; got > c.most {
			t.Errorf("%s: %d bytes are resident", c.backlog, got)
		}
		if err := m.State.Check(); err != nil {
			t.Error(err)
		}
	}
}

// A read that fails on one node must stop it. As a reply it would make the replicas differ.
func TestStorageFaultIsNoReply(t *testing.T) {
	t.Parallel()
	for _, words := range [][]string{
		{"RPOP", "q"},
		{"EVAL", "return redis.pcall('RPOP', 'q')", "0"},
		{"EVAL", "redis.call('SET', 'k', 'v') return pcall(function() return redis.call('RPOP', 'q') end)", "0"},
		{"LINDEX", "q", "5"},
		{"EVAL_RO", "return pcall(function() return redis.call('LINDEX', 'q', 5) end)", "0"},
	} {
		m, store := coldMachine(t, 1<<20)
		fill(t, m, shapes["list"], 3000)
		store.broken = true
		c := fsm.Lookup(words[0])
		if words[0] == "LINDEX" || words[0] == "EVAL_RO" {
			finish(m.State, m.State.NewPass(true, nil))
			var err error
			var v resp.Value
			func() {
				defer fsm.CatchStorageFault(&err)
				v = m.State.Read(fsm.Request{Command: c, Args: fsmtest.Bulks(words...)})
			}()
			if !errors.Is(err, errUnreadable) {
				t.Errorf("%q is answered with %+v", words, v)
			}
			continue
		}
		batch := fsm.Batch{Origin: fsm.Origin{ID: 99, Life: 1}, Seq: 1, Body: fsmtest.GroupOf(c, fsmtest.Bulks(words...), nil).Append(nil, 0)}
		if results, err := m.State.Apply(m.State.Index()+1, fsm.Entry{Time: 1, Batches: []fsm.Batch{batch}}); !errors.Is(err, errUnreadable) {
			t.Errorf("%q is answered with %+v, %v", words, results, err)
		}
	}
}

// What cannot leave memory is limited on all nodes alike, whatever each has evicted.
func TestPinnedLimit(t *testing.T) {
	t.Parallel()
	const memory = 1 << 20
	cold, _ := coldMachine(t, memory)
	var accepted []int
	for _, m := range []*fsmtest.Machine{cold, backlogMachine(t, strconv.Itoa(memory))} {
		m.Checks = false
		fill(t, m, shapes["list"], 2000)
		n := 0
		for ; !m.Do(1, shapes["hash"](n, payloadOf(n, 200))...).IsError(); n++ {
			if m.State.Pressure() != fsm.Relaxed {
				finish(m.State, m.State.NewPass(false, nil))
			}
		}
		accepted = append(accepted, n)
		if f := m.State.Footprint(); f.Pinned <= f.PinnedLimit || f.PinnedLimit != memory/2 {
			t.Errorf("writes are refused at %+v", f)
		}
		if v := m.Do(1, "SET", "k", "v"); !strings.HasPrefix(v.Str, "OOM ") {
			t.Errorf("SET is answered with %q", v.Str)
		}
		if v := m.Do(1, "RPOP", "q"); v.Str != payloadOf(0, 1024) {
			t.Errorf("RPOP is answered with %.50q", v.Str)
		}
		for i := 0; i < n && m.State.Footprint().Pinned > memory/2; i++ {
			m.Do(1, "DEL", "job:"+strconv.Itoa(i))
		}
		if v := m.Do(1, "SET", "k", "v"); v.IsError() {
			t.Errorf("after a deletion SET is answered with %q", v.Str)
		}
	}
	if accepted[0] != accepted[1] {
		t.Errorf("the nodes accepted %v jobs", accepted)
	}
}

// restoreOn sends an encoded state through a machine's log.
func restoreOn(m *fsmtest.Machine, backup []byte) resp.Value {
	sendParts(m, backup)
	return m.Do(1, "LOAD|END", "id", "force")
}

func sendParts(m *fsmtest.Machine, backup []byte) {
	m.Do(1, "LOAD|BEGIN", "id", "force")
	for i, part := range slices.Collect(slices.Chunk(backup, 100_000)) {
		m.Do(1, "LOAD|PART", "id", strconv.Itoa(i), string(part))
	}
}

func TestRestoreLargerThanMemory(t *testing.T) {
	t.Parallel()
	const memory = 4 << 20
	m, _ := coldMachine(t, memory)
	fill(t, m, shapes["list"], 10_000)
	if v := restoreOn(m, fsmtest.Encoded(t, m.State)); v.IsError() {
		t.Fatal(v.Str)
	}
	if f := m.State.Footprint(); f.Resident > memory/2 || m.Do(1, "LLEN", "q").Int != 10_000 || m.Do(1, "RPOP", "q").Str != payloadOf(0, 1024) {
		t.Errorf("the list is wrong, or resident: %+v", f)
	}
}
