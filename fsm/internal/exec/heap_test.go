package exec_test

import (
	"bytes"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"runtime"
	"runtime/metrics"
	"slices"
	"strconv"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

var (
	scenarios  = flag.Int("scenarios", random.Size(3, 300), "how many scenarios TestHeap draws")
	nodeMemory = flag.Int("memory", 16, "the node's memory in TestHeap, in MiB; elements have up to an eighth of it")
)

// The live heap stays within a quarter more than the state accounts for, at rest and during a request, and
// that stays within the shares. A state that evicts nothing gives the same replies for the same steps.
func TestHeap(t *testing.T) {
	seeds := random.New(t)
	exec.Table[sample.Name] = sample
	defer delete(exec.Table, sample.Name)
	for i := range *scenarios {
		seed := seeds.Uint64()
		t.Run(strconv.Itoa(i), func(t *testing.T) {
			cold := runScenario(t, seed, true)
			if i%4 == 0 && !t.Failed() && runScenario(t, seed, false) != cold {
				t.Error("a state that evicts nothing has other checksums")
			}
		})
	}
}

// The estimates hold for shapes that TestHeap draws too seldom, or too small to tell.
func TestHeapOfSparseValues(t *testing.T) {
	for _, s := range []shape{
		{group: spec.Stream, keys: 1, elements: 2000, size: 2, fields: 20},
		{group: spec.Stream, keys: 2000, elements: 3, size: 20, fields: 1, pending: true},
		{group: spec.List, keys: 400, elements: 100, size: 2, keep: 100},
		{group: spec.Set, keys: 200, elements: 100, size: 2, keep: 100},
		{group: spec.Hash, keys: 200, elements: 100, size: 2, keep: 100},
		{group: spec.SortedSet, keys: 400, elements: 48, size: 2, keep: 48},
	} {
		n := &node{memory: 1 << 30, Machine: fsmtest.New(t)}
		n.Checks = false
		n.pipeline(s, []command{append(words("SET"), key, number), append(words("DEL"), key)}, s.keys, func(int) bool { return true })
		empty := liveHeap() // with the shards for these keys
		n.fill(s)
		if heap, counted := liveHeap()-empty, int(n.State.Footprint().Resident); heap > counted*5/4+200<<10 {
			t.Errorf("%+v: the heap has %d KiB, and %d are counted", s, heap>>10, counted>>10)
		}
	}
}

// sample is a command that measures the heap, and tells the node of the context of its batch.
var sample = &fsm.Command{Row: &spec.Row{Name: "TEST|SAMPLE", Arity: -1, Flags: spec.Write, Memory: spec.Scans}}

// A node is a state with a disk, which measures the heap now and then.
type node struct {
	*fsmtest.Machine
	segment value.Segment
	file    *os.File // nil if nothing is evicted or measured
	size    uint32
	cached  map[value.Stub]any // the last record
	sum     uint64             // of the entries' checksums
	steps   int                // of the last entry

	memory, empty int     // bytes; empty is the heap without the state
	tx            *fsm.Tx // of the batch that is measured
	allowed       int     // bytes of resident data and requests in the log during that batch
	unseen        int     // bytes read or written since the last sample
	every         int     // the most of them
	doing         string
}

func runScenario(t *testing.T, seed uint64, evicts bool) (checksum uint64) {
	r, memory := rand.New(rand.NewPCG(seed, 0)), *nodeMemory<<20
	s := drawShape(r, memory, memory/600)
	sweeps := make([]sweep, 5)
	for i := range sweeps {
		sweeps[i] = s.drawSweep(r, memory/4000)
	}
	return (&node{memory: memory, every: memory / 2}).run(t, s, sweeps, evicts)
}

// A packed key becomes an object whenever a request looks at it. So each kind of request goes through as many as a node can pin.
func TestHeapOfManyKeys(t *testing.T) {
	const memory = 32 << 20
	r := random.New(t)
	exec.Table[sample.Name] = sample
	defer delete(exec.Table, sample.Name)
	for _, name := range []int{110, 240} {
		s := shape{group: spec.String, keys: memory * 45 / 100 / (name + 60), elements: 1, size: 100, name: name, expire: true}
		sweeps := []sweep{
			{[]command{words("SCAN 0 MATCH nothing* COUNT 99999999")}, once, 1},
			{[]command{append(words("EXISTS"), key)}, script, s.keys},
			{[]command{append(words("PERSIST"), key)}, script, s.keys},
		}
		for range random.Size(2, 100) {
			c := s.drawCommand(r, oneOf(r, spec.Generic, spec.Generic, spec.String), spec.Read|spec.Write, false)
			sweeps = append(sweeps, sweep{[]command{c}, oneOf(r, script, collecting), s.keys})
		}
		(&node{memory: memory, every: 1 << 19}).run(t, s, sweeps, true)
	}
}

// Data stay on disk when they shrink to a size that would fit into memory. Each read of them makes copies.
func TestHeapOfRepeatedReads(t *testing.T) {
	const memory, repeats = 16 << 20, 100
	exec.Table[sample.Name] = sample
	defer delete(exec.Table, sample.Name)
	for group, read := range map[spec.Group]command{
		spec.List:   append(append(words("LRANGE"), key), words("0 -1")...),
		spec.Hash:   append(words("HVALS"), key),
		spec.Stream: append(append(words("XRANGE"), key), words("- +")...),
	} {
		s := shape{group: group, keys: 1, elements: 100, size: 200 << 10, fields: 1, keep: 10}
		sweeps := []sweep{{[]command{read}, transaction, repeats}, {[]command{read}, collecting, repeats}}
		(&node{memory: memory, every: memory / 2}).run(t, s, sweeps, true)
	}
}

// An entry that displaces others is written to the disk although its stream does not grow, and nothing keeps it in memory.
func TestHeapOfCappedStreams(t *testing.T) {
	const memory = 16 << 20
	exec.Table[sample.Name] = sample
	defer delete(exec.Table, sample.Name)
	s := shape{group: spec.Stream, keys: 40, elements: 3, size: 200 << 10, fields: 1}
	var sweeps []sweep
	for _, trim := range []string{"MAXLEN 3", "MAXLEN ~ 3", "MAXLEN 1"} {
		add := slices.Concat(words("XADD"), command{key}, words(trim+" * field"), command{s.element()})
		sweeps = append(sweeps, sweep{[]command{add}, script, 2 * s.keys})
	}
	(&node{memory: memory, every: memory / 2}).run(t, s, sweeps, true)
}

// run fills the node, and returns the checksum of that and the sweeps.
func (n *node) run(t *testing.T, s shape, sweeps []sweep, evicts bool) (checksum uint64) {
	memory := n.memory
	n.empty = liveHeap()
	n.Machine = fsmtest.New(t)
	n.Checks, n.segment.Store = false, n
	sample.Run = func(tx *fsm.Tx, _ [][]byte) resp.Value {
		n.tx = tx
		n.measure()
		return resp.OK
	}
	var eviction fsm.Eviction
	if evicts {
		var err error
		if n.file, err = os.CreateTemp(t.TempDir(), ""); err != nil {
			t.Fatal(err)
		}
		defer n.file.Close()
		eviction = fsm.Eviction{Store: n, Memory: memory}
	}
	n.State.SetEviction(eviction)
	n.Set(fsm.NodeMemory, strconv.Itoa(memory)).LeastWorkLimit()
	n.fill(s)
	var image bytes.Buffer
	segments := []*value.Segment{&n.segment}
	err := n.State.Freeze().EncodeImage(&image, segments)
	n.empty += image.Cap()
	for _, w := range sweeps { // each begins with the same data
		if err == nil {
			n.State, err = eviction.Decode(bytes.NewReader(image.Bytes()), segments)
		}
		if err != nil {
			t.Fatal(err)
		}
		n.State.OnProgress(func(steps int) { n.moved(steps / 2) })
		n.doing = fmt.Sprintf("%+v: %d times %s %v", s, w.steps, w.how, w.commands)
		n.sweep(s, w)
		n.rest()
	}
	runtime.KeepAlive(&image)
	return n.sum
}

func (n *node) fill(s shape) {
	n.doing = fmt.Sprintf("%+v", s)
	all := func(int) bool { return true }
	n.pipeline(s, []command{s.add()}, s.keys*s.elements, all)
	if s.group == spec.Stream {
		n.pipeline(s, []command{append(append(words("XGROUP|CREATE CREATE"), key), words("1 0")...)}, s.keys, all)
	}
	if s.group == spec.Stream && s.pending {
		n.pipeline(s, []command{append(words("XREADGROUP GROUP 1 1 COUNT 1 STREAMS"), key, word{text: ">"})}, s.keys*s.elements, all)
	}
	if s.expire {
		n.pipeline(s, []command{append(words("EXPIRE"), key, word{text: "99999"})}, s.keys, all)
	}
	if s.keep > 1 {
		n.rest()
		n.pipeline(s, []command{s.remove()}, s.keys*s.elements, func(step int) bool { return step/s.keys%s.keep > 0 })
	}
	n.rest()
}

// pipeline sends the chosen steps in entries of the size that nodes make.
func (n *node) pipeline(s shape, commands []command, steps int, chosen func(step int) bool) {
	g := &fsm.Group{}
	for step := range steps {
		for _, c := range commands {
			if chosen(step) {
				g.Add(fsm.Lookup(c[0].text), s.at(c, step), nil)
			}
		}
		if g.Size() > 256<<10 || step == steps-1 {
			for spent := 0; g.Len() > 0; spent += n.steps {
				if spent > cost.Limit {
					return // such as a search for each element
				}
				g = g.From(len(n.apply(g, false)))
			}
			g = &fsm.Group{}
		}
	}
}

func (n *node) sweep(s shape, w sweep) {
	g := &fsm.Group{Atomic: true}
	g.Add(sample, fsmtest.Bulks(""), nil)
	switch w.how {
	case pipeline:
		n.pipeline(s, w.commands, w.steps, func(int) bool { return true })
		return
	case script, collecting:
		body := ""
		for _, c := range w.commands {
			body += map[string]string{script: " ", collecting: " kept[#kept + 1] = "}[w.how] + s.call(c)
		}
		body = fmt.Sprintf("local kept = {} for step = 0, %d do %s end return kept", w.steps-1, body)
		g.Add(fsm.Lookup("EVAL"), fsmtest.Bulks("EVAL", body, "0"), nil)
	default:
		for step := 0; step < w.steps && g.Size() < n.memory/8; step++ {
			for _, c := range w.commands {
				g.Add(fsm.Lookup(c[0].text), s.at(c, step), nil)
			}
		}
	}
	g.Add(sample, fsmtest.Bulks(""), nil)
	// Removals, also those of a move, may rewrite what they leave, and are not counted so that they are never refused.
	n.apply(g, !slices.ContainsFunc(w.commands, func(c command) bool {
		row := fsm.Lookup(c[0].text)
		return row.Flags&(spec.Write|spec.DenyOOM) == spec.Write && row.Group != spec.Generic || row.Group == spec.List && row.Takes()
	}))
}

// apply applies a group, and evicts as a node does between entries.
func (n *node) apply(g *fsm.Group, countsWrites bool) []resp.Value {
	body := g.Append(nil, 0)
	before, written := n.State.Footprint(), fsmtest.StoreOf(n.State).Keys.Written()
	n.allowed = max(int(before.Resident), n.memory/4) + cost.EvictableShare.Of(n.memory)/2 + cap(g.Bytes()) + cap(body)
	n.Seq, n.Index = n.Seq+1, n.Index+1
	size, store := n.size, fsmtest.StoreOf(n.State)
	// If the data did not count as cold when the entry began, the state counts each key once, however often a node evicts it.
	countsWrites = countsWrites && store.Settings.MayBeCold(store.Bytes())
	results, err := n.State.Apply(n.Index, fsm.Entry{Time: 1, Batches: []fsm.Batch{{Origin: fsmtest.Origin, Seq: n.Seq, Body: body}}})
	if n.tx = nil; err != nil {
		n.T.Fatal(err)
	}
	if written = fsmtest.StoreOf(n.State).Keys.Written() - written; countsWrites && int(n.size-size) > (written+int(before.Resident))*5/4+n.slack() {
		n.T.Errorf("%s: it wrote %d KiB, and counted %d", n.doing, (n.size-size)>>10, written>>10)
	}
	if pinned := int(n.State.Footprint().Pinned); pinned > (cost.PinnedShare + cost.HeadroomShare).Of(n.memory) {
		n.T.Fatalf("%s: %d KiB are pinned", n.doing, pinned>>10)
	}
	replies, steps := n.State.Checksum(results)
	n.sum, n.steps = n.sum*31+replies+uint64(steps), steps
	for n.State.Pressure() != fsm.Relaxed {
		n.State.Evict(n.State.NewPass(false, nil), math.MaxInt)
	}
	return results[0].Replies
}

// slack is what the state needs whatever its data: shards, buffers and the script engine, and some tombstones.
func (n *node) slack() int {
	keys, bytes := &fsmtest.StoreOf(n.State).Keys, 3<<19
	if keys.Packed() {
		bytes += 2 << 20 // the headers of two blocks for each shard
	}
	if keys.Packed() && n.State.Level() >= fsm.NewestLevel {
		bytes += 2 << 20 // an index and a short run for each shard
	}
	for _, gone := range keys.Tombstones.All {
		bytes += 200 + len(gone.Name)
	}
	return bytes
}

// rest compares the heap with the size of the resident data.
func (n *node) rest() {
	n.Do(1, "EVAL", "return 1", "0")                              // replaces the list of keys that the last script has visited
	n.Do(1, append([]string{"DEL"}, fsmtest.Numbered(128)...)...) // replaces the arguments and replies that the state keeps
	if n.State.Freeze(); n.file == nil {
		return
	}
	n.cached = nil
	if heap, counted := liveHeap()-n.empty, int(n.State.Footprint().Resident); heap > counted*5/4+n.slack() {
		n.T.Errorf("%s: at rest the heap has %d KiB, and %d are counted", n.doing, heap>>10, counted>>10)
	}
}

// measure compares the heap with what the running request holds.
func (n *node) measure() {
	if n.unseen = 0; n.tx == nil || n.file == nil {
		return
	}
	cached := n.cached
	heap, held, limit := liveHeap()-n.empty, n.tx.Held(), n.tx.MemoryLimit()
	for stub := range cached {
		heap -= 2 * int(stub.Size) // it, and the record that is being read or written
	}
	if heap > (n.allowed+min(held, limit))*5/4+n.slack() {
		n.tx = nil
		n.T.Errorf("%s: the heap has %d KiB, for %d of data and a request of %d, whose limit is %d", n.doing, heap>>10, n.allowed>>10, held>>10, limit>>10)
	}
}

func (n *node) moved(bytes int) {
	if n.unseen += bytes; n.unseen > n.every {
		n.measure()
	}
}

func liveHeap() int {
	runtime.GC()
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	return int(live[0].Value.Uint64())
}

func (n *node) Segment(uint64) *value.Segment     { return &n.segment }
func (n *node) Pinned() bool                      { return false }
func (n *node) PutApart(record []byte) value.Stub { return n.Put(record) }

func (n *node) Put(record []byte) value.Stub {
	if _, err := n.file.WriteAt(record, int64(n.size)); err != nil {
		panic(value.StorageFault{Err: err})
	}
	n.size += uint32(len(record))
	n.moved(len(record))
	return value.Stub{Segment: &n.segment, Offset: n.size - uint32(len(record)), Size: uint32(len(record))}
}

func (n *node) Read(s value.Stub, use func([]byte)) {
	record := make([]byte, s.Size)
	if _, err := n.file.ReadAt(record, int64(s.Offset)); err != nil {
		panic(value.StorageFault{Err: err})
	}
	use(record)
}

func (n *node) Load(s value.Stub, _ bool, decode func([]byte) any) (v any) {
	if n.cached[s] == nil {
		n.Read(s, func(record []byte) { n.cached = map[value.Stub]any{s: decode(record)} })
		n.moved(int(s.Size) / 2)
	}
	return n.cached[s]
}
