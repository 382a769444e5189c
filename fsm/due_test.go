package fsm_test

import (
	"crypto/sha256"
	"fmt"
	"strconv"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/hash"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// A backlog makes many things due at the time 100. Its function returns the command for number i.
type backlog struct {
	name string
	db   int
	add  func(i string) []string
}

var (
	expiringKeys   = backlog{"keys", 0, func(i string) []string { return []string{"SET", "result:" + i, "done", "PXAT", "100"} }}
	expiringFields = backlog{"fields", 0, func(i string) []string {
		return []string{"HSETEX", "results", "PXAT", "100", "FIELDS", "1", i, "done"}
	}}
	delayedJobs   = backlog{"delayed jobs", 0, func(i string) []string { return []string{"QUEUE|ADD", "ADD", "bulk", i, "AT", "100"} }}
	delayedQueues = backlog{"queues", 0, func(i string) []string { return []string{"QUEUE|ADD", "ADD", "user:" + i, "job", "AT", "100"} }}
	expiringIDs   = backlog{"IDs", 0, func(i string) []string { return []string{"QUEUE|ADD", "ADD", "bulk", i, "ID", i, "WINDOW", "99"} }}
	// The list must have the jobs.
	endingLeases = backlog{"leases", 0, func(string) []string { return []string{"QUEUE|TAKE", "TAKE", "1", "leased", "LEASE", "99"} }}

	backlogs = []backlog{
		expiringKeys, expiringFields, delayedJobs, delayedQueues, expiringIDs, endingLeases,
		{"keys of another database", 1, expiringKeys.add}, {"queues of another database", 1, delayedQueues.add},
	}
)

// commands returns a group of the commands for the numbers from first on.
func (b backlog) commands(first, n int) *fsm.Group {
	g := &fsm.Group{}
	for i := range n {
		words := b.add(strconv.Itoa(first + i))
		g.Add(fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
	}
	return g
}

// fill builds the backlog at the time 1, through apply. N is a multiple of 1,000.
func (b backlog) fill(n int, apply func(at int64, db int, g *fsm.Group) []resp.Value) {
	for first := 0; first < n; first += 1000 {
		switch b.name {
		case endingLeases.name:
			apply(1, b.db, backlog{add: func(i string) []string { return []string{"LPUSH", "leased", i} }}.commands(first, 1000))
		case expiringFields.name: // or the hash goes as a whole
			apply(1, b.db, fsmtest.GroupOf(fsm.Lookup("HSET"), fsmtest.Bulks("HSET", "results", "stays", "v"), nil))
		}
		apply(1, b.db, b.commands(first, 1000))
	}
}

func machineWith(t testing.TB, b backlog, n int) *fsmtest.Machine {
	m := fsmtest.New(t)
	m.Checks = false
	b.fill(n, m.Pipeline)
	return m
}

// drain applies empty entries until nothing is due, and returns how many that took.
func drain(m *fsmtest.Machine, now int64) (entries int) {
	for ; ; entries++ {
		if at, ok := m.State.NextDue(); !ok || at > now {
			return entries
		}
		m.Entry(now)
	}
}

// A lease and a delay end with the first entry after their deadlines, whatever else is due, and the
// backlog still goes at the full rate.
func TestJobsComeFirst(t *testing.T) {
	t.Parallel()
	n := random.Size(4000, 100_000)
	for _, b := range backlogs {
		t.Run(b.name, func(t *testing.T) {
			m := machineWith(t, b, n)
			m.Do(1, "LPUSH", "mail", "leased")
			m.Lease(1, "mail", "LEASE", "199")
			m.Do(1, "QUEUE|ADD", "ADD", "mail", "delayed", "AT", "200")
			m.Entry(200)
			if got := m.Do(200, "LLEN", "mail").Int; got != 2 {
				t.Errorf("%d of 2 jobs have returned", got)
			}
			if got, want := drain(m, 200), n/exec.MaxExpiredPerEntry; got < want-1 || got > want {
				t.Errorf("the backlog took %d more entries, want %d", got, want)
			}
			if err := m.State.Check(); err != nil {
				t.Error(err)
			}
		})
	}
}

// Queues with a backlog share each entry equally, and each keeps its order.
func TestQueuesShareEntries(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	for i, list := range []string{"a", "b", "c", "d"} {
		m.Pipeline(1, i%2, backlog{add: func(job string) []string {
			return []string{"QUEUE|ADD", "ADD", list, job, "AT", strconv.Itoa(100 + i)}
		}}.commands(0, 600))
	}
	for _, want := range []int{250, 500, 600} {
		m.Entry(200)
		for i, list := range []string{"a", "b", "c", "d"} {
			jobs := m.Run(200, i%2, fsm.Lookup("LRANGE"), fsmtest.Bulks("LRANGE", list, "0", "-1"), nil).Elems
			if len(jobs) != want {
				t.Fatalf("%s has %d jobs, want %d", list, len(jobs), want)
			}
			for j, job := range jobs {
				if job.Str != strconv.Itoa(want-1-j) {
					t.Fatalf("%s has job %s at %d", list, job.Str, j)
				}
			}
		}
	}
}

// Clients that add deadlines faster than entries usually remove them do not make the backlog grow.
func TestExpiryKeepsUp(t *testing.T) {
	t.Parallel()
	const each = 3 * exec.MaxExpiredPerEntry
	for _, tt := range []struct {
		add  func(i, at string) []string
		left func(m *fsmtest.Machine) int
	}{
		{
			func(i, at string) []string { return []string{"SET", i, "v", "PXAT", at} },
			func(m *fsmtest.Machine) int { return m.State.Expiring(0) },
		},
		{
			func(i, at string) []string { return []string{"HSETEX", "h", "PXAT", at, "FIELDS", "1", i, "v"} },
			func(m *fsmtest.Machine) int {
				return hash.In(new(fsm.Tx), fsmtest.StoreOf(m.State).Keys.DBs.At(0).Get([]byte("h"))).Hash.Size() - 1
			},
		},
		{
			func(i, at string) []string { return []string{"QUEUE|ADD", "ADD", "q", i, "AT", at} },
			func(m *fsmtest.Machine) int { return int(m.Do(0, "TX|JOBS", "q").Elems[1].Int) },
		},
	} {
		m := fsmtest.New(t)
		m.Do(0, "HSET", "h", "stays", "v")
		for now := 1; now <= 3; now++ {
			next := backlog{add: func(i string) []string { return tt.add(i, strconv.Itoa(now+1)) }}
			m.Pipeline(int64(now), 0, next.commands(now*each, each))
			if got := tt.left(m); got != each {
				t.Errorf("%s: %d deadlines are left after entry %d, want %d", tt.add("", "")[0], got, now, each)
			}
		}
	}
}

func TestExpiredDataMakesRoom(t *testing.T) {
	t.Parallel()
	for _, b := range []backlog{expiringKeys, expiringFields} {
		m := machineWith(t, b, 6000)
		limit := m.State.Bytes() / 2
		m.Do(1, "SETTINGS|SET", "maxmemory", fmt.Sprint(limit))
		if v := m.Do(1, "SET", "k", "v"); v.Str != errs.OOM.Str {
			t.Fatalf("%s: before the deadline: %+v", b.name, v)
		}
		if v := m.Do(100, "SET", "k", "v"); v.IsError() {
			t.Errorf("%s: %s", b.name, v.Str)
		}
		if got := m.State.Bytes(); got < limit*9/10 {
			t.Errorf("%s: the entry has removed more than it had to: %d bytes are left of %d", b.name, got, limit)
		}
	}
}

func TestIDWindowEndsInBacklog(t *testing.T) {
	t.Parallel()
	for level, want := range map[uint64]int64{fsm.LevelAnswers: 0, fsm.LevelBacklog: 1} {
		m := fsmtest.New(t)
		m.State = fsm.NewStateAt(level)
		expiringIDs.fill(3000, m.Pipeline)
		for _, want := range []int64{want, 0} {
			if v := m.Do(100, "QUEUE|ADD", "ADD", "bulk", "again", "ID", "999"); v.Int != want {
				t.Errorf("level %d: got %+v, want %d", level, v, want)
			}
		}
	}
}

// Reads that have to pass over a backlog spend less than a lookup on each thing that has expired.
func TestReadsPassOverBacklog(t *testing.T) {
	t.Parallel()
	n := random.Size(20_000, 200_000)
	keys, fields := machineWith(t, expiringKeys, n), machineWith(t, expiringFields, n)
	keys.Do(1, "SET", "stays", "v")
	for _, tt := range []struct {
		m     *fsmtest.Machine
		words []string
		want  resp.Value
	}{
		{keys, []string{"RANDOMKEY"}, resp.Str("stays")},
		{fields, []string{"HRANDFIELD", "results"}, resp.Str("stays")},
		{fields, []string{"HKEYS", "results"}, resp.List(resp.Str("stays"))},
		{fields, []string{"HGETALL", "results"}, resp.Dict(resp.Str("stays"), resp.Str("v"))},
		{fields, []string{"HLEN", "results"}, resp.Int(1)},
	} {
		v := tt.m.Run(100, 0, metered[fsm.Lookup(tt.words[0])], fsmtest.Bulks(tt.words...), nil)
		if v.Kind != resp.Push || !sameValue(v.Elems[0], tt.want) || v.Elems[1].Int >= int64(n*cost.Lookup) {
			t.Errorf("%q: reply and steps are %s", tt.words, brief([]resp.Value{v}))
		}
	}
}

// drainWithTrouble builds all backlogs on replicas and works them off, between restarts, entries
// that are rolled back, and writes that add deadlines, need memory or pass over what has expired.
func drainWithTrouble(t *testing.T, level uint64) *replicas {
	r := newReplicas(t, level)
	fill := func() {
		for _, b := range backlogs[:len(backlogs)-1] {
			b.fill(3000, func(at int64, db int, g *fsm.Group) []resp.Value { return r.apply(at, db, g, b.name) })
		}
	}
	r.prepare(fill)
	later := backlog{add: func(i string) []string { return []string{"SET", "later:" + i, "v", "PX", "1"} }}
	retries := backlog{add: func(i string) []string { return []string{"QUEUE|ADD", "ADD", "retry", i, "DELAY", "1", "ID", i} }}
	for round := range 6 {
		now := int64(100 + round)
		g := []backlog{later, retries}[round%2].commands(0, 300)
		for _, words := range [][]string{{"RANDOMKEY"}, {"HRANDFIELD", "results"}, {"HGETALL", "results"}} {
			g.Add(fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
		}
		if round%3 == 1 {
			g.Add(fsmtest.Endings["TEST|HALF"], fsmtest.Bulks("TEST|HALF", "FLUSHDB"), nil)
		}
		r.apply(now, 0, g, round)
		r.apply(now, 0, &fsm.Group{}, round)
		switch round {
		case 0:
			r.restart()
		case 1:
			r.do("SETTINGS|SET", "maxmemory", fmt.Sprint(r.steady.Bytes()-300_000))
		}
	}
	r.verify()
	return r
}

func TestBacklogIsReplicated(t *testing.T) {
	t.Parallel()
	drainWithTrouble(t, fsm.NewestLevel)
}

// Level 3 is frozen. The digest was recorded with a version that did not know level 4's order.
func TestBacklogAtLevelAnswers(t *testing.T) {
	t.Parallel()
	const want = "383af65ada056c5be6f3e3639e5178759e04f14431ad4aa14d9b7ea95163e49b"
	r := drainWithTrouble(t, fsm.LevelAnswers)
	if got := fmt.Sprintf("%x", sha256.Sum256(fsmtest.Encoded(t, r.steady))); got != want {
		t.Errorf("the state has the digest %s", got)
	}
}

// BenchmarkBacklog measures entries that work off a million due things; -short makes them fewer.
func BenchmarkBacklog(b *testing.B) {
	n := 1_000_000
	if testing.Short() {
		n = 100_000
	}
	for _, kind := range backlogs[:6] {
		b.Run(kind.name, func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				m := machineWith(b, kind, n)
				b.StartTimer()
				drain(m, 100)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*n), "ns/each")
		})
	}
}
