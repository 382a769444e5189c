package fsm_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/test/grammar"
	"github.com/trivetdb/trivet/test/random"
)

// A workload draws entries for replicas from two sources: the generator, which knows every
// row, and the grammar, whose commands mostly succeed.
type workload struct {
	*fsmtest.Generator
	grammar *grammar.Generator
	skip    func(*fsm.Command) bool
}

func newWorkload(t *testing.T, skip func(*fsm.Command) bool) *workload {
	return &workload{fsmtest.NewGenerator(t), grammar.New(*random.Seed, 0, ""), skip}
}

func (w *workload) command() (c *fsm.Command, args [][]byte, typed []bool) {
	for {
		if w.IntN(2) == 0 {
			c = w.Row(spec.Read | spec.Write | spec.Logged)
			args, typed = w.Args(c)
		} else {
			words := w.grammar.Command()
			c, args, typed = fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil
			if len(words) > 1 && fsm.Lookup(words[0]+"|"+words[1]) != nil {
				c = fsm.Lookup(words[0] + "|" + words[1])
			}
		}
		if c != nil && c.ArityOK(len(args)) && !w.skip(c) {
			return c, args, typed
		}
	}
}

// step applies an entry of a few commands. Some entries fail after a write, so that the
// replicas roll back and replay undo windows of different lengths.
func (w *workload) step(r *replicas, db int) {
	r.t.Helper()
	guarded := r.steady.Level() >= fsm.LevelBounds
	group := &fsm.Group{Atomic: guarded && w.IntN(4) == 0}
	var said [][][]byte
	for range 1 + w.IntN(3) {
		c, args, typed := w.command()
		group.Add(metered[c], args, typed)
		said = append(said, args)
		if c.Flags&spec.Read != 0 { // a read reaches one node only, whose clock may be ahead
			q := fsm.Request{Command: c, Args: args, DB: db, Now: r.steady.Now() + int64(w.IntN(1000))}
			if warm, cold := r.disturbed.Read(q), r.small.Read(q); !sameValue(warm, cold) {
				r.t.Fatalf("after entry %d, %.200q: a read of cold data differs", r.index, args)
			}
		}
	}
	if guarded && w.IntN(30) == 0 {
		group.Add(fsmtest.Endings["TEST|HALF"], fsmtest.Bulks("", "DEL", w.KeyOf("generic")), nil)
	}
	r.apply(r.steady.Now()+int64(w.IntN(10)), db, group, said)
}

// Replicas with different histories agree on random commands, at every level.
func TestRandomReplicas(t *testing.T) {
	t.Parallel()
	for level := range uint64(fsm.NewestLevel + 1) {
		t.Run(fmt.Sprint("level", level), func(t *testing.T) {
			t.Parallel()
			r := newReplicas(t, level)
			w := newWorkload(t, func(c *fsm.Command) bool {
				return c.Name == "TX|LEVEL" || level < c.Feature.Level()
			})
			entries := random.Size(300, 4000)
			if level == fsm.NewestLevel {
				entries *= 4
			}
			for i := range entries {
				w.step(r, w.IntN(2))
				if w.IntN(10) == 0 {
					r.restart()
				}
				if i%250 == 0 {
					r.verify()
				}
			}
			r.verify()
		})
	}
}

// Replicas agree on commands for large values that one of them has repacked by decoding them.
// The commands work on copies, which have the layout of their originals.
func TestFragmentedValues(t *testing.T) {
	t.Parallel()
	const originalsDB = fsm.FirstDatabases - 1
	r := newReplicas(t, fsm.NewestLevel)
	w := newWorkload(t, func(c *fsm.Command) bool { // these would drop the originals, or refuse the copies
		return c.Name == "FLUSHALL" || c.Name == "SWAPDB" || c.Name == "LOAD|END" || c.Name == "SETTINGS|SET" || c.Name == "SIMPLEDB|FLUSHALL"
	})
	f := fragmenter{w.Generator, r, random.Size(2000, 40_000)}
	var refill fsm.Group
	for _, v := range []struct {
		build    func(key string)
		prefixes []string // of the keys that the generator and the grammar use for the type
	}{
		{f.list, []string{"list", "l"}},
		{f.stream, []string{"stream", "x"}},
		{f.hash, []string{"hash"}},
		{f.expiringHash, []string{"h", "hash"}},
		{f.set, []string{"set", "S"}},
		{f.sortedSet, []string{"sorted-set", "z", "Z"}},
		{f.places, []string{"geo", "g"}},
		{f.text, []string{"key", "bitmap", "s", "b"}},
	} {
		key := v.prefixes[0]
		v.build(key)
		r.do("MOVE", key, strconv.Itoa(originalsDB))
		for i, prefix := range v.prefixes {
			for _, n := range []int{1, 2 + i%2} {
				refill.Add(metered[fsm.Lookup("COPY")], fsmtest.Bulks("COPY", key, fmt.Sprintf("%s:%d", prefix, n), "DB", "0", "REPLACE"), nil)
			}
		}
	}
	f.keys()
	r.restart()
	rounds := random.Size(12, 100)
	for round := range rounds {
		for _, v := range r.apply(r.steady.Now(), originalsDB, &refill, "copies") {
			if v.Int != 1 {
				t.Fatalf("round %d: an original was not copied: %+v", round, v)
			}
		}
		for range 25 {
			w.step(r, 0)
		}
		if round%25 == 10 {
			r.verify()
		}
	}
	r.verify()
}

// A fragmenter builds values whose layout is far from that of their decoded copies: it grows
// them in random order, and then removes most of what it added.
type fragmenter struct {
	*fsmtest.Generator
	r    *replicas
	size int // about how many elements stay
}

// each runs a command for the numbers below n, in random order, many of them at a time.
func (f fragmenter) each(n int, head []string, args func(i int) []string) {
	for some := range slices.Chunk(f.Perm(n), 2000) {
		words := slices.Clone(head)
		for _, i := range some {
			words = append(words, args(i)...)
		}
		f.r.do(words...)
	}
}

// member names element i. The first ones have the names that random commands ask for. Some of
// the others are long enough to be cold.
func member(i int) string {
	if i < 6 {
		return "abcdef"[i : i+1]
	}
	if i > 100 && i%4 == 3 {
		return payloadOf(i, 128+i%50)
	}
	return strconv.Itoa(i - 6)
}

// doomed names the elements that are removed again: two of three, beyond the first size.
func (f fragmenter) doomed(i int) []string { return []string{member(f.size + i)} }

func (f fragmenter) list(key string) {
	// Removing the gaps leaves many more pages than the remaining elements need.
	for range random.Size(3, 12) {
		f.each(pageLength, []string{[]string{"LPUSH", "RPUSH"}[f.IntN(2)], key}, func(i int) []string {
			if f.IntN(random.Size(20, 4)) > 0 {
				return []string{"gap"}
			}
			return []string{member(i % 100)}
		})
	}
	for i := range 20 {
		f.r.do("LINSERT", key, "AFTER", member(i), member(i+1))
	}
	f.r.do("LREM", key, "0", "gap")
}

func (f fragmenter) stream(key string) {
	n := max(3*f.size, pageLength+f.size)
	const add = "for i = ARGV[1], ARGV[2] do redis.call('XADD', KEYS[1], i, 'f', ('v'):rep(i % 70)) end"
	f.r.prepare(func() {
		for from := 1; from <= n; from += 5000 {
			f.r.do("EVAL", add, "1", key, strconv.Itoa(from), strconv.Itoa(min(from+4999, n)))
		}
	})
	for _, group := range []string{"g", "g1"} {
		f.r.do("XGROUP|CREATE", "CREATE", key, group, "0")
		for _, consumer := range []string{"c", "d", "c1"} {
			f.r.do("XREADGROUP", "GROUP", group, consumer, "COUNT", strconv.Itoa(f.size/4), "STREAMS", key, ">")
		}
		f.each(f.size/2, []string{"XACK", key, group}, func(int) []string { return []string{strconv.Itoa(f.IntN(f.size))} })
	}
	f.each(n, []string{"XDEL", key}, func(i int) []string {
		if i < 100 || f.IntN(n) < f.size {
			i = 0 // no entry has this ID
		}
		return []string{strconv.Itoa(i)}
	})
	f.r.do("XADD", key, "MAXLEN", "~", strconv.Itoa(int(f.r.do("XLEN", key).Int)), "*", "f", "v") // caches the first node
}

func (f fragmenter) hash(key string) {
	f.each(3*f.size, []string{"HSET", key}, func(i int) []string { return []string{member(i), payloadOf(i, i%3*80)} })
	f.each(2*f.size, []string{"HDEL", key}, f.doomed)
}

func (f fragmenter) expiringHash(key string) {
	f.hash(key)
	for i := range 100 { // some of these expire during the test
		words := []string{"HPEXPIRE", key, strconv.Itoa(1 + 100*i*i), "FIELDS", strconv.Itoa(f.size / 200)}
		for range f.size / 200 {
			words = append(words, member(f.IntN(f.size)))
		}
		f.r.do(words...)
	}
}

func (f fragmenter) set(key string) {
	f.each(3*f.size, []string{"SADD", key}, func(i int) []string { return []string{member(i)} })
	f.each(2*f.size, []string{"SREM", key}, f.doomed)
	colliding := random.SameHash(60)
	f.r.do(append([]string{"SADD", key}, colliding...)...)
	f.r.do(append([]string{"SREM", key}, colliding[30:]...)...) // a decode keeps so few in an ordinary leaf
}

func (f fragmenter) sortedSet(key string) {
	f.each(3*f.size, []string{"ZADD", key}, func(i int) []string { return []string{strconv.Itoa(f.IntN(50) - 5), member(i)} })
	f.each(2*f.size, []string{"ZREM", key}, f.doomed)
}

func (f fragmenter) places(key string) {
	f.each(3*f.size, []string{"GEOADD", key}, func(i int) []string {
		return []string{fmt.Sprint(f.Float64() * 30), fmt.Sprint(20 + f.Float64()*30), member(i)}
	})
	f.each(2*f.size, []string{"ZREM", key}, f.doomed)
}

func (f fragmenter) text(key string) {
	for range 30 {
		f.r.do("SETRANGE", key, strconv.Itoa(f.IntN(20*f.size)), strings.Repeat(random.Bytes(f.Rand, 7), f.IntN(900)))
	}
}

// keys grows the tables of the shards and the heap of deadlines, and thins them out again.
func (f fragmenter) keys() {
	f.each(3*f.size, []string{"MSET"}, func(i int) []string { return []string{member(i), "v"} })
	f.r.do("EVAL", "for i = 1, ARGV[1] do redis.call('PEXPIRE', i, 1 + i * 7919 % 10007) end", "0", strconv.Itoa(f.size/2))
	f.each(2*f.size, []string{"DEL"}, f.doomed)
	colliding := random.SameHash(2 * keyspace.SplitSize)
	f.each(len(colliding), []string{"MSET"}, func(i int) []string { return []string{colliding[i], "v"} })
	f.r.do(append([]string{"DEL"}, colliding[keyspace.SplitSize/2:]...)...) // the shard stays split, unless it is decoded
}
