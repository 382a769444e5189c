package fsm_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/layout"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/test/random"
)

// policyLimits make a machine whose data reach a limit of 1 MiB, and tell what that limit counts.
var policyLimits = map[string]struct {
	setting, value string
	used           func(*fsm.State) int64
	tooMany        int // small keys
}{
	"maxmemory": {"maxmemory", "1048576", (*fsm.State).Bytes, 24_000},
	"pinned":    {fsm.NodeMemory, "2097152", func(s *fsm.State) int64 { return s.Footprint().Pinned }, 120_000},
}

// Results of a day fill the cluster, beside locks that expire long before them. The oldest results make room for
// jobs until none is left, and only then are producers refused.
func TestResultsGiveWay(t *testing.T) {
	t.Parallel()
	const limit, locks = 1 << 20, 40
	for name, c := range policyLimits {
		m := fsmtest.New(t).Set(c.setting, c.value).Set("maxmemory-policy", "volatile-ttl")
		m.Checks = false
		results := c.tooMany
		exists := func(format string, i int) bool { return m.Do(1, "EXISTS", fmt.Sprintf(format, i)).Int == 1 }
		for i := range locks {
			m.Do(1, "SET", fmt.Sprint("lock:", i), "token", "EX", "30")
		}
		for i := range results {
			if v := m.Do(1, "SET", fmt.Sprint("result:", i), fsmtest.Value64, "EX", strconv.Itoa(86400+i)); v.IsError() || c.used(m.State) > limit {
				t.Fatalf("%s: result %d: %q, with %d bytes in use", name, i, v.Str, c.used(m.State))
			}
		}
		gone := int(m.State.Evicted())
		if used := c.used(m.State); gone == 0 || used < limit*31/32 || m.State.Len(0) != locks+results-gone {
			t.Fatalf("%s: %d keys were evicted, %d are left, and %d bytes are in use", name, gone, m.State.Len(0), used)
		}
		if exists("result:%d", gone-1) || !exists("result:%d", gone+100) {
			t.Errorf("%s: the %d that were evicted are not the oldest", name, gone)
		}

		jobs, refusal := 0, ""
		for ; refusal == ""; jobs++ {
			if v := m.Do(1, "SET", fmt.Sprint("job:", jobs), fsmtest.Value64); v.IsError() {
				refusal = v.Str
			}
		}
		if left := m.State.Expiring(0); !strings.HasPrefix(refusal, "OOM") || left > 300 || m.State.Len(0)-left != jobs-1 {
			t.Errorf("%s: %q after %d jobs, with %d keys, of which %d expire", name, refusal, jobs-1, m.State.Len(0), left)
		}
		for i := range locks {
			if !exists("lock:%d", i) {
				t.Fatalf("%s: lock %d was evicted", name, i)
			}
		}
		m.Checks = true
		m.Verify()
	}
}

// antLayouts are those of a library that does not exist.
var antLayouts = (&layout.Set{Jobs: []layout.Pattern{{Prefix: "ant/", Suffix: "/job"}}, Locks: []layout.Pattern{{Suffix: "/held"}}}).String()

// sparing returns a machine that knows a key: from antLayouts, or else because level 5 has it built in.
func sparing(t *testing.T, key string) *fsmtest.Machine {
	m := fsmtest.New(t)
	if !strings.HasPrefix(key, "ant/") {
		m.State = fsm.NewStateAt(fsm.LevelGuards)
	}
	return m.Set(fsm.KeyLayouts, antLayouts)
}

// Which keys hold a job changes with the level and the layouts, but not with a restore.
func TestKeysOfJobsChange(t *testing.T) {
	t.Parallel()
	m := sparing(t, "arq:job:1")
	m.Do(1, "SET", "arq:job:1", strings.Repeat("x", 1000), "EX", "100")
	m.Do(1, "SET", "ant/1/job", strings.Repeat("x", 2000), "EX", "100")
	lasts := func(when string, kilobytes int64) {
		t.Helper()
		for _, s := range []*fsm.State{m.State, fsmtest.Restored(t, m.State)} {
			view := s.Freeze()
			defer view.Release()
			if view.Lasting()/1000 != kilobytes {
				t.Errorf("%s, %d bytes cannot be evicted", when, view.Lasting())
			}
		}
	}
	lasts("at level 5", 1)
	backup := fsmtest.Encoded(t, m.Set(fsm.KeyLayouts, fsm.Unset).State)
	m.Set(fsm.KeyLayouts, antLayouts).Do(1, "TX|LEVEL", "6")
	lasts("at level 6", 2)
	if v := restoreOn(m, backup); v.IsError() {
		t.Fatal(v.Str)
	}
	lasts("after a restore", 2)
	m.Set(fsm.KeyLayouts, (&layout.Set{Jobs: []layout.Pattern{{Infix: "job"}}}).String())
	lasts("with other layouts", 3)
}

// Some libraries give waiting jobs a deadline. Later results give way to those, and then producers are refused.
func TestJobsWithDeadlinesStay(t *testing.T) {
	t.Parallel()
	for name, c := range policyLimits {
		for _, format := range []string{"arq:job:%d", "celery-taskset-meta-%d.j", "app:celery-taskset-meta-%d.s", "huey.c.app.chord:%d", "huey.r.app.chord:%d:0", "streaq:q:task:previous:%d", "ant/%d/job"} {
			m := sparing(t, format).Set(c.setting, c.value).Set("maxmemory-policy", "volatile-ttl")
			m.Checks = false
			for i := range 3000 {
				m.Do(1, "SET", fmt.Sprint("result:", i), fsmtest.Value64, "EX", "90000")
			}
			var jobs []string
			for len(jobs) < c.tooMany {
				key := fmt.Sprintf(format, len(jobs))
				if m.Do(1, "SET", key, fsmtest.Value64, "EX", "86400").IsError() {
					break
				}
				jobs = append(jobs, key)
			}
			left := 0
			for some := range slices.Chunk(jobs, 1000) {
				left += int(m.Do(1, append([]string{"EXISTS"}, some...)...).Int)
			}
			if left != len(jobs) || m.State.Evicted() < 2500 || m.State.Evicted() > 3000 {
				t.Errorf("%s, %s: %d of %d jobs are left after %d evictions", name, format, left, len(jobs), m.State.Evicted())
			}
			m.Checks = true
			m.Verify()
		}
	}
}

func TestNothingIsEvictedByDefault(t *testing.T) {
	t.Parallel()
	for name, c := range policyLimits {
		m := fsmtest.New(t).Set(c.setting, c.value)
		m.Checks = false
		stored := 0
		for !m.Do(1, "SET", fmt.Sprint("result:", stored), fsmtest.Value64, "EX", "86400").IsError() {
			stored++
		}
		if at, _ := m.State.NextDue(); m.State.Len(0) != stored || at <= m.State.Now() {
			t.Errorf("%s: %d of %d keys are left, and something is due at %d", name, m.State.Len(0), stored, at)
		}
	}
}

// A lower limit takes several entries, for which the state asks. Writes are accepted meanwhile.
func TestEvictionCatchesUp(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t).Set("maxmemory-policy", "volatile-ttl")
	m.Checks = false
	m.Do(1, "EVAL", "for i = 1, 120000 do redis.call('SET', i, 'v', 'EX', 86400) end", "0")
	m.Set("maxmemory", "1000000")
	if v := m.Do(1, "RPUSH", "q", "job"); v.Int != 1 {
		t.Errorf("a push got %+v", v)
	}
	entries := 0
	for at, _ := m.State.NextDue(); at <= m.State.Now() && entries < 10; at, _ = m.State.NextDue() {
		m.Entry(1)
		entries++
	}
	if entries != 1 || m.State.Bytes() > 1e6 {
		t.Errorf("%d bytes after %d empty entries", m.State.Bytes(), entries)
	}
}

// Subscribers, WATCH and replicas learn of an eviction.
func TestEvictionIsSeen(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t).Set("maxmemory-policy", "volatile-ttl").Set("notify-keyspace-events", "Ee")
	m.Write(1, 0, fsm.Lookup("FEED|OPEN"), fsmtest.Bulks("", strings.Repeat("a", 40)), nil)
	m.Write(1, 3, fsm.Lookup("SET"), fsmtest.Bulks("SET", "old", payloadOf(0, 1000), "EX", "100"), nil)
	before := m.State.Index()
	m.State.TakeMessages()
	m.Set("maxmemory", "500")
	if got := fsmtest.Texts(m.State.TakeMessages()); !slices.Equal(got, []string{"__keyevent@3__:evicted old"}) {
		t.Errorf("messages: %q", got)
	}
	if effects := string(m.State.Effects().Bytes); !strings.Contains(effects, "DEL\r\n$3\r\nold\r\n") {
		t.Errorf("replicas get %q", effects)
	}
	if !fsmtest.StoreOf(m.State).Keys.DeletedSince(3, "old", before) {
		t.Error("WATCH does not see the deletion")
	}
}

// Replicas with other histories and other memory evict the same keys, in all databases and with equal deadlines.
func TestReplicasEvictAlike(t *testing.T) {
	t.Parallel()
	r, g := newReplicas(t, fsm.NewestLevel), fsmtest.NewGenerator(t)
	r.do("SETTINGS|SET", "maxmemory-policy", "volatile-ttl", "maxmemory", "12000")
	for i := range random.Size(300, 5000) {
		c := g.Row(spec.Write)
		args, typed := g.Args(c)
		if c.Flags&spec.Internal == 0 {
			r.write(int64(i), g.IntN(3), c, args, typed)
		}
		set := fsmtest.Bulks("SET", g.Key(), payloadOf(i, 1+g.IntN(600)), "EXAT", strconv.Itoa(1000+g.IntN(3)))
		if r.write(int64(i), g.IntN(3), fsm.Lookup("SET"), set, nil); i%10 == 0 {
			r.restart()
			r.verify()
		}
	}
	if r.steady.Evicted() == 0 {
		t.Error("nothing was evicted")
	}
}

// Once a cluster is older than the time to live of its results, these expire before and after any lock.
func TestLocksAmongOldResultsAreSpared(t *testing.T) {
	t.Parallel()
	const results, locks = 3000, 40
	m := fsmtest.New(t).Set("maxmemory", "1048576").Set("maxmemory-policy", "volatile-ttl")
	m.Checks = false
	for i := range results {
		m.Do(1, "SET", fmt.Sprint("result:", i), fsmtest.Value64, "EX", strconv.Itoa(1+i/6))
	}
	held := []string{"EXISTS"}
	for i := range locks {
		held = append(held, fmt.Sprint("lock:", i))
		m.Do(1, "SET", held[i+1], "token", "EX", strconv.Itoa(30+i))
	}
	for m.State.Evicted() < results/2 {
		if v := m.Do(1, "RPUSH", "q", payloadOf(0, 1000)); v.IsError() {
			t.Fatal(v.Str)
		}
	}
	if left := m.Do(1, held...).Int; left != locks {
		t.Errorf("%d locks are left", left)
	}
}

func TestUnreachableLimitEvictsNothing(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t).Set("maxmemory-policy", "volatile-ttl")
	m.Do(1, "RPUSH", "q", payloadOf(0, 1000))
	m.Do(1, "SET", "result", fsmtest.Value64, "EX", "100")
	m.Set("maxmemory", "512")
	if at, _ := m.State.NextDue(); m.State.Len(0) != 2 || at <= m.State.Now() || !m.Do(1, "RPUSH", "q", "job").IsError() {
		t.Errorf("%d keys are left, and something is due at %d", m.State.Len(0), at)
	}
}

func TestNamedLocksAreSparedAmongShortResults(t *testing.T) {
	t.Parallel()
	for _, format := range []string{"bull:q:%d:lock", "ant/%d/held"} {
		m := sparing(t, format).Set("maxmemory", "1048576").Set("maxmemory-policy", "volatile-ttl")
		m.Checks = false
		held := []string{"EXISTS"}
		for i := range 12000 {
			if m.Do(1, "SET", fmt.Sprint("result:", i), fsmtest.Value64, "PX", strconv.Itoa(30_000+i)); i%300 == 0 {
				held = append(held, fmt.Sprintf(format, i))
				m.Do(1, "SET", held[len(held)-1], "token", "PX", strconv.Itoa(30_000+i))
			}
		}
		if left := m.Do(1, held...).Int; int(left) != len(held)-1 || m.State.Evicted() < 6000 {
			t.Errorf("%d locks are left after %d evictions", left, m.State.Evicted())
		}
	}
}
