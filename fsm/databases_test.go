package fsm_test

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// in runs a command in a database.
func in(m *fsmtest.Machine, db int, words ...string) resp.Value {
	m.T.Helper()
	return m.Run(m.State.Now(), db, fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
}

func usageOf(s *fsm.State, db int) fsm.DatabaseUsage {
	for _, u := range s.AppendUsage(nil) {
		if u.DB == db {
			return u
		}
	}
	return fsm.DatabaseUsage{DB: db}
}

func quotaRefusal(db, quota int) string { return spec.ErrorID("database-full").Reply(db, quota).Str }

func TestEachDatabaseKeepsItsOwn(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	if v := in(m, 0, "SWAPDB", "0", "16"); !v.IsError() {
		t.Errorf("a database beyond the setting: %+v", v)
	}
	m.Set(fsm.DatabaseCount, "256").Set(fsm.DatabaseCount, "20").Set(fsm.DatabaseCount, fsm.Unset)
	m.Checks = false
	for db := range fsm.Databases {
		in(m, db, "SET", "own", strconv.Itoa(db))
		in(m, db, "QUEUE|ADD", "ADD", "q", strconv.Itoa(db), "DELAY", "10")
	}
	in(m, 0, "SWAPDB", "3", "255")
	in(m, 0, "SWAPDB", "255", "3")
	m.State = fsmtest.Restored(t, m.State)
	m.Entry(100)
	for db := range fsm.Databases {
		if own, job := in(m, db, "GET", "own").Str, in(m, db, "LPOP", "q").Str; own != strconv.Itoa(db) || job != own {
			t.Fatalf("database %d has %q and the job %q", db, own, job)
		}
	}
	in(m, 200, "FLUSHALL")
	if left := m.State.AppendUsage(nil); left != nil {
		t.Errorf("after FLUSHALL: %+v", left)
	}
}

func TestUnusedDatabasesCostNothing(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t).Set(fsm.DatabaseCount, "256")
	for db := range fsm.Databases {
		in(m, db, "GET", "k")
		in(m, db, "DEL", "k")
	}
	in(m, 200, "SET", "k", "v")
	for db := range fsmtest.StoreOf(m.State).Keys.DBs.All {
		if db != 200 {
			t.Errorf("each entry visits database %d", db)
		}
	}
}

// Replicas with different histories agree on random commands in databases that are far apart, full, or evicting.
func TestRandomTeams(t *testing.T) {
	t.Parallel()
	r := newReplicas(t, fsm.NewestLevel)
	w := newWorkload(t, func(c *fsm.Command) bool {
		return c.Name == "TX|LEVEL" || c.Name == "SETTINGS|SET" || c.Name == "LOAD|END"
	})
	dbs, policies := []int{0, 1, 15, 16, 255}, []string{"noeviction", "volatile-ttl", "volatile-lrm", "allkeys-lrm"}
	pick := func() int { return dbs[w.IntN(len(dbs))] }
	r.do("SETTINGS|SET", fsm.DatabaseCount, "256")
	full := 0
	for i := range random.Size(2000, 30_000) {
		if i%100 == 0 {
			var quotas, chosen string
			for _, db := range dbs[1:] {
				quotas += fmt.Sprintf(" %d=%d", db, 1+w.IntN(3000))
				chosen += fmt.Sprintf(" %d=%s", db, policies[w.IntN(len(policies))])
			}
			r.do("SETTINGS|SET", fsm.DatabaseMemory, quotas, fsm.DatabasePolicy, chosen)
			r.write(r.steady.Now(), 0, fsm.Lookup("SWAPDB"), fsmtest.Bulks("SWAPDB", strconv.Itoa(pick()), strconv.Itoa(pick())), nil)
			r.verify()
		}
		w.step(r, pick())
		full += len(r.steady.DatabaseReserves())
		if w.IntN(10) == 0 {
			r.restart()
		}
	}
	r.verify()
	if full == 0 || r.steady.Evicted() == 0 {
		t.Errorf("a database was full %d times, and %d keys were evicted", full, r.steady.Evicted())
	}
}

// The requests of TestPermits, at a quota.
func TestFullDatabase(t *testing.T) {
	t.Parallel()
	c := &shortCluster{replicas: newReplicas(t, fsm.NewestLevel), now: 1000, refusal: quotaRefusal(0, 100)}
	c.accepts("RPUSH q a b c d e f; ZADD later 1 x 2 y; HSET job:a data 1; SET old v", "SETTINGS|SET db-maxmemory 0=100")
	c.refuses("LPUSH q new", "SADD queues q; LPUSH q new", "lua XADD s * k v", "COPY q copy", "SET plain v", "QUEUE|ADD ADD q new DELAY 5")
	c.refuses("HSET worker:1 state idle", "SET lock 1 NX PX 1000", "borrow LPUSH q f")
	c.accepts("BRPOP q 0", "LMOVE q active LEFT RIGHT", "lua ZREM later x; LPUSH q x; HSET job:x state waiting", "DEL old")
	c.accepts("borrow SET result 1", "worker LPUSH q 1 2 3")

	c.accepts("TX|SELECT 1; RPUSH q a b c; SET k v; SET big "+strings.Repeat("v", 5000), "lua SELECT 1; LPUSH q new")
	c.refuses("TX|SELECT 1; MOVE k 0", "TX|SELECT 1; COPY k k DB 0", "SWAPDB 0 1", "lua SELECT 1; SET x y; SELECT 0; LPUSH q new")
	c.accepts("MOVE active 1")

	for i := 0; i < 30 && !c.send(fmt.Sprintf("worker SETRANGE %d 50000 v", i)).IsError(); i++ {
	}
	if r := c.steady.Hold().ReserveOf(0); r.Used < 0.9 || r.Used > 1 {
		t.Errorf("workers were stopped at %+v", r)
	}
	if r := c.steady.Hold().ReserveOf(1); r.Size != 0 {
		t.Errorf("the other database has %+v", r)
	}
	c.accepts("RPOP q", "FLUSHDB; SET a b")
	c.accepts("SETTINGS|SET db-maxmemory default", "LPUSH q new")
	c.verify()
}

// However producers pack their jobs, they end at the quota.
func TestProducersStopAtTheQuota(t *testing.T) {
	t.Parallel()
	const quota = 1 << 20
	g, m := random.New(t), fsmtest.New(t).Set(fsm.DatabaseMemory, fmt.Sprint("2=", quota))
	for range 100 {
		var pipeline fsm.Group
		for range 1 + g.IntN(50) {
			job := strings.Repeat("j", 1<<g.IntN(22))
			pipeline.Add(fsm.Lookup("RPUSH"), fsmtest.Bulks("", "q", job), nil)
		}
		m.Seq++
		m.Entry(0, fsm.Batch{Origin: fsmtest.Origin, Seq: m.Seq, Body: pipeline.Append(nil, 2)})
	}
	if bytes := usageOf(m.State, 2).Bytes; bytes <= quota || bytes > quota+quota/32 {
		t.Errorf("the database has %d bytes", bytes)
	}
}

// A quota that is set below the data must not stop the workers that drain them.
func TestLoweredQuotaLeavesAReserve(t *testing.T) {
	t.Parallel()
	c := &shortCluster{replicas: newReplicas(t, fsm.NewestLevel), now: 1000, refusal: quotaRefusal(0, 1000)}
	c.accepts("SETRANGE backlog 3000000 v", "SETTINGS|SET db-maxmemory 0=1000", "worker SETRANGE result 500000 v", "DEL backlog", "PUBLISH c m")
	c.refuses("worker SETRANGE more 1200000 v")
}

// A node has a worker's refused request wait and sends it again. That would never end.
func TestRequestBeyondAnyReserveFails(t *testing.T) {
	t.Parallel()
	c := &shortCluster{replicas: newReplicas(t, fsm.NewestLevel), now: 1000}
	c.accepts("SETTINGS|SET db-maxmemory 0=1000000")
	v := c.send("worker SETRANGE huge 3000000 v")
	if _, waits := fsm.RefusalOf(v); waits || !spec.ErrorID("database-too-small").Matches(v) || c.steady.Keys() != 0 {
		t.Errorf("%+v", v)
	}
}

func TestQuotasAreOverriddenOneByOne(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	for _, step := range [][3]string{
		{"db-maxmemory-flag", "1=10 2=20", "1=10 2=20"},
		{"db-maxmemory", "+ 2=21 3=31", "1=10 2=21 3=31"},
		{"db-maxmemory-flag", "1=11 2=20 6=60", "1=11 2=21 3=31 6=60"},
		{"db-maxmemory", "+ 1=0 2=", "2=20 3=31 6=60"},
		{"db-maxmemory", "6=61", "1=11 2=20 6=61"},
	} {
		var got []string
		for _, q := range m.Set(step[0], step[1]).State.Settings().Quotas() {
			got = append(got, fmt.Sprint(q.DB, "=", q.Bytes))
		}
		if strings.Join(got, " ") != step[2] {
			t.Errorf("after %q: %q", step, got)
		}
	}
}

func TestCacheEvictsOnlyItsOwn(t *testing.T) {
	t.Parallel()
	const quota, written = 1 << 20, 20_000
	for _, c := range []struct {
		policy  string
		lasting int // keys without a time to live
	}{{"allkeys-lrm", 10}, {"volatile-lrm", 10}, {"volatile-ttl", 10}, {"volatile-lrm", 5800}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			t.Parallel()
			m := fsmtest.New(t).Set(fsm.DatabaseMemory, fmt.Sprint("2=", quota)).Set(fsm.DatabasePolicy, "2="+c.policy)
			m.Checks = false
			for i := range c.lasting {
				in(m, 2, "SET", fmt.Sprint("lasting:", i), "v")
			}
			in(m, 1, "SET", "result", "v", "PX", "1000")
			set := func(key string, i int) {
				if v := in(m, 2, "SET", key, strings.Repeat("v", 100), "PX", fmt.Sprint(1_000_000+i)); v.IsError() {
					t.Fatal(v.Str)
				}
				if bytes := usageOf(m.State, 2).Bytes; bytes > quota {
					t.Fatalf("the cache has %d bytes", bytes)
				}
			}
			for i := range written {
				set(fmt.Sprint("page:", i), i)
				if i%20 == 0 {
					if i > 0 && in(m, 2, "EXISTS", "hot").Int == 0 {
						t.Fatal("a key that is often written was evicted")
					}
					set("hot", i)
				}
			}
			m.Checks = true
			m.Verify()
			u, recent := usageOf(m.State, 2), 0
			pages := u.Expiring
			for i := written - pages/2; i < written; i++ {
				recent += int(in(m, 2, "EXISTS", fmt.Sprint("page:", i)).Int)
			}
			if u.Bytes < quota*95/100 || recent != pages/2 || int(u.Evicted) != written+1+c.lasting-u.Keys {
				t.Errorf("%+v, with %d of the newest %d pages", u, recent, pages/2)
			}
			if lasting := u.Keys - u.Expiring; (lasting == c.lasting) == (c.policy == "allkeys-lrm") {
				t.Errorf("%d keys without a time to live are left", lasting)
			}
			if other := usageOf(m.State, 1); other.Keys != 1 || other.Evicted != 0 {
				t.Errorf("the other database: %+v", other)
			}
		})
	}
}

func TestValueBeyondTheQuotaGoesAlone(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t).Set(fsm.DatabaseMemory, "0=100000").Set(fsm.DatabasePolicy, "0=allkeys-lrm")
	m.Do(0, "MSET", "a", "1", "b", "2")
	m.Do(0, "SETRANGE", "huge", "200000", "v")
	if got := m.Do(0, "MGET", "a", "b", "huge").Elems; got[0].Str != "1" || got[1].Str != "2" || got[2].Kind != resp.Null {
		t.Errorf("%.100v", got)
	}
}

// The leader proposes entries until a cache is within a quota that was lowered.
func TestLoweredQuotaIsDue(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	m.Checks = false
	for round := range 6 {
		m.Do(0, "EVAL", "for i = 1, 20000 do redis.call('SET', ARGV[1] .. i, 'v') end", "0", fmt.Sprint(round, ":"))
	}
	m.Set(fsm.DatabasePolicy, "0=allkeys-lrm").Set(fsm.DatabaseMemory, "0=100000")
	entries := 0
	for _, due := m.State.NextDue(); due; _, due = m.State.NextDue() {
		m.Entry(0)
		entries++
	}
	if u := usageOf(m.State, 0); entries == 0 || u.Bytes > 100000 || len(m.Do(0, "KEYS", "[0-4]*").Elems) > 0 {
		t.Errorf("after %d entries: %+v", entries, u)
	}
}

func TestRestoreKeepsDatabasesAndConfiguration(t *testing.T) {
	t.Parallel()
	source := fsmtest.New(t).Set(fsm.DatabaseCount, "32").Set(fsm.DatabasePolicy+"-flag", "20=allkeys-lrm")
	in(source, 20, "SET", "k", "v")
	restore := func(m *fsmtest.Machine) resp.Value {
		m.Do(0, "LOAD|BEGIN", "id", "force")
		m.Do(0, "LOAD|PART", "id", "0", string(fsmtest.Encoded(t, source.State)))
		return m.Do(0, "LOAD|END", "id", "force")
	}
	m := fsmtest.New(t).Set(fsm.DatabaseCount, "64").Set(fsm.DatabaseMemory+"-flag", "20=1")
	restore(m)
	if s := m.State.Settings(); s.Databases() != 64 || s.PolicyOf(20) != fsm.NoEviction || s.Quota(20) == nil || in(m, 20, "GET", "k").Str != "v" {
		t.Errorf("%d databases, and the quotas %+v", s.Databases(), s.Quotas())
	}
	older := fsmtest.New(t)
	older.State = fsm.NewStateAt(5)
	if v := restore(older); !v.IsError() || bytes.Contains(fsmtest.Encoded(t, older.State), []byte("databases")) {
		t.Errorf("at level 5: %+v", v)
	}
}
