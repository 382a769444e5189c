package fsm_test

import (
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// A script that handles next to no data gets next to no more than cost.Limit, whatever is stored.
func TestEndlessScriptsEnd(t *testing.T) {
	t.Parallel()
	m := backlogMachine(t, "16gb")
	fillBacklog(m, "RPUSH", "backlog", 100_000, jobID)
	m.Do(1, "SET", "small", "value")
	for _, script := range []string{
		"while true do end",
		"while redis.call('LLEN', 'backlog') > 0 do end",
		"while true do redis.call('GET', 'small') end",
		"while true do redis.call('SET', 'small', 'other') end",
		"while true do redis.call('RPUSH', 'l', 'x') redis.call('LPOP', 'l') end",
		"for i = 1, 1e9 do redis.call('DEL', 'missing' .. i) end",
		"redis.call('LRANGE', 'backlog', 0, 99) while true do end",
	} {
		if v := m.Do(1, "EVAL", script, "0"); !fsm.AtLimit(v) || m.State.Steps() < cost.Limit || m.State.Steps() > cost.Limit+3*limits.CheckEvery {
			t.Errorf("%s: %d steps: %s", script, m.State.Steps(), v.Str)
		}
	}
	busy := []string{"EVAL", "for i = 1, 4e6 do end", "0"}
	if v := m.Transaction(slices.Repeat([][]string{busy}, 100)...)[0]; !fsm.AtLimit(v) || m.State.Steps() > cost.Limit+3*limits.CheckEvery {
		t.Errorf("a transaction of loops: %d steps: %s", m.State.Steps(), v.Str)
	}
}

// The setting work-limit ends any request, and a user's own limit replaces it.
func TestWorkLimit(t *testing.T) {
	t.Parallel()
	m := backlogMachine(t, "1gb")
	fillBacklog(m, "RPUSH", "l", 100_000, jobID)
	const script = "for i = 1, 300 do redis.call('LPOS', 'l', 'none') end return 1" // 30 million steps
	write := func(limit int) resp.Value {
		g := fsmtest.GroupOf(fsm.Lookup("EVAL"), fsmtest.Bulks("EVAL", script, "0"), nil)
		g.WorkLimit = limit
		m.Seq++
		body := g.From(0).Append(nil, 0)
		if err := fsm.CheckBody(body, fsm.LevelBacklog); err != nil || limit > 0 && fsm.CheckBody(body, fsm.LevelAnswers) == nil {
			t.Errorf("a group with a limit of %d: %v", limit, err)
		}
		return m.Entry(1, fsm.Batch{Origin: fsmtest.Origin, Seq: m.Seq, Body: body})[0].Replies[0]
	}
	read := func(limit int) resp.Value {
		return m.State.Read(fsm.Request{Command: fsm.Lookup("EVAL_RO"), Args: fsmtest.Bulks("EVAL_RO", script, "0"), WorkLimit: limit})
	}
	m.Set("work-limit", "25000000 user:trusted=50000000")
	for name, run := range map[string]func(int) resp.Value{"write": write, "read": read} {
		if v := run(m.State.Settings().WorkLimit("other")); !fsm.AtLimit(v) || !strings.Contains(v.Str, "25000000 steps that the setting work-limit") {
			t.Errorf("a %s at the limit: %v", name, v)
		}
		if v := run(m.State.Settings().WorkLimit("trusted")); v.Int != 1 {
			t.Errorf("a %s of a user with a higher limit: %s", name, v.Str)
		}
	}
}

func TestWorkLimitSetting(t *testing.T) {
	for text, want := range map[string]string{
		"20m":                          "20000000",
		" 1G  user:b=20m user:a=b=30m": "1000000000 user:a=b=30000000 user:b=20000000",
		"user:guest=20000000":          strconv.Itoa(fsm.DefaultWorkLimit) + " user:guest=20000000",
		"":                             "", "0": "", "19999999": "", "1gb": "", "-1": "", "20m guest=20m": "", "20m user:=20m": "", "user:a=1": "", "20m user:a": "",
	} {
		if got, err := settings.Parse("work-limit", text); got != want || (err == nil) != (want != "") {
			t.Errorf("%q: got %q, %v; want %q", text, got, err, want)
		}
	}
}

// A modest read that needs more says so, and one that has not earned more ends for good.
func TestModestReads(t *testing.T) {
	t.Parallel()
	m := backlogMachine(t, "2gb")
	fillBacklog(m, "RPUSH", "l", 100_000, jobID)
	m.Do(1, "RPUSH", "big", strings.Repeat("x", 1<<20))
	for range fsm.MaxReply >> 20 { // the copies share their bytes
		m.Do(1, "COPY", "big", "one", "REPLACE")
		m.Do(1, "LMOVE", "one", "big", "LEFT", "LEFT")
	}
	read := func(modest bool, words ...string) resp.Value {
		return m.State.Read(fsm.Request{Command: fsm.Lookup(words[0]), Args: fsmtest.Bulks(words...), Modest: modest})
	}
	for _, words := range [][]string{
		{"EVAL_RO", "for i = 1, 450 do redis.call('LPOS', 'l', 'none') end", "0"},
		{"LRANGE", "big", "0", "-1"},
	} {
		if v := read(true, words...); v.Str != fsm.TooLarge.Str {
			t.Errorf("%q, modest: %.100s", words, v.Str)
		}
		if v := read(false, words...); v.IsError() {
			t.Errorf("%q: %s", words, v.Str)
		}
	}
	if v := read(true, "EVAL_RO", "while true do end", "0"); !fsm.AtLimit(v) {
		t.Errorf("an endless loop: %s", v.Str)
	}
}

// TEST|SPEND takes the steps that a request gets without a check of its memory.
func init() {
	exec.Table["TEST|SPEND"] = &fsm.Command{
		Row: &spec.Row{Name: "TEST|SPEND", Arity: 1, Flags: spec.Write},
		Run: func(tx *fsm.Tx, _ [][]byte) resp.Value { tx.Charge(cost.Limit); return resp.OK },
	}
}

// A request that has earned all steps still cannot hold more than work-memory, wherever it puts it.
// The test is not parallel, since it looks at the heap.
func TestWorkMemory(t *testing.T) {
	limit := random.Size(12, 64) << 20
	const (
		// A script begins by earning its steps.
		start = "redis.call('LRANGE', 'backlog', 0, -1) local t, n = {}, 0 " +
			"local function fresh() n = n + 1 return string.rep('x', 1e6) .. n end "
	)
	m := backlogMachine(t, "16gb").Set("work-memory", strconv.Itoa(limit))
	fillBacklog(m, "RPUSH", "backlog", 25_000, jobID)
	live := func() int {
		runtime.GC()
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}
	run := func(script string) (v resp.Value, held int) {
		before, checks := live(), 0
		m.State.OnProgress(func(int) {
			if checks++; checks%random.Size(4, 1) == 0 {
				held = max(held, live()-before)
			}
		})
		return m.Transaction([]string{"TEST|SPEND"}, []string{"EVAL", start + script, "0"})[1], held
	}
	for name, body := range map[string]string{
		"strings":                      "t[i] = fresh()",
		"tables":                       "local x = {} x.a = 1 t[i] = x",
		"numbers":                      "for j = 1, 32 do n = n + 0.5 end t[i] = n",
		"deleted keys":                 "local k = fresh():sub(-900000) t[k] = 1 t[k] = nil",
		"upvalues":                     "local s = fresh() t[i] = function() return s end",
		"stacks of failed calls":       "pcall(function() local x, s = 1, fresh() t[i] = function() return x end error() end)",
		"coroutines":                   "coroutine.wrap(function() local s = fresh() coroutine.yield() end)()",
		"iterators":                    "t[i] = fresh():gmatch('x')",
		"tables that were shown":       "tostring({fresh()})",
		"code":                         "t[i] = loadstring('return 1', '=' .. fresh())",
		"one call of a library":        "cjson.decode('[' .. string.rep('{\"a\":1},', 1e6) .. '1]')",
		"nested callbacks":             "local s = string.rep('x', 1e6) .. 'y' local function f() s:gsub('x*y', '%0'):gsub('y', f) end f()",
		"replies":                      "t[i] = redis.call('DUMP', 'backlog')",
		"its own reply":                "local u = {} for j = 1, 1e5 do t[j] = u u[j] = 1 end do return t end",
		"new keys":                     "redis.call('SET', 'k' .. i, 1)",
		"sorted set members":           "redis.call('ZADD', 'k', i, i)",
		"fields":                       "redis.call('HSET', 'k', i, 1)",
		"fields that expire":           "redis.call('HSETEX', 'k', 'EX', 99, 'FIELDS', 1, i, 1)",
		"delayed jobs":                 "redis.call('QUEUE', 'ADD', 'k', i, 'DELAY', 9999, 'ID', i)",
		"streams":                      "redis.call('XADD', i, '*', 'a', 1)",
		"consumer groups":              "redis.call('XGROUP', 'CREATE', 'k', i, 0, 'MKSTREAM')",
		"replaced values":              "redis.call('LSET', 'backlog', i, fresh())",
		"values that it has deleted":   "redis.call('SET', 'k', fresh()) redis.call('DEL', 'k')",
		"results that it has stored":   "redis.call('SORT', 'backlog', 'BY', 'nosort', 'STORE', 'k' .. i)",
		"results that it has renamed":  "redis.call('SORT', 'backlog', 'BY', 'nosort', 'STORE', 'k') redis.call('RENAME', 'k', i)",
		"databases that it flushed":    "redis.call('SELECT', 1) redis.call('SET', 'k', 1) redis.call('FLUSHDB')",
		"messages":                     "redis.call('PUBLISH', 'c', fresh())",
		"the work of a single command": "local gets = {} for j = 1, 2000, 2 do gets[j], gets[j + 1] = 'GET', '#' end redis.call('SORT', 'backlog', 'BY', 'nosort', 'STORE', 'k', unpack(gets))",
	} {
		v, held := run("for i = 1, 1e9 do " + body + " end")
		if !strings.Contains(v.Str, strconv.Itoa(limit>>20)+" MB of memory that the setting work-memory") || !fsm.AtLimit(v) || held > limit+max(6<<20, limit/4) {
			t.Errorf("%s: it held %d MB: %.200s", name, held>>20, v.Str)
		}
	}
	// What it has dropped does not count, and is really gone.
	for name, body := range map[string]string{
		"garbage":                "t[1] = fresh()",
		"parts":                  "t[i] = fresh():sub(1, 2)",
		"captures":               "t[i] = fresh():match('^xx')",
		"decoded JSON":           "t[i] = cjson.decode('[\"a\",\"' .. fresh() .. '\"]')[1]",
		"unpacked msgpack":       "t[i] = cmsgpack.unpack(cmsgpack.pack('a', fresh()))",
		"unpacked structs":       "t[i] = struct.unpack('c2', fresh())",
		"replaced results":       "if i == 1 then for j = 1, 5000 do redis.call('SADD', 's', 'm' .. j) end end for j = 1, 4 do redis.call('ZUNIONSTORE', 'z', 1, 's') end",
		"deleted results":        "redis.call('SORT', 'backlog', 'BY', 'nosort', 'STORE', 'k') redis.call('DEL', 'k')",
		"small tables that grew": "local u = cmsgpack.unpack(cmsgpack.pack({1})) u[1] = fresh() if i % 2 == 0 then u[2] = fresh() end",
		"parts of an error":      "t[i] = redis.error_reply('a b\\0' .. fresh())",
	} {
		if v, held := run("for i = 1, 40 do " + body + " end"); v.IsError() || held > limit/2 {
			t.Errorf("%s: it held %d MB: %.200s", name, held>>20, v.Str)
		}
	}
}

// A take stops before its pending entries or leases exceed the limit. Here the whole reply alone would fit.
func TestTakesCountWhatTheyPin(t *testing.T) {
	const limit, jobs = 16 << 20, "50000"
	m := backlogMachine(t, "16gb")
	m.Do(1, "XGROUP|CREATE", "CREATE", "s", "g", "0", "MKSTREAM")
	m.Do(1, "EVAL", "for i = 1, ARGV[1] do redis.call('XADD', 's', '*', 'f', 1) redis.call('LPUSH', 'q', 1) end", "0", jobs)
	m.Set("work-memory", strconv.Itoa(limit))
	for _, take := range []string{"XREADGROUP GROUP g w STREAMS s >", "QUEUE|TAKE TAKE 1 q LEASE 9999 COUNT " + jobs} {
		for range 20 {
			before := m.State.Footprint().Pinned
			if v := m.Do(1, strings.Fields(take)...); v.IsError() || m.State.Footprint().Pinned-before > limit/2 {
				t.Fatalf("%s pins %d bytes: %.200s", take, m.State.Footprint().Pinned-before, v.Str)
			}
		}
	}
}

// What a request may hold follows from the smallest node, and from the data that it handles.
func TestMemoryLimit(t *testing.T) {
	for _, c := range []struct {
		node       string
		data, want int // MiB
	}{
		{"0", 100, 256}, {"1gb", 0, 256}, {"1gb", 30, 492}, {"1gb", 300, 312}, {"1gb", 9000, 256}, {"256mb", 0, 128}, {"64gb", 1000, 8256},
	} {
		m := backlogMachine(t, c.node)
		fsmtest.StoreOf(m.State).Keys.DBs.Open(0).Bytes = c.data << 20
		if got := fsmtest.StoreOf(m.State).NewTx(false).MemoryLimit() >> 20; got != c.want {
			t.Errorf("nodes of %s with %d MiB of data: %d MiB, want %d", c.node, c.data, got, c.want)
		}
	}
}

// An entry that changes very many lists signals all keys instead of each.
func TestSignalsAreBounded(t *testing.T) {
	s := fsm.NewState()
	s.Listen(true)
	for i := range 2 * exec.MaxSignals {
		fsmtest.StoreOf(s).AddSignal(fsm.Signal{Key: strconv.Itoa(i % 2)})
	}
	if got := s.TakeSignals(); len(got) != exec.MaxSignals+fsm.FirstDatabases || got[len(got)-1] != (fsm.Signal{DB: fsm.FirstDatabases - 1, All: true}) {
		t.Errorf("%d signals, the last is %+v", len(got), got[len(got)-1])
	}
}

// A large write may have a share of the smallest node's memory.
func TestLargestWrite(t *testing.T) {
	for node, most := range map[string]int{"1gb": 256 << 20, "8gb": 512 << 20, "100gb": 1 << 30} {
		m := backlogMachine(t, node)
		if v := m.Do(1, "LARGE|BEGIN", "1", strconv.Itoa(most+1)); !strings.Contains(v.Str, "more than "+strconv.Itoa(most>>20)+" MB") {
			t.Errorf("nodes of %s, past the limit: %v", node, v)
		}
		if v := m.Do(1, "LARGE|BEGIN", "2", strconv.Itoa(most)); v.Int != 1 || fsmtest.StoreOf(fsmtest.Restored(t, m.State)).Large[0].Size != most {
			t.Errorf("nodes of %s, at the limit: %v", node, v)
		}
	}
}

// The parts of a large write outlast another client's long request, but not for ever.
func TestLargeWriteOutlastsLongEntry(t *testing.T) {
	m := fsmtest.New(t)
	m.Do(1, "LARGE|BEGIN", "1", "3")
	m.Transaction([]string{"TEST|SPEND"}, []string{"SET", "k", "v"})
	m.State = fsmtest.Restored(t, m.State)
	if v := m.Do(10*fsm.MaxLargePause, "LARGE|PART", "1", "0", "a"); v.IsError() {
		t.Errorf("after the long entry: %s", v.Str)
	}
	if v := m.Do(12*fsm.MaxLargePause, "LARGE|PART", "1", "1", "b"); v.Str != fsm.ErrLargeGone.Str {
		t.Errorf("after a pause: %v", v)
	}
}

// Operators are told the commands of their clients, and not those that wrap them.
func TestNamesOfWrapped(t *testing.T) {
	var g fsm.Group
	c, args := fsm.As("worker", fsm.Lookup("EVAL"), fsmtest.Bulks("EVAL", "return 1", "0"))
	g.AddPop(1, c, args, nil)
	g.AddPop(2, fsm.Lookup("RPOP"), fsmtest.Bulks("RPOP", "l"), nil)
	if got := fsm.Names(g.Append(nil, 0)); !slices.Equal(got, []string{"EVAL", "RPOP"}) {
		t.Errorf("got %q", got)
	}
}
