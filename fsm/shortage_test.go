package fsm_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// A shortCluster is three replicas with a small backlog, which run out of a resource. One of them
// restarts before each request.
type shortCluster struct {
	*replicas
	now     int64
	refusal string
	begin   func(*shortCluster)
	end     func(*shortCluster)
}

// eachShortage runs a test for each resource, under the rules of package level5. For later levels see permit_test.go.
func eachShortage(t *testing.T, test func(*testing.T, *shortCluster)) { eachShortageAt(t, 5, test) }

func (c *shortCluster) indebted() bool { return fsmtest.StoreOf(c.steady).Shortage.Queued >= 0 }

func eachShortageAt(t *testing.T, level uint64, test func(*testing.T, *shortCluster)) {
	for name, c := range map[string]shortCluster{
		"disk": {
			refusal: limits.ErrReserved.Str,
			begin:   func(c *shortCluster) { c.accepts("SETTINGS|SET " + fsm.DiskFull + " yes") },
			end:     func(c *shortCluster) { c.accepts("SETTINGS|SET " + fsm.DiskFull + " " + fsm.Unset) },
		},
		"memory": {
			refusal: limits.ErrPinned.Str,
			begin: func(c *shortCluster) {
				c.accepts("SET "+strings.Repeat("k", 34_000)+" v", "SETTINGS|SET "+fsm.NodeMemory+" 64000")
			},
			end: func(c *shortCluster) { c.accepts("SETTINGS|SET " + fsm.NodeMemory + " " + fsm.Unset) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.replicas, c.now = newReplicas(t, level), 1000
			if name == "memory" && level == 4 {
				c.refusal = "OOM command not allowed when used memory > 'maxmemory'."
			} else if level == 4 {
				c.refusal = fsm.ErrDiskFull.Str
			}
			c.accepts("RPUSH q a b c d e f; ZADD later 1 x 2 y; HSET job:a data 1; XADD s 1-1 k v; XADD s 2-1 k v; XGROUP|CREATE CREATE s g 0; SET old v")
			test(t, &c)
			c.verify()
		})
	}
}

// send applies a request and returns its last reply. Commands that are separated by semicolons form a
// transaction, or a script if the text starts with "lua". Before either, "worker" sets Group.Worker,
// and "borrow" sets Group.Reserve.
func (c *shortCluster) send(request string) resp.Value {
	c.t.Helper()
	text, worker := strings.CutPrefix(request, "worker ")
	text, borrows := strings.CutPrefix(text, "borrow ")
	text, script := strings.CutPrefix(text, "lua ")
	commands := strings.Split(text, "; ")
	g := &fsm.Group{Worker: worker, Reserve: borrows, Atomic: len(commands) > 1 && !script}
	var body strings.Builder
	for _, command := range commands {
		words := strings.Fields(command)
		if script {
			fmt.Fprintf(&body, "redis.call('%s') ", strings.Join(words, "','"))
		} else {
			g.Add(fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
		}
	}
	if script {
		g.AddPop(c.index+1, fsm.Lookup("EVAL"), fsmtest.Bulks("EVAL", body.String(), "0"), nil)
	}
	replies := c.apply(c.now, 0, g, request)
	v, _ := fsm.OfScript(replies[len(replies)-1])
	return v
}

func (c *shortCluster) accepts(requests ...string) {
	c.t.Helper()
	for _, request := range requests {
		c.restart()
		if v := c.send(request); v.IsError() {
			c.t.Errorf("%.100s: %s", request, v.Str)
		}
	}
}

// refuses checks that requests get the error and change no key.
func (c *shortCluster) refuses(requests ...string) {
	c.t.Helper()
	for _, request := range requests {
		c.restart()
		before, changes := fsmtest.StoreOf(c.steady).Gauges().Used(limits.DiskSpace), c.steady.Changes()
		if v := c.send(request); strings.TrimPrefix(v.Str, fsm.ExecAbort) != c.refusal {
			c.t.Errorf("%.100s: %+v, want a refusal", request, v)
		}
		if after := fsmtest.StoreOf(c.steady).Gauges().Used(limits.DiskSpace); after != before || c.steady.Changes() != changes {
			c.t.Errorf("%.100s: refused, but the data went from %d to %d bytes", request, before, after)
		}
	}
}

var producerRequests = []string{
	"LPUSH q new",
	"ZADD later 3 " + strings.Repeat("j", limits.MaxName+1),
	"RPUSH other new",
	"LINSERT q BEFORE f new",
	"COPY q copy",
	"XADD s * k v",
	"XADD s MAXLEN 1 * k v",
	"QUEUE|ADD ADD q new",
	"SET plain v",
	"MSET one 1 two 2",
	"SADD queues q; LPUSH q new",
	"HSET job:new data 1; RPUSH q new; PUBLISH c m",
	"SET n 1; QUEUE|ADD ADD q new DELAY 1000",
	"INCR n; XADD s * k v",
	"RPOP nothing; LPUSH q new",
	"RPOP q; LPUSH q one two",
	"lua INCR id; HSET job:new data 1; LPUSH q new; ZADD marker 0 0; XADD events MAXLEN ~ 100 * e added",
	"lua DEL old; LPUSH q new", // Redis lets a script go on once it has written
	"lua XADD s MAXLEN 0 * k v; LPUSH q new",
}

func TestShortageRefusesProducers(t *testing.T) {
	eachShortage(t, func(t *testing.T, c *shortCluster) {
		c.begin(c)
		c.refuses(producerRequests...)
		c.refuses("ZADD later 3 z", "HSET job:z data 1; ZADD later 3 z")
		c.refuses("lua ZADD later 3 " + strings.Repeat("j", limits.MaxName+1))
		c.accepts("LMOVE q active LEFT RIGHT")
		c.refuses(producerRequests...)
		c.end(c)
		c.accepts(producerRequests...)
	})
}

func TestShortageAdmitsWorkers(t *testing.T) {
	startup := []string{"HSET worker:1 state idle; SADD workers worker:1; EXPIRE worker:1 60", "SET lock 1 NX PX 1000", "INCRBY stats 0",
		"lua SADD bindings replies; ZADD deadlines 1 replies"}
	for name, requests := range map[string][]string{
		"a registry and results": {"BRPOP q 0", "ZADD running 1 f; HSET held f body", "SETEX result:f 60 42; PUBLISH done f", "ZREM running f; HDEL held f"},
		"transactions":           {"BLMOVE q active LEFT RIGHT 0", "HSET job:a state started; ZADD started 1 a", "LREM active 1 a; XADD results:a * v 42; ZADD finished 1 a"},
		"scripts": {
			"lua RPOPLPUSH q active; SET lock:f 1 PX 1000; XADD events * e active",
			"lua HSET job:f progress 50; XADD events MAXLEN ~ 100 * e progress",
			"lua LREM active 1 f; ZADD completed 1 f; HSET job:f result 42; XADD events * e completed",
			"lua ZREM later x y; LPUSH q x y",
		},
		"a scheduler":   {"lua ZREM later x", "worker SADD queues q; LPUSH q x"},
		"a retry":       {"BRPOP q 0", "worker LPUSH q f", "worker SET result 1"},
		"leases":        {"QUEUE|TAKE TAKE 1 q LEASE 1000", "SET result 1 EX 60"},
		"stream groups": {"XGROUP|CREATE CREATE s h 0", "XREADGROUP GROUP g c STREAMS s >", "XACK s g 1-1; XADD next * k v", "XACK s g 2-1; RPUSH q new"},
		"an operator":   {"RENAME q paused", "lua RENAME paused q; HSET meta paused 0", "DEL q"},
	} {
		t.Run(name, func(t *testing.T) {
			eachShortage(t, func(t *testing.T, c *shortCluster) {
				c.begin(c)
				c.accepts(startup...)
				c.accepts(requests...)
			})
		})
	}
}

// Jobs that a worker enqueues leave no debt, so they do not make the next retry wait.
func TestWorkersFanOut(t *testing.T) {
	eachShortage(t, func(t *testing.T, c *shortCluster) {
		c.begin(c)
		if c.accepts("BRPOP q 0", "worker LPUSH q 1 2 3", "worker SADD queues q; LPUSH q 4 5"); c.indebted() {
			t.Error("a push has to wait")
		}
	})
}

func TestWorkersReturnNoMoreThanWasTaken(t *testing.T) {
	eachShortageAt(t, 4, func(t *testing.T, c *shortCluster) {
		c.begin(c)
		c.accepts("RPOP q 2")
		c.refuses("worker LPUSH q 1 2 3")
		c.accepts("worker LPUSH q 1", "worker XADD s * k v")
		c.refuses("worker LPUSH q 1", "worker SADD queues q; LPUSH q 1")
	})
}

func TestPushesBorrow(t *testing.T) {
	eachShortage(t, func(t *testing.T, c *shortCluster) {
		c.accepts("RPUSH large " + strings.Repeat("j", 1000))
		c.begin(c)
		if c.accepts("BRPOP q 0"); c.indebted() {
			t.Error("a push waits although a worker has freed space")
		}
		c.accepts("borrow LPUSH q 1", "borrow SADD queues q; LPUSH q 2", "borrow lua LPUSH q 3")
		c.refuses("LPUSH q new", "SET plain v")
		if !c.indebted() {
			t.Error("a push does not wait although that space is used up")
		}
		c.accepts("worker LPUSH q f") // the others have not used up what the worker may put back
		if c.accepts("RPOP large"); c.indebted() {
			t.Error("a push waits although the debt is repaid")
		}
	})
}

// A job may run for hours before it is retried, and no other need be taken meanwhile.
func TestLongJobsAreRetried(t *testing.T) {
	eachShortage(t, func(t *testing.T, c *shortCluster) {
		c.accepts("BRPOP q 0")
		c.now += 100 * limits.RecentTake
		c.begin(c)
		c.refuses("LPUSH q retry", "ZADD retries 1 job")
		c.accepts("borrow LPUSH q retry", "borrow ZADD retries 1 job")
	})
}

// Jobs that were popped just before a shortage exist only in their workers.
func TestShortageBeginsUnderWorkers(t *testing.T) {
	for pause, admitted := range map[int64]bool{limits.RecentTake: true, limits.RecentTake + 1: false} {
		eachShortageAt(t, 4, func(t *testing.T, c *shortCluster) {
			c.accepts("BRPOP q 0")
			c.now += pause
			c.begin(c)
			check := c.refuses
			if admitted {
				check = c.accepts
			}
			check("ZADD running 1 f; HSET held f body", "worker LPUSH q f")
		})
	}
}

func TestLargeSortedSetIsABacklog(t *testing.T) {
	eachShortage(t, func(t *testing.T, c *shortCluster) {
		var members strings.Builder
		for i := range limits.MaxRegistry - 1 {
			fmt.Fprintf(&members, " 1 %d", i)
		}
		c.accepts("ZADD retries" + members.String())
		c.begin(c)
		c.accepts("BRPOP q 0", "ZADD retries 1 last")
		c.refuses("ZADD retries 1 new")
		c.accepts("ZADD retries 2 last", "worker ZADD retries 1 f")
	})
}

// Each kind of request stops at its own line, and leaves the rest of the headroom to the next.
func TestShortageBoundsGrowth(t *testing.T) {
	eachShortage(t, func(t *testing.T, c *shortCluster) {
		c.begin(c)
		c.accepts("PUBLISH c m") // the next entry begins the shortage
		var r limits.Resource
		var base int64
		for i, n := range fsmtest.StoreOf(c.steady).Shortage.Base {
			if n != 0 {
				r, base = limits.Resource(i), n
			}
		}
		headroom, keys := r.Headroom(fsmtest.StoreOf(c.steady).Gauges(), base), 0
		step := max(headroom/25, 550)
		padding, grow := "k", "SETRANGE %[1]s "+strconv.FormatInt(step, 10)+" v"
		if r == limits.PinnedMemory {
			padding, grow = strings.Repeat("k", 400), "SET %[1]s v" // only keys stay in memory
		}
		fill := func(format string, line int64) {
			t.Helper()
			for ; fsmtest.StoreOf(c.steady).Gauges().Used(r)-base <= headroom; keys++ {
				if c.send(fmt.Sprintf(format+grow, strconv.Itoa(keys)+padding)).IsError() {
					break
				}
			}
			if grown := fsmtest.StoreOf(c.steady).Gauges().Used(r) - base; grown < line-2*step || grown > min(line+2*step, headroom) {
				t.Fatalf("%s: the data grew by %d bytes, want about %d", format, grown, line)
			}
		}
		c.send("RPOP q")
		fill("INCR results; ", headroom/2)
		if r == limits.PinnedMemory { // it began above the limit
			headroom -= int64(fsmtest.StoreOf(c.steady).PinnedLimit()) / 32
		}
		fill("ZADD running 1 %.9[1]s; ", headroom/8*5)
		fill("worker LPUSH q 1 2 3; ", headroom/8*5)
		fill("borrow INCR results; ", headroom/8*7)
		fill("RPOP q; LPUSH q again; ", headroom/8*7)
		fill("worker ZADD running 1 %.9[1]s; ", headroom)
		if v := c.send("HSET job:a data 2"); v.IsError() {
			t.Errorf("a write that adds nothing: %s", v.Str)
		}
		if v := c.send("RPOP q; UNLINK old"); v.IsError() {
			t.Errorf("a pop: %s", v.Str)
		}
		c.send("FLUSHALL") // so that the replicas are quick to compare
	})
}

// Workers may need space before they have taken a job, but a client that only writes gets no more.
func TestStartupAllowance(t *testing.T) {
	eachShortage(t, func(t *testing.T, c *shortCluster) {
		c.begin(c)
		padding := strings.Repeat("k", 1000)
		for n := 0; !c.send(fmt.Sprintf("HSET %d%s f v", n, padding)).IsError(); n++ {
			if n > 1<<20/len(padding) {
				t.Fatalf("%d keys were accepted", n)
			}
		}
		c.refuses("SADD k v")
		c.accepts("LMOVE q active LEFT RIGHT", "SADD k v")
	})
}

// A refusal rolls the entry back, which must not disturb the requests around it, or forget a script.
func TestRefusalInAPipeline(t *testing.T) {
	eachShortage(t, func(t *testing.T, c *shortCluster) {
		const push = "redis.call('PUBLISH', 'c', 'm') return redis.call('LPUSH', 'q', 'new')"
		c.begin(c)
		c.send("LPOP q")
		g := &fsm.Group{}
		for _, words := range [][]string{{"LPOP", "q"}, {"EVAL", push, "0"}, {"LPOP", "q"}, {"EVAL", push, "0"}, {"LPOP", "q"}} {
			g.Add(fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
		}
		var got []string
		for _, v := range c.apply(c.now, 0, g, "pipeline") {
			got = append(got, v.Str)
		}
		if want := []string{"b", c.refusal, "c", c.refusal, "d"}; fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("got %q, want %q", got, want)
		}
		if len(fsmtest.StoreOf(c.steady).Scripts.BySHA) != 1 || c.steady.Overruns() != 0 || fsmtest.StoreOf(c.steady).Shortage.Returns != 4 {
			t.Errorf("%d scripts, %d overruns, %+v", len(fsmtest.StoreOf(c.steady).Scripts.BySHA), c.steady.Overruns(), fsmtest.StoreOf(c.steady).Shortage)
		}
	})
}

func TestMaxMemoryAdmitsNoWorker(t *testing.T) {
	eachShortageAt(t, fsm.NewestLevel, func(t *testing.T, c *shortCluster) {
		c.begin(c)
		c.accepts("SETTINGS|SET maxmemory 1", "RPOP q")
		c.refusal = oom
		c.refuses("LMOVE q active LEFT RIGHT", "SET lock 1 PX 1000", "worker LPUSH q f")
	})
}

func TestNoShortageBelowLevelBacklog(t *testing.T) {
	c := &shortCluster{replicas: newReplicas(t, fsm.LevelAnswers), now: 1000}
	c.accepts("SETTINGS|SET "+fsm.DiskFull+" yes", "LPUSH q a b", "BRPOP q 0")
	if fsmtest.StoreOf(c.steady).Shortage != (limits.Shortage{}) {
		t.Errorf("%+v", fsmtest.StoreOf(c.steady).Shortage)
	}
}

// Generated commands of all kinds get the same replies on all replicas during a shortage.
func TestRandomShortage(t *testing.T) {
	randomShortage(t, 5)
	randomShortage(t, fsm.NewestLevel)
}

func randomShortage(t *testing.T, level uint64) {
	eachShortageAt(t, level, func(t *testing.T, c *shortCluster) {
		g, refused := fsmtest.NewGenerator(t), 0
		for i := range random.Size(1000, 20_000) {
			if i%100 == 0 {
				c.restart()
				c.end(c)
			} else if i%100 == 30 {
				c.accepts("SETTINGS|SET maxmemory " + fsm.Unset + " maxmemory-flag " + fsm.Unset) // a random command may have set them
				c.begin(c)
			}
			group := &fsm.Group{Worker: g.IntN(4) == 0, Reserve: g.IntN(4) == 0, Holds: g.IntN(2) == 0, Atomic: g.IntN(2) == 0}
			for range 1 + g.IntN(3) {
				row := g.Row(spec.Write | spec.Logged)
				args, typed := g.Args(row)
				group.Add(row, args, typed)
			}
			c.now += int64(g.IntN(10))
			for _, v := range c.apply(c.now, 0, group, group.Bytes()) {
				if strings.HasSuffix(v.Str, c.refusal) {
					refused++
				}
			}
		}
		if refused == 0 {
			t.Error("nothing was refused")
		}
	})
}
