package fsm_test

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/lua"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// backlogMachine returns a state whose nodes have that much memory.
func backlogMachine(t testing.TB, nodeMemory string) *fsmtest.Machine {
	m := fsmtest.New(t)
	m.Checks = false
	return m.Set(fsm.NodeMemory, nodeMemory)
}

// fillBacklog adds n jobs to a key, a few thousand to a command. Words returns the arguments for a job.
func fillBacklog(m *fsmtest.Machine, command, key string, n int, words func(job int) []string) {
	m.T.Helper()
	for at := 0; at < n; at += 5000 {
		all := []string{command, key}
		for job := at; job < min(at+5000, n); job++ {
			all = append(all, words(job)...)
		}
		if v := m.Do(1, all...); v.IsError() {
			m.T.Fatal(v.Str)
		}
	}
}

// fillJobs adds a hash for each of n jobs.
func fillJobs(m *fsmtest.Machine, n int) {
	m.T.Helper()
	for at := 0; at < n; at += 10_000 {
		m.Do(1, "EVAL", "for i = ARGV[1], ARGV[2] - 1 do redis.call('HSET', 'job:' .. i, 'name', 'mail', 'data', '{}') end", "0",
			strconv.Itoa(at), strconv.Itoa(min(at+10_000, n)))
	}
}

func jobID(job int) []string { return []string{strconv.Itoa(job)} }

func scoredID(job int) []string { return []string{strconv.Itoa(job), strconv.Itoa(job)} }

func scoredPayload(size int) func(int) []string {
	return func(job int) []string { return []string{strconv.Itoa(job), fmt.Sprintf("%0*d", size, job)} }
}

// What queue libraries do with a backlog, each in one request of more than cost.Limit steps. The
// full sizes fit nodes of 2 GiB.
func TestBacklog(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		jobs int
		run  func(m *fsmtest.Machine, jobs int) (done int, fail resp.Value)
	}{
		"a scheduler returns all that is due": {random.Size(120_000, 1_000_000), func(m *fsmtest.Machine, jobs int) (int, resp.Value) {
			fillBacklog(m, "ZADD", "due", jobs, scoredPayload(200))
			v := m.Do(1, "EVAL", `local due = redis.call('ZRANGEBYSCORE', 'due', '-inf', '+inf')
				if redis.call('ZREMRANGEBYSCORE', 'due', '-inf', '+inf') == #due then return due end`, "0")
			return len(v.Elems), v
		}},
		"a pop moves all that is due": {random.Size(25_000, 700_000), func(m *fsmtest.Machine, jobs int) (int, resp.Value) {
			fillBacklog(m, "ZADD", "due", jobs, scoredPayload(600))
			v := m.Do(1, "EVAL", `local due = redis.call('ZRANGE', 'due', '-inf', '+inf', 'BYSCORE')
				redis.call('ZREMRANGEBYRANK', 'due', 0, #due - 1)
				for first = 1, #due, 100 do
					local last = math.min(first + 99, #due)
					redis.call('RPUSH', 'ready', unpack(due, first, last))
					for _ = first, last do redis.call('RPUSH', 'tokens', 1) end
				end
				return due`, "0")
			return int(m.Do(1, "LLEN", "ready").Int), v
		}},
		"a history is cut": {random.Size(25_000, 1_000_000), func(m *fsmtest.Machine, jobs int) (int, resp.Value) {
			fillJobs(m, jobs)
			fillBacklog(m, "ZADD", "completed", jobs, scoredID)
			v := m.Do(1, "EVAL", `for _, id in ipairs(redis.call('ZREVRANGE', 'completed', 0, -1)) do
					local key, seen = 'job:' .. id, {}
					seen.parent = redis.call('HMGET', key, 'parent', 'deduplication')
					redis.call('DEL', key, key .. ':logs', key .. ':dependencies', key .. ':processed', key .. ':failed')
				end
				redis.call('ZREMRANGEBYRANK', 'completed', 0, -1)`, "0")
			return jobs - m.State.Len(0), v
		}},
		"a queue is emptied job by job": {random.Size(60_000, 1_000_000), func(m *fsmtest.Machine, jobs int) (int, resp.Value) {
			fillJobs(m, jobs)
			fillBacklog(m, "RPUSH", "queue", jobs, jobID)
			v := m.Do(1, "EVAL", `while true do
					local id = redis.call('LPOP', 'queue')
					if not id then break end
					redis.call('DEL', 'job:' .. id)
					redis.call('DEL', 'job:' .. id .. ':dependents')
				end`, "0")
			return jobs - m.State.Len(0), v
		}},
		"a list is searched for each of a thousand jobs": {random.Size(30_000, 500_000), func(m *fsmtest.Machine, jobs int) (int, resp.Value) {
			fillBacklog(m, "RPUSH", "wait", jobs, jobID)
			v := m.Do(1, "EVAL", `local last = redis.call('LINDEX', 'wait', -1)
				for i = 1, 1000 do redis.call('LINSERT', 'wait', 'BEFORE', last, 'urgent' .. i) end`, "0")
			return int(m.Do(1, "LLEN", "wait").Int) - 1000, v
		}},
		"a list is searched for each of its jobs": {random.Size(7_000, 30_000), func(m *fsmtest.Machine, jobs int) (int, resp.Value) {
			fillBacklog(m, "RPUSH", "active", jobs, jobID)
			v := m.Do(1, "EVAL", `for _, id in ipairs(redis.call('LRANGE', 'active', 0, -1)) do redis.call('LREM', 'active', 0, id) end`, "0")
			return jobs - int(m.Do(1, "LLEN", "active").Int), v
		}},
		"a transaction has a script for each job": {random.Size(5_000, 200_000), func(m *fsmtest.Machine, jobs int) (int, resp.Value) {
			sha := m.DoSub(1, "SCRIPT|LOAD", `for _ = 1, 5 do local options = cjson.decode(ARGV[2]) end
				redis.call('HSET', 'job:' .. ARGV[1], 'options', ARGV[2])
				return redis.call('LPUSH', 'wait', ARGV[1])`).Str
			var commands [][]string
			for job := range jobs {
				commands = append(commands, []string{"EVALSHA", sha, "0", strconv.Itoa(job), `{"attempts":3,"backoff":{"delay":1000}}`})
			}
			v := m.Transaction(commands...)[jobs-1]
			return int(v.Int), v
		}},
		"one command removes them": {random.Size(170_000, 2_000_000), func(m *fsmtest.Machine, jobs int) (int, resp.Value) {
			fillBacklog(m, "ZADD", "dead", jobs, scoredID)
			v := m.Do(1, "ZREMRANGEBYSCORE", "dead", "-inf", "+inf")
			return int(v.Int), v
		}},
	} {
		t.Run(name, func(t *testing.T) {
			m, steps := backlogMachine(t, "2gb"), map[uint64]int{}
			m.State.OnProgress(func(n int) { steps[m.Index] += n })
			if done, v := c.run(m, c.jobs); done != c.jobs || v.IsError() {
				t.Fatalf("%d of %d jobs: %s", done, c.jobs, v.Str)
			}
			if most := slices.Max(slices.Collect(maps.Values(steps))); most <= cost.Limit+limits.CheckEvery {
				t.Errorf("it announced %d steps, which any request may take", most)
			}
		})
	}
}

// A script that a client has sent stays known although its request is rolled back.
func TestRolledBackScriptsStayKnown(t *testing.T) {
	const endless, before, after, loaded = "while true do end", "return 1", "return 2", "return 3"
	known := func(m *fsmtest.Machine, script string) bool {
		_, ok := fsmtest.StoreOf(m.State).Scripts.Body(lua.Sum(script))
		return ok
	}
	for level, want := range map[uint64]bool{fsm.LevelAnswers: false, fsm.LevelBacklog: true} {
		m := fsmtest.New(t)
		m.State = fsm.NewStateAt(level)
		replies := m.Transaction(
			[]string{"EVAL", before, "0"}, []string{"SET", "k", "v"}, []string{"TEST|PANIC"}, []string{"EVAL", "not lua", "0"},
			[]string{"TX|POP", "1", "TX|AS", "default", "EVAL", after, "0"}, []string{"SCRIPT|LOAD", "", loaded})
		if !strings.HasPrefix(replies[0].Str, fsm.ExecAbort) || m.State.Len(0) != 0 {
			t.Fatalf("level %d: %v", level, replies)
		}
		m.Do(1, "EVAL", endless, "0")
		for _, script := range []string{endless, before, after, loaded} {
			if known(m, script) != want {
				t.Errorf("level %d: %q is known: %v", level, script, !want)
			}
		}
		if known(m, "not lua") {
			t.Errorf("level %d: what does not compile is known", level)
		}
	}
}

// A queue that has filled the memory can be emptied by a script that nobody has loaded yet.
func TestScriptsLoadWhenFull(t *testing.T) {
	for level, want := range map[uint64]bool{fsm.LevelAnswers: false, fsm.LevelBacklog: true} {
		m := fsmtest.New(t)
		m.State = fsm.NewStateAt(level)
		fillBacklog(m, "RPUSH", "queue", 1000, jobID)
		m.Set("maxmemory", "1000")
		m.Do(1, "EVALSHA", m.DoSub(1, "SCRIPT|LOAD", "return redis.call('DEL', 'queue')").Str, "0")
		if emptied := m.State.Len(0) == 0; emptied != want {
			t.Errorf("level %d: emptied: %v", level, emptied)
		}
	}
}
