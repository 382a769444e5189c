package fsm_test

import (
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// The backlog of these tests has jobs of 8 KiB, 12 MiB of each shape.
const (
	coldNodeMemory = 8 << 20 // of the node
	coldWorkMemory = 2 << 20 // the setting work-memory
	coldJobs       = 1500
	coldJobBytes   = 8 << 10
)

// A gaugedStore measures the live heap after each MiB that is loaded.
type gaugedStore struct {
	*memoryStore
	on           bool
	loaded, peak int // bytes
	beforeHuge   int // loaded before the last record that exceeds coldWorkMemory
}

func (g *gaugedStore) Put(record []byte) value.Stub {
	s := g.memoryStore.Put(record)
	s.Segment.Store = g
	return s
}

func (g *gaugedStore) Load(s value.Stub, keep bool, decode func([]byte) any) any {
	before := g.loaded
	if s.Size > coldWorkMemory {
		g.beforeHuge = before
	}
	if g.loaded += int(s.Size); g.on && before>>20 != g.loaded>>20 {
		g.peak = max(g.peak, g.live())
	}
	return g.memoryStore.Load(s, keep, decode)
}

// live returns the live heap without the records, which a node has on its disk.
func (g *gaugedStore) live() int {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc) - g.written*9/8 // the allocator rounds sizes up
}

// gauge returns how many bytes do loads, and by how many the live heap grows at most.
func (g *gaugedStore) gauge(do func()) (loaded, held int) {
	before := g.live()
	g.on, g.loaded, g.peak = true, 0, before
	do()
	g.on = false
	return g.loaded, g.peak - before
}

// coldShapes add job i. Those that are not in shapes make many small values.
var coldShapes = map[string]func(i int, job string) []string{
	"lists":       func(i int, job string) []string { return []string{"RPUSH", fmt.Sprint("q:", i/15), job} },
	"sets":        func(i int, job string) []string { return []string{"SADD", fmt.Sprint("job:", i), job} },
	"equal score": func(_ int, job string) []string { return []string{"ZADD", "q", "0", job} },
	"places":      func(_ int, job string) []string { return []string{"GEOADD", "q", "1", "1", job} },
	"list":        shapes["list"], "stream": shapes["stream"], "string": shapes["string"], "hash": shapes["hash"],
	"sorted set": shapes["sorted set"], "large hash": shapes["large hash"], "delayed": shapes["delayed"],
}

// coldBacklog returns a function that makes machines with a backlog, all of which is cold or else resident.
func coldBacklog(t *testing.T, shape string) (fresh func(cold bool) *fsmtest.Machine, store *gaugedStore) {
	m := backlogMachine(t, strconv.Itoa(coldNodeMemory)).Set("work-memory", strconv.Itoa(coldWorkMemory))
	for i := range coldJobs {
		if v := m.Do(1, coldShapes[shape](i, payloadOf(i, coldJobBytes))...); v.IsError() {
			t.Fatal(v.Str)
		}
	}
	if shape == "stream" {
		m.Do(1, "XGROUP|CREATE", "CREATE", "q", "new", "0")
		m.Do(1, "XGROUP|CREATE", "CREATE", "q", "old", "0")
		for range coldJobs / 100 {
			m.Do(1, "XREADGROUP", "GROUP", "old", "c", "COUNT", "100", "STREAMS", "q", ">")
		}
		m.Do(1, "SET", "k", "v") // replaces the kept reply
	}
	canonical := string(fsmtest.Encoded(t, m.State))
	store = &gaugedStore{memoryStore: newMemoryStore()}
	evicted, err := fsm.Eviction{Store: store}.Decode(strings.NewReader(canonical), nil)
	if err != nil {
		t.Fatal(err)
	}
	finish(evicted, evicted.NewPass(true, nil))
	var image strings.Builder
	view := evicted.Freeze()
	segments := used(view)
	if err := view.EncodeImage(&image, segments); err != nil {
		t.Fatal(err)
	}
	next := *m
	return func(cold bool) *fsmtest.Machine {
		m := next
		if cold {
			m.State, err = fsm.Eviction{Store: store, Memory: coldNodeMemory}.Decode(strings.NewReader(image.String()), segments)
		} else {
			m.State, err = fsm.Decode(strings.NewReader(canonical))
		}
		if err != nil {
			t.Fatal(err)
		}
		return &m
	}, store
}

// What a request does with a cold backlog.
type holding int

const (
	refused holding = iota // it would have to hold the data
	streams                // it reads the data, and keeps little
	skips                  // it reads a chunk or two at most
)

// request runs a line: a script, a command in which JOBS stands for all jobs' keys, or a transaction with
// a command for each job, in which # stands for its number.
func request(m *fsmtest.Machine, line string) resp.Value {
	if script, ok := strings.CutPrefix(line, "EVAL "); ok {
		return m.Do(1, "EVAL", script, "0")
	}
	if command, ok := strings.CutPrefix(line, "MULTI "); ok {
		var all [][]string
		for i := range coldJobs {
			all = append(all, strings.Fields(strings.ReplaceAll(command, "#", strconv.Itoa(i))))
		}
		return m.Transaction(all...)[0]
	}
	words := strings.Fields(line)
	if at := slices.Index(words, "JOBS"); at >= 0 {
		words = words[:at]
		for i := range coldJobs {
			words = append(words, fmt.Sprint("job:", i))
		}
	}
	return m.Do(1, words...)
}

// No request holds much more of a cold backlog than work-memory allows, and a node that has it all in memory
// gives the same reply for the same steps.
func TestRequestsHoldLittleColdData(t *testing.T) {
	const each = "EVAL local t = {} for i = 0, 1499 do "
	for shape, cases := range map[string]map[string]holding{
		"list": {
			"LRANGE q 0 -1": refused, "LPOP q 9999": refused, "LMPOP 1 q RIGHT COUNT 9999": refused, "DUMP q": refused,
			"SORT q ALPHA LIMIT 0 1": refused, "SORT q BY none STORE to": refused, "SIMPLEDB|GET q": refused,
			"QUEUE|TAKE TAKE 1 q LEASE 9 COUNT 9999": streams, "MULTI LINDEX q #": refused, "MULTI RPOPLPUSH q to": refused,
			each + "t[i] = redis.call('LPOP', 'q') end": refused, "EVAL return #redis.call('LRANGE', 'q', 0, -1)": refused,
			"LREM q 0 none": streams, "LPOS q none": streams,
			"LTRIM q 700 700": skips, "DEL q": skips, "RENAME q to": skips, "COPY q to": skips,
		},
		"lists": {"EVAL for i = 0, 99 do redis.call('LSET', 'q:' .. i, 0, 'x') end": streams},
		"stream": {
			"XRANGE q - +": refused, "XREAD STREAMS q 0": refused, "XREADGROUP GROUP new c STREAMS q >": streams,
			"XREADGROUP GROUP old c STREAMS q 0": streams, "XAUTOCLAIM q old d 0 0 COUNT 9999": streams,
			"XINFO|STREAM STREAM q FULL COUNT 0": refused, "DUMP q": refused,
			"XTRIM q MAXLEN 5": skips, "XTRIM q MINID 1-1400": skips,
		},
		"sorted set": {
			"ZRANGE q 0 -1": refused, "ZPOPMIN q 9999": refused, "ZRANGESTORE to q 0 -1": refused, "ZSCAN q 0 COUNT 9999": refused,
			"ZUNIONSTORE to 1 q": refused, "ZINTERSTORE to 1 q": refused, "ZDIFFSTORE to 1 q": refused, "ZRANDMEMBER q 9999": refused,
			"SORT q ALPHA LIMIT 0 1": refused, "ZINTERCARD 1 q": streams,
			"ZREMRANGEBYSCORE q 0 400": skips, "ZREMRANGEBYRANK q 1 -2": skips, "ZCOUNT q 5 900": skips,
		},
		"equal score": {"ZREMRANGEBYRANK q 100 700": skips, "ZREMRANGEBYLEX q - +": skips},
		"places":      {"GEOSEARCH q FROMLONLAT 1 1 BYRADIUS 1 km COUNT 1": refused},
		"large hash": {
			"HGETALL q": refused, "HVALS q": refused, "HSCAN q 0 COUNT 9999": refused, "HRANDFIELD q 9999 WITHVALUES": refused,
			"HKEYS q": skips, "MULTI HEXISTS q #": skips, "MULTI HSTRLEN q #": skips, "MULTI HDEL q #": skips,
			"MULTI HPEXPIRE q 5 FIELDS 1 #": skips,
		},
		"string": {
			"MGET JOBS": refused, "BITOP OR to JOBS": refused, "MULTI GET job:#": refused, each + "t[i] = redis.call('GET', 'job:' .. i) end": refused,
			each + "redis.call('GET', 'job:' .. i) end": streams, "MULTI EXPIRE job:# 9": streams,
			"MULTI STRLEN job:#": skips, "MULTI LLEN job:#": skips, "MULTI RENAME job:# to:#": skips, "MULTI COPY job:# to:#": skips,
			"MULTI MEMORY|USAGE USAGE job:#": skips, "MULTI OBJECT|ENCODING ENCODING job:#": skips, "MULTI TTL job:#": skips,
			"DEL JOBS": skips, "EXISTS JOBS": skips, "SCAN 0 COUNT 9999 TYPE string": skips,
		},
		"hash": {
			"MULTI HGETALL job:#": refused, "MULTI HLEN job:#": skips, "MULTI TYPE job:#": skips, "MULTI RENAME job:# to:#": streams,
			each + "redis.call('HSET', 'job:' .. i, 'a', 1) redis.call('COPY', 'job:0', 'to', 'REPLACE') redis.call('SADD', 's', 1) " +
				"redis.call('COPY', 's', 'to', 'REPLACE') end": streams,
		},
		"sets":    {"SUNIONSTORE to JOBS": refused, "ZUNIONSTORE to 1500 JOBS": refused, "MULTI SCARD job:#": skips},
		"delayed": {"QUEUE|PEEK PEEK q DELAYED COUNT 9999": refused},
	} {
		fresh, store := coldBacklog(t, shape)
		warm := fresh(false)
		for _, line := range slices.Sorted(maps.Keys(cases)) {
			want := cases[line]
			t.Run(shape+"/"+line, func(t *testing.T) {
				cold, changes, uses := fresh(true), warm.State.Changes(), fsmtest.StoreOf(warm.State).Scripts.Uses
				warm.State.ResetSteps()
				defer func() {
					keepsReplies := strings.HasPrefix(line, "MULTI ") // which lower the next request's limit
					if warm.State.Changes() != changes || fsmtest.StoreOf(warm.State).Scripts.Uses > uses || keepsReplies || t.Failed() {
						warm = fresh(false)
					}
				}()
				var v resp.Value
				loaded, held := store.gauge(func() { v = request(cold, line) })
				if strings.Contains(v.Str, "work-memory") != (want == refused) || want != refused && v.IsError() && line != "MULTI LLEN job:#" {
					t.Errorf("the reply is %.100q", v.Str)
				}
				if held > 2*coldWorkMemory || want == skips && loaded > 600<<10 {
					t.Errorf("it loaded %d KiB, and held %d KiB", loaded>>10, held>>10)
				}
				if w := request(warm, line); !sameValue(v, w) || cold.State.Steps() != warm.State.Steps() || cold.State.Footprint().Pinned != warm.State.Footprint().Pinned {
					t.Errorf("%.100q after %d steps, but with resident data %.100q after %d", v.Str, cold.State.Steps(), w.Str, warm.State.Steps())
				}
			})
		}
	}
}

// A request that is about to be refused does not first load a huge element, which would take twice its size.
func TestHugeElementIsCountedBeforeItIsLoaded(t *testing.T) {
	t.Parallel()
	fields := ""
	for i := range 31 {
		fields += " " + strconv.Itoa(i)
	}
	for add, lines := range map[string][]string{
		"RPUSH q":    {"LRANGE q 0 -1", "LPOP q 99", "RPOP q 99", "SORT q ALPHA", "SORT q BY nosort"},
		"ZADD q #":   {"ZRANGE q 0 -1", "ZREVRANGE q 0 -1 WITHSCORES", "ZPOPMIN q 99", "ZRANGESTORE to q 0 -1", "ZSCAN q 0 COUNT 99", "ZRANDMEMBER q 99", "ZUNION 1 q", "ZINTERSTORE to 1 q", "ZDIFF 1 q", "SORT q ALPHA"},
		"HSET q #":   {"HVALS q", "HGETALL q", "HSCAN q 0 COUNT 99", "HRANDFIELD q 99 WITHVALUES", "HMGET q" + fields, "HGETDEL q FIELDS 31" + fields},
		"XADD q * f": {"XRANGE q - +", "XREVRANGE q + -", "XREAD STREAMS q 0"},
	} {
		for _, huge := range []int{15, 19} { // in the middle by rank, and by hash
			m := backlogMachine(t, strconv.Itoa(coldNodeMemory)).Set("work-memory", strconv.Itoa(coldWorkMemory))
			for i := range 31 {
				job := payloadOf(i, 100_000)
				if i == huge {
					job = strings.Repeat("x", 2*coldWorkMemory+i)
				}
				m.Do(1, append(strings.Fields(strings.ReplaceAll(add, "#", strconv.Itoa(i))), job)...)
			}
			canonical := string(fsmtest.Encoded(t, m.State))
			for _, line := range lines {
				store, cold, warm := &gaugedStore{memoryStore: newMemoryStore()}, *m, *m
				warm.State, _ = fsm.Decode(strings.NewReader(canonical))
				cold.State, _ = fsm.Eviction{Store: store}.Decode(strings.NewReader(canonical), nil)
				finish(cold.State, cold.State.NewPass(true, nil))
				cold.Checks, store.loaded, store.beforeHuge = false, 0, 0
				v, w := request(&cold, line), request(&warm, line)
				if !fsm.AtLimit(v) || store.beforeHuge > 1200<<10 || !sameValue(v, w) || cold.State.Steps() != warm.State.Steps() {
					t.Errorf("%s, element %d: %.60q with %d KiB loaded before it, after %d steps, but with resident data %.60q after %d", line, huge, v.Str, store.beforeHuge>>10, cold.State.Steps(), w.Str, warm.State.Steps())
				}
			}
		}
	}
}

// Comparing a long job takes a step, but reading it takes far longer. A transaction of such searches must end.
func TestSearchesOfColdListsEnd(t *testing.T) {
	t.Parallel()
	fresh, store := coldBacklog(t, "list")
	for _, line := range []string{"MULTI LINSERT q AFTER none #", "MULTI LREM q 0 #", "MULTI LPOS q #"} {
		m := fresh(true).LeastWorkLimit()
		store.loaded = 0
		if v := request(m, line); !strings.Contains(v.Str, "work-limit") || store.loaded > 128<<20 {
			t.Fatalf("%s: %.100q after %d MiB", line, v.Str, store.loaded>>20)
		}
	}
}

// The searches of one request read a cold list once, and then only the chunks that match.
func TestSearchesOfOneRequestShareTheirReads(t *testing.T) {
	t.Parallel()
	fresh, store := coldBacklog(t, "list")
	var searches [][]string
	for i := range 60 {
		job := payloadOf(i*i*7919%(2*coldJobs), coldJobBytes-i%5/4) // half are absent, and some are shorter
		searches = append(searches, []string{"LREM", "q", strconv.Itoa(i%3 - 1), job}, []string{"LINSERT", "q", "AFTER", job[:i], "x"})
	}
	cold, warm := fresh(true).Set("work-memory", "0"), fresh(false).Set("work-memory", "0")
	cold.Checks, store.loaded = false, 0
	v, w := cold.Transaction(searches...), warm.Transaction(searches...)
	if !sameValue(resp.List(v...), resp.List(w...)) || cold.State.Steps() != warm.State.Steps() {
		t.Errorf("%v after %d steps, but with resident data %v after %d", v, cold.State.Steps(), w, warm.State.Steps())
	}
	if left := warm.Do(1, "LLEN", "q").Int; left > coldJobs-10 || store.loaded > 3*coldJobs*coldJobBytes {
		t.Errorf("%d jobs are left after loads of %d MiB", left, store.loaded>>20)
	}
}

// A scheduler that cannot move its first job moves none. So its script is charged only for the copies that it makes.
func TestScriptMovesLargeJob(t *testing.T) {
	t.Parallel()
	const take = "local job = redis.call('ZRANGEBYSCORE', 'retry', '-inf', 9, 'LIMIT', 0, 1)[1] redis.call('ZREM', 'retry', job) "
	for script, copies := range map[string]int{take + "return job": 2, take + "redis.call('LPUSH', 'q', job)": 3} {
		m := backlogMachine(t, strconv.Itoa(coldNodeMemory))
		m.Do(1, "ZADD", "retry", "1", strings.Repeat("x", 4<<20))
		if v := m.Set("work-memory", strconv.Itoa((4*copies+1)<<20)).Do(1, "EVAL", script, "0"); v.IsError() {
			t.Errorf("%s: %s", script, v.Str)
		}
	}
}

// Jobs that become due together are loaded a few at a time.
func TestDueJobsAreLoadedInParts(t *testing.T) {
	t.Parallel()
	fresh, store := coldBacklog(t, "delayed")
	m := fresh(true)
	for entries := 0; m.Do(1, "LLEN", "q").Int < coldJobs; entries++ {
		store.loaded = 0
		if m.Entry(2_000_000); store.loaded > coldNodeMemory/8 || entries > coldJobs {
			t.Fatalf("entry %d loaded %d KiB", entries, store.loaded>>10)
		}
	}
}

func TestLimitOfLoadedStrings(t *testing.T) {
	t.Parallel()
	backlog := func(nodeMemory string) *fsmtest.Machine {
		m := backlogMachine(t, nodeMemory).Set("work-memory", strconv.Itoa(coldWorkMemory))
		fillBacklog(m, "RPUSH", "q", 60, func(i int) []string { return []string{payloadOf(i, 100_000)} })
		return m
	}
	t.Run("data that fit have none", func(t *testing.T) {
		if v := request(backlog("1gb"), "LPOP q 60"); len(v.Elems) != 60 {
			t.Error(v.Str)
		}
	})
	t.Run("a job of any size can be taken", func(t *testing.T) {
		m := backlog("8mb")
		for _, line := range []string{"RPOP q", "RPOP q 1", "QUEUE|TAKE TAKE 1 q LEASE 9999", "EVAL return redis.call('RPOP', 'q')"} {
			m.Do(1, "RPUSH", "q", strings.Repeat("x", 2*coldWorkMemory))
			if v := request(m, line); v.IsError() {
				t.Errorf("%s: %s", line, v.Str)
			}
		}
	})
	t.Run("sorting takes none", func(t *testing.T) {
		m := backlog("8mb").Set("work-memory", "12mb")
		fillBacklog(m, "ZADD", "z", 60, func(i int) []string { return []string{"0", payloadOf(i, 100_000)} })
		for _, line := range []string{"ZUNIONSTORE to 1 z", "ZINTERSTORE to 1 z", "ZDIFFSTORE to 1 z", "SORT q ALPHA STORE to"} {
			if v := request(m.Set(fsm.NodeMemory, "32mb"), line); v.Int != 60 {
				t.Errorf("%s: %s", line, v.Str)
			}
		}
	})
	t.Run("nor do the rounds of a sort", func(t *testing.T) {
		m := backlogMachine(t, "64mb").Set("work-memory", "20mb")
		fillBacklog(m, "RPUSH", "ids", 100_000, func(i int) []string { return []string{strconv.Itoa(i % 10)} })
		if v := request(m, "SORT ids LIMIT 0 1"); v.IsError() {
			t.Error(v.Str)
		}
	})
	t.Run("nor does hashing", func(t *testing.T) {
		m := backlog("64mb").Set("work-memory", "12mb")
		fillBacklog(m, "SADD", "s", 60, func(i int) []string { return []string{payloadOf(i, 100_000)} })
		for _, line := range []string{"SUNIONSTORE to s", "SINTERSTORE to s s", "SDIFFSTORE to s"} {
			if v := request(m, line); v.Int != 60 {
				t.Errorf("%s: %s", line, v.Str)
			}
		}
	})
	t.Run("replies that the state keeps count", func(t *testing.T) {
		m := backlog("8mb")
		request(m, "LPOP q 15")
		if v := request(m, "LRANGE q 0 14"); !fsm.AtLimit(v) {
			t.Error("a read has as much memory as without them")
		}
		if v := request(m, "LPOP q 15"); v.IsError() {
			t.Errorf("a write that replaces them: %s", v.Str)
		}
	})
	t.Run("concurrent reads share it", func(t *testing.T) {
		m := backlog("8mb")
		m.Do(1, "HSET", "h", "f", payloadOf(0, 300_000))
		for _, r := range []fsm.Request{
			{Args: fsmtest.Bulks("HGET", "h", "f"), Light: 64 << 10},
			{Args: fsmtest.Bulks("HMGET", "h", "f"), Light: 64 << 10},
			{Args: fsmtest.Bulks("LRANGE", "q", "0", "4"), Peers: 4},
			{Args: fsmtest.Bulks("EVAL_RO", "for i = 0, 4 do redis.call('LINDEX', 'q', i) end", "0"), Peers: 4},
		} {
			r.Command, r.Modest = fsm.Lookup(string(r.Args[0])), true
			if v := m.State.Read(r); v.Str != fsm.TooLarge.Str {
				t.Errorf("%q does not wait for its turn", r.Args)
			}
			if r.Light, r.Peers = 0, 1; m.State.Read(r).IsError() {
				t.Errorf("%q fails alone", r.Args)
			}
		}
	})
}

// A script's large arguments, and the member that ZREM keeps for an undelivered pop, are no further copies.
func TestScriptSharesLargeJob(t *testing.T) {
	const size = 8 << 20
	job := strings.Repeat("x", size)
	m := fsmtest.New(t)
	m.Checks = false
	m.Do(1, "ZADD", "retry", "1", job, "2", "other")
	var g fsm.Group
	g.AddPop(1, fsm.Lookup("EVAL"), fsmtest.Bulks("EVAL", "redis.call('ZSCORE', 'retry', ARGV[1]) return redis.call('ZREM', 'retry', ARGV[1])", "0", job), nil)
	m.Do(1, "LARGE|BEGIN", "1", strconv.Itoa(g.Size()))
	m.Do(1, "LARGE|PART", "1", "0", string(g.Bytes()))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	v := m.Do(1, "LARGE|RUN", "1", "0", "")
	runtime.ReadMemStats(&after)
	if copies := (after.TotalAlloc - before.TotalAlloc) / size; m.Do(1, "ZCARD", "retry").Int != 1 || copies > 1 {
		t.Errorf("%v after %d copies", v, copies)
	}
}
