package keyspace

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/test/random"
)

const modelDBs, modelKeys = 3, 24

// modelNames are in two shards, so that they share blocks.
var modelNames = func() (names []string) {
	for i := 0; len(names) < modelKeys; i++ {
		if name := fmt.Sprint("key", i); shardOf(value.HashOf(name)) < 2 {
			names = append(names, name)
		}
	}
	return names
}()

// A stored is what the model knows of a key: a list if it has elements, else a string.
type stored struct {
	text     string
	elements []string
	deadline int64
}

// A model is what a keyspace must hold.
type model struct {
	keys    map[Key]stored
	deleted map[Key]uint64 // the index of each key's last deletion
}

func (m model) clone() model { return model{maps.Clone(m.keys), maps.Clone(m.deleted)} }

// empty removes the keys of a database, and returns them.
func (m model) empty(db int, index uint64) map[string]stored {
	gone := map[string]stored{}
	for k, v := range m.keys {
		if k.DB == db {
			gone[k.Name], m.deleted[k] = v, index
			delete(m.keys, k)
		}
	}
	return gone
}

// compare checks that databases have the keys of the model, and no others.
func (m model) compare(t *testing.T, dbs *Table) {
	t.Helper()
	n := 0
	for db := range modelDBs {
		n += dbs.At(db).Len()
		for o := range dbs.At(db).All() {
			got := stored{deadline: o.ExpireAt()}
			if l, ok := o.Value().(*value.List); ok {
				for i := range l.Size() {
					got.elements = append(got.elements, l.At(i))
				}
			} else {
				got.text = o.Text().String()
			}
			want, ok := m.keys[Key{db, o.Key}]
			if !ok || got.text != want.text || got.deadline != want.deadline || !slices.Equal(got.elements, want.elements) {
				t.Fatalf("key %s of database %d is %.40v, want %.40v (%v)", o.Key, db, got, want, ok)
			}
		}
	}
	if n != len(m.keys) {
		t.Fatalf("%d keys, want %d", n, len(m.keys))
	}
}

// drawWrite makes a random write to the model at an index, and returns the same write to a keyspace.
func (m model) drawWrite(g *rand.Rand, index uint64) func(*Keyspace) {
	db, name := g.IntN(modelDBs), modelNames[g.IntN(modelKeys)]
	k, key := Key{db, name}, []byte(name)
	old, exists := m.keys[k]
	text := strings.Repeat(fmt.Sprint(g.IntN(10)), []int{1, 9, MinColdShort, value.MinColdString, MaxWhole / 8}[g.IntN(5)])
	deadline := int64(g.IntN(2) * g.IntN(1000))
	own := func(s *Keyspace) *Object { return s.Own(s.DBs.Open(db), key, s.DBs.At(db).Get(key)) }
	switch n := g.IntN(100); {
	case n == 0:
		m.empty(db, index)
		return func(s *Keyspace) { s.Clear(db) }
	case n < 3:
		other := (db + 1) % modelDBs
		for to, keys := range map[int]map[string]stored{other: m.empty(db, index), db: m.empty(other, index)} {
			for name, v := range keys {
				m.keys[Key{to, name}] = v
			}
		}
		return func(s *Keyspace) { s.Swap(db, other) }
	case n < 8 || !exists && n < 50:
		m.keys[k] = stored{text: text, deadline: deadline}
		return func(s *Keyspace) { s.Put(s.DBs.Open(db), key, &Object{Str: text, Due: DueAt(deadline, "")}) }
	case n < 11 || !exists:
		m.keys[k] = stored{elements: []string{text}}
		return func(s *Keyspace) {
			o, _ := s.Put(s.DBs.Open(db), key, New(List, NewContainer(List, s.Epoch())))
			o.Value().(*value.List).PushBack(text)
		}
	case n < 16:
		delete(m.keys, k)
		m.deleted[k] = index
		return func(s *Keyspace) { s.Delete(db, name, s.DBs.At(db).Get(key), index) }
	case n < 30:
		m.keys[k] = stored{old.text, old.elements, deadline}
		return func(s *Keyspace) { s.SetDeadline(s.DBs.Open(db), key, s.DBs.At(db).Get(key), deadline) }
	case old.elements == nil:
		m.keys[k] = stored{text: text, deadline: old.deadline}
		return func(s *Keyspace) { own(s).SetText(text) }
	}
	m.keys[k] = stored{elements: slices.Concat(old.elements, []string{text, text, text}), deadline: old.deadline}
	return func(s *Keyspace) {
		for range 3 {
			own(s).Value().(*value.List).PushBack(text)
		}
	}
}

// A memoryStore is a cold store without a cache.
type memoryStore struct {
	records [][]byte
	segment value.Segment
	pinned  bool
}

func (m *memoryStore) Segment(uint64) *value.Segment { return &m.segment }
func (m *memoryStore) Pinned() bool                  { return m.pinned }

func (m *memoryStore) PutApart(record []byte) value.Stub { return m.Put(record) }

func (m *memoryStore) Put(record []byte) value.Stub {
	m.records, m.segment.Store = append(m.records, bytes.Clone(record)), m
	return value.Stub{Segment: &m.segment, Offset: uint32(len(m.records) - 1), Size: uint32(len(record))}
}

func (m *memoryStore) Read(s value.Stub, use func([]byte)) { use(m.records[s.Offset]) }

func (m *memoryStore) Load(s value.Stub, _ bool, decode func([]byte) any) any {
	return decode(m.records[s.Offset])
}

// encode writes the keys of a view, and a 0 after them.
func encode(t *testing.T, f *View) []byte {
	t.Helper()
	var b bytes.Buffer
	e := value.NewEncoder(&b)
	f.EncodeKeys(e)
	e.Byte(0)
	if err := e.Flush(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// load reads what encode wrote, with a limit of pinned bytes.
func load(data []byte, index uint64, eviction Evictor, limit int) (*Keyspace, error) {
	s := Empty()
	s.Index, s.Eviction = index, eviction
	l := s.NewLoader(value.NewDecoder(bytes.NewReader(data), errors.New("damaged")), Space{Limit: limit})
	for db := l.Byte(); db != 0 && l.Err == nil; db = l.Byte() {
		l.Database(db, func(int, string, *Object) string { return "" })
	}
	return &s, l.Err
}

// TestModel makes random writes to a keyspace that is also rolled back, frozen and evicted. It must hold what a map
// holds. A steady twin gets only the writes that last, and must count the same sizes and encode to the same bytes.
func TestModel(t *testing.T) {
	for _, at := range []uint64{4, 5, 6} {
		for _, memory := range []int{0, 16 << 10} {
			t.Run(fmt.Sprintf("level %d in %d bytes", at, memory), func(t *testing.T) { testModel(t, at, memory) })
		}
	}
}

// deadlines returns what a keyspace says of its deadlines.
func deadlines(s *Keyspace, now int64) (list []string) {
	for db, d := range s.Earliest() {
		list = append(list, fmt.Sprint(db, d.At, d.Key))
	}
	for db := range modelDBs {
		k := s.DBs.Open(db)
		if list = append(list, fmt.Sprint(k.Expiring(), k.Passed(now))); k.Expiring() > 0 {
			list = append(list, k.Due.First().Key)
		}
	}
	return list
}

// throughImage returns the keys that an image of a keyspace loads as.
func throughImage(t *testing.T, s *Keyspace, segments ...*value.Segment) *Keyspace {
	var image bytes.Buffer
	e := value.NewEncoder(&image)
	e.WriteImage(segments)
	new(s.Freeze()).EncodeKeys(e)
	e.Byte(0)
	if err := e.Flush(); err != nil {
		t.Fatal(err)
	}
	back := Empty()
	back.Index, back.Level, back.Eviction = s.Index, s.Level, s.Eviction
	back.JobKeys = s.JobKeys
	l := back.NewLoader(value.NewDecoder(&image, errors.New("damaged")), Space{})
	l.ReadImage(segments)
	for mark := l.Byte(); mark != 0 && l.Err == nil; mark = l.Byte() {
		l.Database(mark, func(int, string, *Object) string { return "" })
	}
	if err := l.Err; err != nil {
		t.Fatal(err)
	}
	return &back
}

func testModel(t *testing.T, at uint64, memory int) {
	g := random.New(t)
	store, packed, paged := &memoryStore{}, false, false
	busy, steady := Empty(), Empty()
	busy.Eviction, busy.Level, steady.Level = Evictor{Store: store, Memory: memory}, at, at
	want := model{map[Key]stored{}, map[Key]uint64{}}
	view, viewed := busy.Freeze(), want.clone()
	apply := func(s *Keyspace, write func(*Keyspace)) (counted [3]int) {
		before := s.counts
		write(s)
		s.Measure(nil)
		return [3]int{s.allocated - before.allocated, s.retained - before.retained, s.written - before.written}
	}
	for index := uint64(1); index <= 600; index++ {
		busy.Index, steady.Index = index, index
		if g.IntN(3) == 0 {
			p, discarded := busy.Save(), want.clone()
			for range g.IntN(8) {
				apply(&busy, discarded.drawWrite(g, index))
			}
			discarded.drawWrite(g, index)(&busy) // which leaves an object dirty
			busy.DeletedSince(0, "", index)      // which indexes the tombstones that are about to go
			busy.Rollback(&p)
		}
		for range g.IntN(6) {
			write := want.drawWrite(g, index)
			if got, twin := apply(&busy, write), apply(&steady, write); got != twin {
				t.Fatalf("index %d: a write has counted %d bytes, and %d in the twin", index, got, twin)
			}
		}
		switch g.IntN(12) {
		case 0:
			viewed.compare(t, &view.DBs)
			busy.Undo.Forget()
			view, viewed = busy.Freeze(), want.clone()
			packed = packed || view.Packed()
			paged = paged || busy.sizes().paged > 0
		case 1, 2:
			store.pinned = g.IntN(3) == 0
			busy.Evict(busy.NewPass(false, nil), g.IntN(1<<20))
		case 3:
			busy.Evict(busy.NewPass(false, func(*value.Segment) bool { return true }), g.IntN(1<<20))
		case 5, 6, 7:
			busy.Evict(busy.NewStoringPass(), g.IntN(1<<20))
		case 4:
			busy.Undo.Forget()
			back := throughImage(t, &busy, &store.segment)
			if err := back.Check(); err != nil {
				t.Fatal(err)
			}
			want.compare(t, &back.DBs)
		}
		if now := g.Int64N(1000); !slices.Equal(deadlines(&busy, now), deadlines(&steady, now)) {
			t.Fatalf("index %d: deadlines %q, and %q in the twin", index, deadlines(&busy, now), deadlines(&steady, now))
		}
		if err := busy.Check(); err != nil {
			t.Fatalf("index %d: %v", index, err)
		}
		want.compare(t, &busy.DBs)
		if busy.Bytes() != steady.Bytes() || busy.Pinned() != steady.Pinned() {
			t.Fatalf("index %d: sizes %+v, and %+v in the twin", index, busy.sizes(), steady.sizes())
		}
		for i := range modelDBs * modelKeys {
			k := Key{i / modelKeys, modelNames[i%modelKeys]}
			if at := want.deleted[k]; busy.DeletedSince(k.DB, k.Name, at) || at > 0 && !busy.DeletedSince(k.DB, k.Name, at-1) {
				t.Fatalf("index %d: %v was last deleted at %d, not %d", index, k, at, busy.Tombstones.lastOf(k))
			}
		}
	}
	if len(store.records) == 0 || packed != (at >= 5) || paged && at < 6 || !paged && at == 6 && memory == 0 {
		t.Errorf("%d records were evicted; keys were packed: %v, and paged: %v", len(store.records), packed, paged)
	}

	busy.Undo.Forget()
	data := encode(t, new(busy.Freeze()))
	if !bytes.Equal(data, encode(t, new(steady.Freeze()))) {
		t.Fatal("the twin encodes to other bytes")
	}
	for _, eviction := range []Evictor{{}, {Store: store}} {
		back, err := load(data, busy.Index, eviction, 0)
		if err = errors.Join(err, back.Check()); err != nil {
			t.Fatal(err)
		}
		want.compare(t, &back.DBs)
		if !bytes.Equal(data, encode(t, new(back.Freeze()))) {
			t.Error("what was loaded encodes to other bytes")
		}
	}
}

// strings1K returns a keyspace at index 1 with n strings of a kilobyte.
func strings1K(n int) *Keyspace {
	s := Empty()
	s.Index = 1
	for i := range n {
		s.Put(s.DBs.Open(0), fmt.Append(nil, i), &Object{Str: strings.Repeat("x", 1<<10)})
	}
	return &s
}

func TestLoaderLimits(t *testing.T) {
	s := strings1K(100)
	data := encode(t, new(s.Freeze()))
	if _, err := load(data, 1, Evictor{}, s.Pinned()/2); !errors.Is(err, ErrTooMuchPinned) {
		t.Errorf("with half the memory: %v", err)
	}
	if _, err := load(data, 0, Evictor{}, 0); err == nil {
		t.Error("keys of a later index were loaded")
	}
	back, err := load(data, 1, Evictor{Store: &memoryStore{}}, s.Pinned())
	if pinned, resident, _ := back.Footprint(); err != nil || pinned != s.Pinned() || resident != pinned {
		t.Errorf("%d bytes are resident and %d pinned, want %d of both (%v)", resident, pinned, s.Pinned(), err)
	}
}

// The policy passes over all jobs with a deadline if few results are left, so packed ones must cost next to nothing.
func TestEarliestSkipsJobs(t *testing.T) {
	const jobs = 100_000
	s := Empty()
	s.SetJobKeys(JobKeys{ID: "test", HoldsJob: func(name string) bool { return strings.HasPrefix(name, "job:") }})
	s.Index, s.Level, s.Eviction = 1, 5, Evictor{Store: &memoryStore{}}
	for i := range jobs {
		s.Put(s.DBs.Open(0), fmt.Append(nil, "job:", i), &Object{Str: "x", Due: DueAt(int64(1+i), "")})
	}
	s.Put(s.DBs.Open(0), []byte("last"), &Object{Str: "x", Due: DueAt(2*jobs, "")})
	for p := s.NewPass(false, nil); !s.Evict(p, 1<<20); {
	}
	var found []string
	allocs := testing.AllocsPerRun(1, func() {
		found = nil
		for _, d := range s.Earliest() {
			found = append(found, d.Key)
		}
	})
	if !slices.Equal(found, []string{"last"}) || allocs > jobs/2 {
		t.Errorf("%d keys after %v allocations", len(found), allocs)
	}
}

func TestOnlyExcessIsEvicted(t *testing.T) {
	for memory, evicts := range map[int]bool{1 << 20: false, 256 << 10: true} {
		s := strings1K(100)
		s.Eviction = Evictor{Store: &memoryStore{}, Memory: memory}
		if due, _ := s.Excess(); due != evicts {
			t.Errorf("in %d bytes a pass is due: %v", memory, due)
		}
		s.Save()
		for p := s.NewPass(false, nil); !s.Evict(p, 1<<10); {
		}
		if s.Undo.Recording() == evicts {
			t.Errorf("in %d bytes: a savepoint must last if, and only if, nothing is evicted", memory)
		}
		_, _, cold := s.Footprint()
		if due, _ := s.Excess(); due || (cold > 0) != evicts {
			t.Errorf("in %d bytes, %d are cold after a pass, and another is due: %v", memory, cold, due)
		}
	}
}
