package fsm_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"unsafe"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/resp"
)

// popAndCount has a numbered pop followed by a write that shows whether the rest of the group has run.
func popAndCount(g *fsm.Group, number int, key string, script bool) *fsm.Group {
	words := []string{"LPOP", key}
	if script {
		words = []string{"EVAL", "return redis.call('LPOP', KEYS[1])", "1", key}
	}
	g.AddPop(uint64(number), fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
	g.Add(fsm.Lookup("INCR"), fsmtest.Bulks("INCR", "taken"), nil)
	return g
}

func postponed(t *testing.T, replies []resp.Value) bool {
	_, first := fsm.Postponed(replies[0])
	if _, last := fsm.Postponed(replies[1]); first != last {
		t.Fatalf("postponed in part: %.200v", replies)
	}
	return first
}

// However much is unconfirmed, a pop is either kept or postponed without effect. Jobs of another size pass.
func TestPopsWaitForProtection(t *testing.T) {
	const jobs = 8
	c := &shortCluster{replicas: newReplicas(t, fsm.NewestLevel), now: 1000}
	c.accepts("RPUSH q"+strings.Repeat(" "+strings.Repeat("j", 13<<20), 5), "RPUSH small a")
	taken, numbers := 0, ""
	for i := 1; i <= jobs; i++ {
		g := popAndCount(&fsm.Group{Waits: true, Atomic: i%2 == 0}, i, "q", i%4 < 2)
		if !postponed(t, c.apply(c.now, 0, g, "pop")) {
			taken++
		}
		numbers += fmt.Sprint(" ", i)
	}
	if count := c.send("INCRBY taken 0").Int; taken != 4 || count != 4 || c.steady.Hold().FullPops == 0 {
		t.Errorf("%d taken, %d counted, %+v", taken, count, c.steady.Hold())
	}
	if postponed(t, c.apply(c.now, 0, popAndCount(&fsm.Group{Waits: true}, jobs+1, "small", false), "small pop")) {
		t.Error("a small job waits for large ones")
	}
	c.accepts("TX|UNDELIVERED" + numbers)
	if left := c.send("LLEN q").Int; left != 5 || c.steady.Hold().FullPops != 0 {
		t.Errorf("%d jobs are left, %+v", left, c.steady.Hold())
	}
	c.verify()
}

func TestBriefGroups(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	c := &shortCluster{replicas: newReplicas(t, fsm.NewestLevel), now: 1000}
	for i := 1; i <= 40; i++ {
		size := 3 << (10 + random.IntN(8))
		c.accepts("DEL q", "RPUSH q "+strings.Repeat("j", size))
		replies := c.apply(c.now, 0, popAndCount(&fsm.Group{Brief: true, Atomic: i%2 == 0}, i, "q", i%4 < 2), "pop")
		needs, _ := fsm.Postponed(replies[0])
		waits, left := postponed(t, replies), c.send("LLEN q").Int == 1
		if waits != (size > 64<<10) || left != waits || waits && needs.Bytes < size {
			t.Errorf("%d bytes: postponed %v for %+v, left %v", size, waits, needs, left)
		}
	}
	c.verify()
}

// A pipeline is admitted or postponed as a whole, and a worker that takes one small job passes.
func TestSmallPopsPassPipelines(t *testing.T) {
	const each, rounds = 700, 4
	c := &shortCluster{replicas: newReplicas(t, fsm.NewestLevel), now: 1000}
	for round := range rounds {
		c.accepts("RPUSH q" + strings.Repeat(" "+strings.Repeat("j", 30_000), each))
		g := &fsm.Group{Waits: true}
		for i := range each {
			popAndCount(g, 2+round*each+i, "q", false)
		}
		replies := c.apply(c.now, 0, g, "pipeline")
		if waits := postponed(t, []resp.Value{replies[0], replies[len(replies)-1]}); waits != (round == rounds-1) {
			t.Errorf("pipeline %d waits: %v", round, waits)
		}
	}
	if postponed(t, c.apply(c.now, 0, popAndCount(&fsm.Group{Waits: true}, 1, "q", false), "single pop")) {
		t.Error("a single pop waits")
	}
	g := &fsm.Group{Waits: true, Atomic: true}
	for i := range each {
		popAndCount(g, 2+rounds*each+i, "q", false)
	}
	if needs, waits := fsm.Postponed(c.apply(c.now, 0, g, "transaction")[0]); !waits || needs.Bytes > 3<<20 {
		t.Errorf("a transaction waits: %v, after it has loaded %d bytes", waits, needs.Bytes)
	}
}

// Pops that have begun may exceed their room, so it shrinks as the pinned data grow.
func TestRoomForPopsFollowsPinnedData(t *testing.T) {
	m := fsmtest.New(t)
	do := writerTo(m)
	do("EVAL", "local s = ('x'):rep(8e6) for i = 1, 5 do redis.call('RPUSH', 'l', s) end", "0")
	do("TX|POP", "1", "LPOP", "l", "5")
	for i := 0; m.State.Footprint().Pinned <= 128<<20; i++ {
		if m.State.Hold().FullPops != 0 {
			t.Fatalf("pops wait with %+v", m.State.Footprint())
		}
		do("SET", fmt.Sprint(i, strings.Repeat("k", 1<<20)), "v")
	}
	if m.State.Hold().FullPops == 0 {
		t.Error("no pops wait")
	}
}

// Whether a refused command runs once more differs between nodes, so it must not count toward the terms.
func TestRefusedCommandsLeaveTheTerms(t *testing.T) {
	eachShortage(t, func(t *testing.T, c *shortCluster) {
		c.begin(c)
		const reply = "return ('x'):rep(40000)"
		const push = "redis.call('RPUSH', 'q', ('j'):rep(1000)) " + reply
		g := &fsm.Group{Brief: true}
		for _, script := range []string{push, push, reply} {
			g.Add(fsm.Lookup("EVAL"), fsmtest.Bulks("EVAL", script, "0"), nil)
		}
		if got := c.apply(c.now, 0, g, "pushes"); !got[1].IsError() || got[2].IsError() {
			t.Errorf("got %.60q and %.60q", got[1].Str, got[2].Str)
		}
	})
}

// popper returns a function that applies a command, as a tracked pop unless its number is 0.
func popper(t *testing.T, s *fsm.State) func(number uint64, words ...string) resp.Value {
	var seq uint64
	return func(number uint64, words ...string) resp.Value {
		g := fsm.Group{Waits: number > 0}
		g.AddPop(number, fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
		seq++
		results, err := s.Apply(seq, fsm.Entry{Batches: []fsm.Batch{{Origin: fsm.Origin{ID: 1, Life: 1}, Seq: seq, Body: g.Append(nil, 0)}}})
		if err != nil {
			t.Fatal(err)
		}
		return results[0].Replies[0]
	}
}

// coldQueue returns a node of 512 MiB whose list "q" has so many cold jobs of 1 MB.
func coldQueue(t *testing.T, jobs int) (s *fsm.State, store *memoryStore, pop func(count int) resp.Value) {
	s, store = evicting(fsm.NewestLevel, 16<<20)
	do, pops := popper(t, s), uint64(0)
	do(0, "SETTINGS|SET", "node-memory", fmt.Sprint(512<<20))
	for i := range jobs {
		do(0, "LPUSH", "q", fmt.Sprint(i, strings.Repeat("j", 1e6)))
	}
	finish(s, s.NewPass(true, nil))
	store.reads = 0
	return s, store, func(count int) resp.Value {
		pops++
		return do(pops, "RPOP", "q", fmt.Sprint(count))
	}
}

// The largest batch that a full node allows is loaded once, protected, and in memory once after a restart.
// The next one waits without loading anything.
func TestLargeBatches(t *testing.T) {
	const batch = 95
	s, store, pop := coldQueue(t, batch+210)
	if got := len(pop(batch).Elems); got != batch || store.reads > batch || store.reads < batch/2 {
		t.Errorf("%d jobs took %d reads", got, store.reads)
	}
	restarted := fsmtest.StoreOf(throughImage(t, s))
	if kept := restarted.Deliveries.List; len(kept) != 1 {
		t.Error("the batch is not protected")
	} else if unsafe.StringData(kept[0].Elems[7].Str) != unsafe.StringData(restarted.Origins[1].Replies[0].Elems[7].Str) {
		t.Error("a restarted node has the batch twice")
	}
	store.reads = 0
	if needs, waits := fsm.Postponed(pop(batch)); !waits || needs.Bytes < batch*1e6 || store.reads > 0 {
		t.Errorf("the next batch waits: %v, for %+v, after %d reads", waits, needs, store.reads)
	}
	if v := s.Read(fsm.Request{Command: fsm.Lookup("LRANGE"), Args: fsmtest.Bulks("LRANGE", "q", "0", "-1")}); !strings.Contains(v.Str, "work-memory") {
		t.Errorf("a read that does not fit beside the batch: %d jobs, %q", len(v.Elems), v.Str)
	}
}

// keptBytes adds up the different strings in the state's replies and unconfirmed pops.
func keptBytes(s *fsm.State) (sum int) {
	seen := map[*byte]bool{}
	var add func([]resp.Value)
	add = func(values []resp.Value) {
		for _, v := range values {
			if add(v.Elems); !seen[unsafe.StringData(v.Str)] {
				seen[unsafe.StringData(v.Str)], sum = true, sum+len(v.Str)
			}
		}
	}
	for _, o := range fsmtest.StoreOf(s).Origins {
		add(o.Replies)
	}
	for _, p := range fsmtest.StoreOf(s).Deliveries.List {
		add(p.Elems)
	}
	return sum
}

// Workers of three nodes take batches in all styles. What the state keeps for them stays near one request's memory.
func TestBatchesAddUp(t *testing.T) {
	s, random := fsm.NewStateAt(fsm.NewestLevel), rand.New(rand.NewPCG(3, 4))
	var seq uint64
	apply := func(origin uint64, body []byte) []resp.Value {
		seq++
		results, err := s.Apply(seq, fsm.Entry{Batches: []fsm.Batch{{Origin: fsm.Origin{ID: origin, Life: 1}, Seq: seq, Body: body}}})
		if err != nil {
			t.Fatal(err)
		}
		return results[0].Replies
	}
	repeat := func(g fsm.Group, times int, number uint64, words ...string) []byte {
		for range times {
			g.AddPop(number, fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
		}
		return g.Append(nil, 0)
	}
	do := func(origin uint64, words ...string) resp.Value {
		return apply(origin, repeat(fsm.Group{}, 1, 0, words...))[0]
	}
	do(4, "SETTINGS|SET", "node-memory", fmt.Sprint(512<<20))
	job := strings.Repeat("j", 1<<20-100)
	for i := 0; s.Footprint().Pinned < 250<<20; i++ {
		do(4, "SET", fmt.Sprint(i, job), "v")
	}
	most := 0
	for range 60 {
		for do(4, "LLEN", "q").Int < 130 {
			do(4, "LPUSH", "q", job)
		}
		origin := 1 + random.Uint64N(3)
		if random.IntN(2) == 0 {
			do(origin, "TX|UNDELIVERED", "1")
		}
		var body []byte
		for range 2 {
			switch jobs, style := 1+random.IntN(95), random.IntN(4); style {
			case 0:
				body = append(body, repeat(fsm.Group{Waits: true}, 1, 1, "RPOP", "q", fmt.Sprint(jobs))...)
			default: // MULTI, a pipeline, or the rest of one
				body = append(body, repeat(fsm.Group{Atomic: style == 1, Waits: style < 3}, jobs, 1, "RPOP", "q")...)
			}
		}
		apply(origin, body)
		most = max(most, keptBytes(s)>>20)
	}
	if most < 64 || most > 110 {
		t.Errorf("the state has kept up to %d MiB", most)
	}
}

// The undo log keeps what an entry lets go of, so another large pop has to wait for the next entry.
func TestEntryEndsAfterLettingGo(t *testing.T) {
	batch := func(origin, seq uint64, words ...string) fsm.Batch {
		var g fsm.Group
		g.Add(fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
		return fsm.Batch{Origin: fsm.Origin{ID: origin, Life: 1}, Seq: seq, Body: g.Append(nil, 0)}
	}
	s := fsm.NewStateAt(fsm.NewestLevel)
	steps := [][]string{{"RPUSH", "q", strings.Repeat("j", 5<<20)}, {"TX|POP", "1", "LPOP", "q"}, {"TX|ADMIT"}, {"TX|DELIVERED", "1"}, {"TX|ADMIT"}}
	for i, words := range steps {
		n := uint64(i + 1)
		results, err := s.Apply(n, fsm.Entry{Batches: []fsm.Batch{batch(1, n, words...), batch(2, n, "LPOP", "other")}})
		if err != nil || (results[1].Outcome == fsm.Deferred) != (i == 2 || i == 3) {
			t.Errorf("after step %d: %+v, %v", i, results[1], err)
		}
	}
}
