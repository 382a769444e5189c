package keyspace

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/test/random"
)

// A diskStore is a cold store with small segments, which can be deleted. It counts the bytes of pages.
type diskStore struct {
	segments []*value.Segment
	records  [][][]byte // by segment; nil once that is deleted
	apart    []bool     // by segment
	tails    [2]*value.Segment
	pinned   bool

	cache     map[value.Stub]any // nil for none; it has no limit
	pageReads int
	read      int
	written   int
}

func (d *diskStore) Segment(id uint64) *value.Segment { return d.segments[id] }
func (d *diskStore) Pinned() bool                     { return d.pinned }
func (d *diskStore) Put(record []byte) value.Stub     { return d.put(record, 0, 512) }

func (d *diskStore) PutApart(record []byte) value.Stub {
	d.written += len(record)
	return d.put(record, 1, 32)
}

func (d *diskStore) put(record []byte, tail, most int) value.Stub {
	if s := d.tails[tail]; s == nil || len(d.records[s.ID]) == most {
		d.tails[tail] = &value.Segment{ID: uint64(len(d.segments)), Store: d}
		d.segments = append(d.segments, d.tails[tail])
		d.records = append(d.records, nil)
		d.apart = append(d.apart, tail == 1)
	}
	s := d.tails[tail]
	d.records[s.ID] = append(d.records[s.ID], bytes.Clone(record))
	return value.Stub{Segment: s, Offset: uint32(len(d.records[s.ID]) - 1), Size: uint32(len(record))}
}

func (d *diskStore) Read(s value.Stub, use func([]byte)) {
	if d.apart[s.Segment.ID] {
		d.pageReads++
		d.read += int(s.Size)
	}
	record := bytes.Clone(d.records[s.Segment.ID][s.Offset])
	use(record)
	clear(record)
}

func (d *diskStore) Load(s value.Stub, _ bool, decode func([]byte) any) any {
	v := d.cache[s]
	if v == nil {
		d.Read(s, func(record []byte) { v = decode(record) })
	}
	if d.cache != nil {
		d.cache[s] = v
	}
	return v
}

// keepOnly deletes the segments that none of the views refers to, and returns the others.
func (d *diskStore) keepOnly(views ...*View) []*value.Segment {
	used := map[*value.Segment]bool{}
	for _, view := range views {
		view.SumStubs(func(s *value.Segment, _, _ int) { used[s] = true })
	}
	d.tails = [2]*value.Segment{}
	for _, s := range d.segments {
		if !used[s] {
			d.records[s.ID] = nil
		}
	}
	return slices.Collect(maps.Keys(used))
}

// crowd has names that are all in the first shard. The first ones come in pairs with the same tag.
var crowd = sync.OnceValue(func() []string {
	byTag := map[uint64]string{}
	var names, pairs []string
	for i, name := int64(0), []byte(nil); len(pairs) < 16; i++ {
		name = strconv.AppendInt(name[:0], i, 36)
		hash := xxhash.Sum64(name)
		if hash>>(64-shardBits) != 0 {
			continue
		}
		if other, clashes := byTag[tagOf(hash)]; clashes {
			pairs = append(pairs, other, string(name))
		}
		byTag[tagOf(hash)] = string(name)
	}
	padding := strings.Repeat("-", maxPackedName-8)
	for i, name := int64(0), []byte(nil); len(names) < 6000; i++ {
		if name = strconv.AppendInt(append(name[:0], padding...), i, 36); xxhash.Sum64(name)>>(64-shardBits) == 0 {
			names = append(names, string(name))
		}
	}
	return slices.Concat(pairs, names, slices.Sorted(maps.Values(byTag))[:500])
})

// A chargeList is a Meter that remembers each charge.
type chargeList []int

func (c *chargeList) Charge(steps int)       { *c = append(*c, steps) }
func (c *chargeList) ChargeAtOnce(steps int) { *c = append(*c, steps) }
func (c *chargeList) AtOnce() int            { return math.MaxInt }

// answers returns all that a keyspace shows of its first database, with the charges.
func answers(t *testing.T, s *Keyspace, seed uint64) []any {
	g, k := rand.New(rand.NewPCG(seed, 0)), s.DBs.Open(0)
	var m chargeList
	list := []any{k.Len(), s.Bytes(), s.Pinned(), s.Volatile(), deadlines(s, g.Int64N(300))}
	cursor := value.HashOf(crowd()[g.IntN(32)]) + g.Uint64N(2)
	for range 8 {
		var keys []string
		keys, cursor = k.Page(&m, cursor, 1<<g.IntN(11))
		list = append(list, keys, cursor)
	}
	if k.Len() > 0 {
		matches := k.Select(&m, func(key string, _ int) (bool, int) { return strings.HasSuffix(key, "7"), 1 })
		list = append(list, k.KeyAt(&m, g.IntN(k.Len())), slices.Collect(matches))
	}
	s.Undo.Forget()
	sum, err := new(s.Freeze()).Fingerprint(io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	return append(list, sum, m, searchAll(s))
}

// searchAll returns the sorted names that a keyspace's Filter chooses.
func searchAll(s *Keyspace) (names []string) {
	for cursor, first := 0, true; first || cursor != 0; first = false {
		var found []Found
		found, cursor = s.Search(0, cursor)
		for _, key := range found {
			names = append(names, key.Name)
		}
	}
	return slices.Sorted(slices.Values(names))
}

// endsWith returns a Filter for about one name in 1,300.
func endsWith(digit uint32) Filter {
	suffix := fmt.Sprint("z", digit)
	return Filter{ID: digit + 1, Wants: func(name, kind string) bool { return kind == "string" && strings.HasSuffix(name, suffix) }}
}

// drawBurst returns many writes to the crowd. It does the same to any keyspace that has the same keys.
func drawBurst(g *rand.Rand) func(*Keyspace) {
	seed, kind, n := g.Uint64(), g.IntN(12), 1<<g.IntN(14)
	names := crowd()
	if g.IntN(4) == 0 {
		names = names[:32]
	}
	return func(s *Keyspace) {
		g, k := rand.New(rand.NewPCG(seed, 0)), s.DBs.Open(0)
		if suffix := fmt.Sprint(seed % 10); kind == 0 {
			s.SetJobKeys(JobKeys{ID: suffix, HoldsJob: func(name string) bool { return strings.HasSuffix(name, suffix) }})
		}
		for range min(n, 4*len(names)) {
			key, deadline := []byte(names[g.IntN(len(names))]), int64(g.IntN(2)*g.IntN(300))
			if first := k.Due.First(); kind == 1 && first != nil {
				key = []byte(first.Key)
			}
			switch o := k.Get(key); {
			case kind > 4 || o == nil:
				text := strings.Repeat(fmt.Sprint(g.IntN(10)), []int{1, MinColdShort, value.MinColdString}[g.IntN(3)])
				s.Put(k, key, &Object{Str: text, Due: DueAt(deadline, "")})
			case kind == 4:
				s.SetDeadline(k, key, o, deadline)
			default:
				s.Delete(0, o.Key, o, s.Index)
			}
			s.Measure(nil)
		}
	}
}

// TestPagedModel has one shard grow to several indexes, with keys whose tags clash. It is rolled back, compacted and
// restarted, and loses the segments that it does not claim. It must show what a twin without a store shows.
func TestPagedModel(t *testing.T) {
	t.Parallel()
	g, store := random.New(t), &diskStore{}
	busy, steady := new(Empty()), new(Empty())
	busy.Level, steady.Level = level.Newest, level.Newest
	view, viewed := busy.Freeze(), encode(t, new(steady.Freeze()))
	indexes, clashing := 0, 0
	for index := uint64(1); index <= uint64(random.Size(60, 2000)) || indexes < 2 || clashing == 0; index++ {
		if index > 2000 {
			t.Fatalf("at most %d indexes, and %d bytes of keys that clash", indexes, clashing)
		}
		busy.Index, steady.Index = index, index
		steady.Eviction.Filter = endsWith(uint32(index / 20 % 3)) // as with another version
		busy.Eviction, store.pinned = Evictor{Store: store, Memory: g.IntN(2) << 19, Filter: steady.Eviction.Filter}, g.IntN(3) == 0
		if g.IntN(2) == 0 {
			p := busy.Save()
			drawBurst(g)(busy)
			drawBurst(g)(busy)
			busy.Rollback(&p)
		}
		burst := drawBurst(g)
		burst(busy)
		burst(steady)
		switch third := g.Uint64N(3); g.IntN(8) {
		case 0:
			if !bytes.Equal(encode(t, &view), viewed) {
				t.Fatalf("index %d: the view has changed", index)
			}
			busy.Undo.Forget()
			view, viewed = busy.Freeze(), encode(t, new(steady.Freeze()))
		case 1:
			busy.Evict(busy.NewStoringPass(), math.MaxInt)
			busy.Undo.Forget()
			busy = throughImage(t, busy, store.keepOnly(&view, new(busy.Freeze()))...)
		case 2, 3:
			old := uint64(len(store.segments))
			store.tails = [2]*value.Segment{}
			sparse := func(s *value.Segment) bool { return s.ID < old && s.ID%3 == third }
			busy.Evict(busy.NewPass(false, sparse), math.MaxInt)
			busy.Undo.Forget()
			if slices.ContainsFunc(store.keepOnly(&view, new(busy.Freeze())), func(s *value.Segment) bool { return sparse(s) && !refersTo(&view, s) }) {
				t.Fatalf("index %d: compaction has left a sparse segment in use", index)
			}
		default:
			busy.Evict(busy.NewPass(false, nil), math.MaxInt)
		}
		if err := busy.Check(); err != nil {
			t.Fatalf("index %d: %.2000v", index, err)
		}
		seed := g.Uint64()
		got, want := answers(t, busy, seed), answers(t, steady, seed)
		for i := range want {
			if a, b := fmt.Sprint(got[i]), fmt.Sprint(want[i]); a != b {
				t.Fatalf("index %d: answer %d is %.500s, and in the twin %.500s", index, i, a, b)
			}
		}
		if ps := busy.DBs.At(0).shards.at(0).packs; ps != nil {
			indexes, clashing = max(indexes, len(ps.indexes)), max(clashing, busy.clashing)
		}
	}
}

func refersTo(view *View, segment *value.Segment) (found bool) {
	view.SumStubs(func(s *value.Segment, _, _ int) { found = found || s == segment })
	return found
}

// results returns a keyspace that has got the crowd's long names one by one, as Celery stores results. Its one
// shard goes to disk in portions of so many keys.
func results(portion int) (s *Keyspace, store *diskStore, names []string) {
	s, store, names = new(Empty()), &diskStore{}, crowd()[32:6032]
	marker := Filter{ID: 1, Wants: func(name, _ string) bool { return name == names[2000] }}
	s.Level, s.Eviction = level.Newest, Evictor{Store: store, Filter: marker}
	for part := range slices.Chunk(names, portion) {
		for _, name := range part {
			s.Index++
			s.Put(s.DBs.Open(0), []byte(name), &Object{Str: strings.Repeat("x", 100), Due: DueAt(int64(s.Index), "")})
		}
		s.Evict(s.NewPass(false, nil), math.MaxInt)
	}
	return s, store, names
}

// TestPagedTraffic measures what each kind of work reads and writes, in multiples of all pages.
func TestPagedTraffic(t *testing.T) {
	t.Parallel()
	const recordBytes = maxPackedName + 15
	s, store, names := results(43) // as on a node of 512 MiB
	k, all := s.DBs.Open(0), float64(len(names)*recordBytes)
	measure := func(what string, mostRead, mostWritten float64, work func()) {
		t.Helper()
		store.read, store.written = 0, 0
		work()
		read, written := float64(store.read)/all, float64(store.written)/all
		if t.Logf("%s reads %.3f and writes %.3f", what, read, written); read > mostRead || written > mostWritten {
			t.Errorf("%s may read %.3f and write %.3f", what, mostRead, mostWritten)
		}
	}
	measure("filling", 1.1, 2.1, func() {
		s, store, _ = results(43)
		k = s.DBs.Open(0)
	})
	measure("a restart", 0, 0, func() {
		s = throughImage(t, s, store.segments...)
		k = s.DBs.Open(0)
	})
	measure("a snapshot's sums", 0, 0, func() { store.keepOnly(new(s.Freeze())) })
	measure("a page of SCAN", 0.04, 0, func() { k.Page(new(chargeList), 0, 10) })
	measure("the search for one key", 0.04, 0, func() {
		if found := searchAll(s); !slices.Equal(found, names[2000:2001]) {
			t.Errorf("the search finds %q", found)
		}
	})
	measure("the audit", 1.02, 0, func() { _, _ = new(s.Freeze()).Fingerprint(io.Discard) })
	measure("compacting a segment of values", 0.15, 0.15, func() {
		segment := k.Get([]byte(names[3000])).cold().Segment
		s.Evict(s.NewPass(false, func(s *value.Segment) bool { return s == segment }), math.MaxInt)
	})
	store.cache = map[value.Stub]any{}
	measure("all of SCAN", 1.02, 0, func() {
		for _, cursor := k.Page(new(chargeList), 0, 100); cursor != 0; {
			_, cursor = k.Page(new(chargeList), cursor, 100)
		}
	})
	measure("the expiry of a tenth", 0.14, 0.02, func() {
		for range len(names) / 10 {
			if len(store.cache) > 16 {
				clear(store.cache)
			}
			o := k.Get([]byte(k.Due.First().Key))
			s.Delete(0, o.Key, o, s.Index)
		}
		s.Evict(s.NewPass(false, nil), math.MaxInt)
	})
}

func TestLookupsReadOnePage(t *testing.T) {
	t.Parallel()
	s, store, names := results(43)
	for _, name := range names {
		if store.pageReads = 0; s.DBs.At(0).Get([]byte(name)) == nil || store.pageReads > 1 {
			t.Fatalf("a hit fails, or reads %d pages", store.pageReads)
		}
	}
	store.pageReads = 0
	missing := crowd()[6032:]
	for _, name := range missing {
		if s.DBs.At(0).Get([]byte(name)) != nil {
			t.Fatalf("%q is found", name)
		}
	}
	if store.pageReads > len(missing)/100 {
		t.Errorf("%d misses read %d pages", len(missing), store.pageReads)
	}
}

// The pinned limit protects the heap only if the estimate covers the worst case: the longest names in the shortest runs.
func TestPagedKeysKeepToTheirEstimate(t *testing.T) {
	live := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	s, store, names := results(minRun)
	ps := s.DBs.At(0).shards.at(0).packs
	with := live()
	for _, r := range ps.runs {
		s.DBs.At(0).dropRunHead(r)
	}
	ps.indexes = nil
	if heap := with - live(); heap > pagedKeyHeap*len(names) || heap < 4*len(names) || s.Pinned() != pagedKeyHeap*len(names) {
		t.Errorf("%d keys take %d bytes, and count as %d", len(names), heap, s.Pinned())
	}
	runtime.KeepAlive(store)
}

// The store has checksums. This is about an index that has changed in memory, or a page before it was stored.
func TestPageThatDiffersFromItsIndex(t *testing.T) {
	t.Parallel()
	s, store, names := results(1000)
	want, _ := new(s.Freeze()).Fingerprint(io.Discard)
	stub := s.DBs.At(0).shards.at(0).packs.indexes[0].runs[0].pages[0].in(store)
	store.records[stub.Segment.ID][stub.Offset][10] ^= 1
	if got, _ := new(s.Freeze()).Fingerprint(io.Discard); got == want {
		t.Error("the audit finds nothing")
	}
	defer func() {
		if fault, _ := recover().(value.StorageFault); !errors.Is(fault, errBadPage) {
			t.Errorf("the lookup ends with %v", fault.Err)
		}
	}()
	s.DBs.At(0).Get([]byte(names[0]))
}

// Keys alone can exceed the memory, with no value that is worth evicting.
func TestLoaderPagesKeys(t *testing.T) {
	t.Parallel()
	const keys, memory = 200_000, 8 << 20
	s, back := Empty(), Empty()
	for i := range keys {
		s.Put(s.DBs.Open(0), fmt.Appendf(nil, "%050d", i), &Object{Str: "1"})
	}
	back.Level, back.Eviction = level.Newest, Evictor{Store: &diskStore{}, Memory: memory}
	l := back.NewLoader(value.NewDecoder(bytes.NewReader(encode(t, new(s.Freeze()))), errors.New("damaged")), Space{Limit: memory / 2})
	l.Database(l.Byte(), func(int, string, *Object) string { return "" })
	if _, resident, _ := back.Footprint(); l.Err != nil || back.Count() != keys || resident > memory/2 {
		t.Errorf("%d keys take %d bytes: %v", back.Count(), resident, l.Err)
	}
}
