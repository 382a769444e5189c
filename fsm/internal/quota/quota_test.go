package quota_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/quota"
	"github.com/trivetdb/trivet/fsm/layout"
)

// madeUp are the layouts of libraries that do not exist.
var madeUp = (&layout.Set{Queues: []layout.Queue{
	{Name: "$1.log", Keys: []string{"$1.log"}, Auxiliary: true},
	{Name: "$1", Keys: []string{"ant/$1/now", "ant/$1/soon"}, Data: "ant/$1/job/$id"},
	{Name: "$1:$2", Keys: []string{"$1+bee+$2"}, If: []layout.Condition{{Key: "$1+bees", Member: "$2"}}},
	{Name: "$1", Keys: []string{"$1"}, Separators: []string{"~", "~~"}, If: []layout.Condition{{Key: "separators", Member: "$1/$s"}}},
}}).String()

func machine(t *testing.T, limits string) *fsmtest.Machine {
	return fsmtest.New(t).Set(fsm.KeyLayouts, madeUp).Set(fsm.QueueLimits, limits)
}

// A model counts each queue's jobs. Requests of all forms must be refused exactly when it says so.
func TestAgainstModel(t *testing.T) {
	const none = 1e9
	queues := []struct {
		db, limit int
		keys      []string
	}{
		{0, 8, []string{"ant/mail/now", "ant/mail/soon"}}, {1, 5, []string{"ant/mail/now", "ant/mail/soon"}}, {0, 8, []string{"mail"}},
		{0, 20, []string{"ant/other/now"}}, {0, none, []string{"ant/free/now"}}, {0, none, []string{"ant/mail.log"}},
		{0, 16, []string{"a+bee+b+bee+low"}}, {0, none, []string{"a+bee+b+bee+high"}},
		{0, 12, []string{"cat", "cat~~3", "cat~~9"}}, {0, none, []string{"cat~3"}},
		{0, 3, []string{"a *"}}, {0, none, []string{"a b"}}, {1, none, []string{"a *"}},
		{0, none, []string{"mail:wait"}},
	}
	m := machine(t, fmt.Sprintf("ant/*=20 mail=8 free=0 cat=12 a+bee+b:*=16 %s=5 %s=3", layout.LimitName(1, "ant/mail/now"), layout.LimitName(0, "a *")))
	m.Do(0, "SADD", "a+bee+b+bees", "low")
	m.Do(0, "SADD", "separators", "cat/~~")
	random, counts, refusals := rand.New(rand.NewPCG(1, 2)), make([]int, len(queues)), 0
	for step := range 3000 {
		i, n := random.IntN(len(queues)), 1+random.IntN(4)
		q := queues[i]
		key := q.keys[random.IntN(len(q.keys))]
		g := fsm.Group{Worker: random.IntN(8) == 0}
		add := func(words ...string) { g.Add(fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil) }
		switch random.IntN(5) {
		case 0:
			add(append([]string{"LPUSH", key}, fsmtest.Numbered(n)...)...)
		case 1:
			add("EVAL", "for i = 1, ARGV[1] do redis.pcall('RPUSH', KEYS[1], i) end", "1", key, fmt.Sprint(n))
		case 2:
			g.Atomic = true
			for _, job := range fsmtest.Numbered(n) {
				add("RPUSH", key, job)
			}
		default:
			counts[i] -= len(m.Write(0, q.db, fsm.Lookup("RPOP"), fsmtest.Bulks("", key, fmt.Sprint(n)), nil).Elems)
			continue
		}
		m.Seq++
		reply := m.Entry(0, fsm.Batch{Origin: fsmtest.Origin, Seq: m.Seq, Body: g.Append(nil, q.db)})[0].Replies[0]
		refused := strings.Contains(reply.Str, "QUEUEFULL")
		if refused != (counts[i]+n > q.limit && !g.Worker) {
			t.Fatalf("step %d: %d jobs more in %q of database %d, which has %d of %d: refused %v", step, n, key, q.db, counts[i], q.limit, refused)
		}
		if refused {
			refusals++
		} else {
			counts[i] += n
		}
		if step%100 == 0 {
			m.State = fsmtest.Restored(t, m.State)
		}
	}
	if refusals < 100 {
		t.Errorf("only %d refusals", refusals)
	}
}

func TestOnlyNamedSortedSetsAreQueues(t *testing.T) {
	m := machine(t, "*=1 named=1")
	for key, limited := range map[string]bool{"named": true, "other": false} {
		if v := m.Do(0, "ZADD", key, "1", "a", "2", "b"); v.IsError() != limited {
			t.Errorf("%s: %v", key, v)
		}
	}
}

func TestGrowthCountsJobsBeyondLimit(t *testing.T) {
	m := machine(t, "q=3")
	m.Do(0, "RPUSH", "q", "a")
	tx, growth := fsmtest.TxOn(m.State, cost.New(cost.Limit)), quota.Growth{}
	tx.Write = true
	for _, c := range []struct{ pushed, beyond int }{{1, 0}, {4, 3}, {2, 5}} {
		fsm.Lookup("RPUSH").Run(tx, fsmtest.Bulks(fsmtest.Join("RPUSH", "q", fsmtest.Numbered(c.pushed))...))
		growth.Note(tx.Queues(), tx.Keyspace().Changes())
		fsmtest.StoreOf(m.State).Measure()
		if growth.Jobs != c.beyond {
			t.Fatalf("%d jobs are beyond the limit, want %d", growth.Jobs, c.beyond)
		}
	}
}

// A few large jobs among small ones must not close a queue far below its limit.
func TestByteLimitWithMixedSizes(t *testing.T) {
	const limit, large = 4 << 20, 100_000
	for _, every := range []int{1, 7, 33, 64, 100} {
		m, stored := machine(t, fmt.Sprint("*=0/", limit)), 0
		m.Checks = false
		for i := 1; stored < 2*limit && !m.Do(0, "RPUSH", "ant/a/now", fmt.Sprint(i)).IsError(); i++ {
			size := 1
			if i%every == 0 {
				size = large
			}
			m.Do(0, "HSET", fmt.Sprint("ant/a/job/", i+1), "data", strings.Repeat("x", size))
			stored += size
		}
		if stored < limit/2 || stored >= 2*limit {
			t.Errorf("with one large job in %d, the queue took %d bytes", every, stored)
		}
	}
}

func TestChangesCannotAddUp(t *testing.T) {
	m := fsmtest.New(t)
	for i := range 300 {
		if v := m.Do(0, "SETTINGS|SET", fsm.QueueLimits, fmt.Sprintf("+ q%d=1", i)); v.IsError() != (i >= 256) {
			t.Fatalf("rule %d: %v", i, v)
		}
	}
}
