package server

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/pipenet"
)

// A fullNode has a backlog on a full disk, and clients on several hosts.
type fullNode struct {
	*fixture
	network *pipenet.Network
}

var unprotected = fsm.Configured{"protected-mode": "no"}

// jobDelay is how long a job waits that could be a producer's or a worker's.
const jobDelay = 500 * time.Millisecond

func onFullNode(t *testing.T, test func(t *testing.T, n fullNode)) {
	onNode(t, func(t *testing.T, n fullNode) {
		n.fillDisk()
		test(t, n)
	})
}

// onNode runs a test on a node with 20 jobs in q, which is not full yet.
func onNode(t *testing.T, test func(t *testing.T, n fullNode)) {
	synctest.Test(t, func(t *testing.T) {
		network := pipenet.New()
		n := fullNode{startOn(t, network.Host("node"), Options{Settings: unprotected}), network}
		for range 20 {
			n.write("RPUSH", "q", "job")
		}
		test(t, n)
	})
}

// atEachLimit runs a test with a full disk, with q at its limit, and with its database beyond its quota.
func atEachLimit(t *testing.T, test func(t *testing.T, n fullNode)) {
	t.Run("disk", func(t *testing.T) { onFullNode(t, test) })
	for name, limit := range map[string]string{"queue": "queue-limits q=5", "database": "db-maxmemory 0=100"} {
		t.Run(name, func(t *testing.T) {
			onNode(t, func(t *testing.T, n fullNode) {
				n.from("operator").ask("CONFIG SET "+limit, "+OK\r\n")
				test(t, n)
			})
		})
	}
}

func (n fullNode) from(host string) *wire {
	conn, err := n.network.Host(host).Dial(n.t.Context(), n.redis)
	if err != nil {
		n.t.Fatal(err)
	}
	w := wireOf(n.t, conn)
	w.SetDeadline(time.Now().Add(24 * time.Hour))
	return w
}

// timed sends lines, and returns the last of so many replies.
func timed(w *wire, lines string, replies int) (v resp.Value, took time.Duration) {
	began := time.Now()
	v = w.value(lines)
	for range replies - 1 {
		v = w.next()
	}
	return v, time.Since(began)
}

func isRefusal(v resp.Value) bool {
	_, refused := fsm.RefusalOf(v)
	return refused && !strings.Contains(v.Str, "would add")
}

func refusedAtOnce(t *testing.T, who string, w *wire) {
	t.Helper()
	if v, took := timed(w, "LPUSH q new", 1); !isRefusal(v) || took > jobDelay/10 {
		t.Errorf("%s: %v after %v", who, v, took)
	}
}

// jobPushes are ways to add a job, with the number of their replies. No payload means anything.
var jobPushes = map[string]int{
	"LPUSH q job": 1, `RPUSH q '{"jid":"1"}'`: 1, "LPUSH q job\r\nSREM idle q\r\nLLEN q": 3, "MULTI\r\nSADD queues q\r\nLPUSH q job\r\nEXEC": 4,
	`EVAL "return redis.call('LPUSH', 'q', 'job')" 0`: 1,
}

func TestRoles(t *testing.T) {
	atEachLimit(t, func(t *testing.T, n fullNode) {
		worker, either, producer := n.from("a"), n.from("a"), n.from("b")
		refusedAtOnce(t, "before a job is taken", either)
		worker.value("BRPOP q 1")
		for lines, replies := range jobPushes {
			for w, want := range map[*wire]struct {
				added int64
				wait  time.Duration
			}{worker: {1, 0}, either: {1, jobDelay}, producer: {0, 10 * time.Millisecond}} {
				before := worker.value("LLEN q").Int
				v, took := timed(w, lines, replies)
				if added := worker.value("LLEN q").Int - before; added != want.added || took != want.wait {
					t.Errorf("%q: %d added after %v, want %+v; the reply is %v", lines, added, took, want, v)
				}
			}
		}
		if hosts := n.Admission().SharedHosts(); !slices.Equal(hosts, []string{"a"}) {
			t.Errorf("the shared hosts are %q", hosts)
		}
		worker.Close()
		time.Sleep(fsm.WorkerMemory*time.Millisecond + time.Minute)
		refusedAtOnce(t, "an hour after the worker has left", either)
	})
}

// Behind a proxy all clients have one address.
func TestWorkerUsers(t *testing.T) {
	atEachLimit(t, func(t *testing.T, n fullNode) {
		worker, retries, app := n.from("a"), n.from("a"), n.from("a")
		app.ask("ACL SETUSER w on nopass ~* +@all", "+OK\r\n")
		if v := app.value("CONFIG SET worker-users typo"); !strings.Contains(v.Str, `no user "typo"`) {
			t.Errorf("a user who does not exist: %v", v)
		}
		app.ask("CONFIG SET worker-users w", "+OK\r\n")
		worker.ask("AUTH w x", "+OK\r\n")
		retries.ask("AUTH w x", "+OK\r\n")
		if v, took := timed(retries, "LPUSH q job", 1); v.IsError() || took > 0 {
			t.Errorf("a worker that has taken nothing: %v after %v", v, took)
		}
		worker.value("BRPOP q 1")
		refusedAtOnce(t, "another user beside a worker", app)
		app.value("RPOP q")
		if v := app.value("LPUSH q job"); v.IsError() {
			t.Errorf("a job that another user puts back: %v", v)
		}
		refusedAtOnce(t, "one more", app)
		if v := app.value("RPUSHX q job"); !isRefusal(v) {
			t.Errorf("RPUSHX: %v", v)
		}
		if hosts := n.Admission().UnlistedHosts(); !slices.Equal(hosts, []string{"a"}) {
			t.Errorf("the unlisted hosts are %q", hosts)
		}
		app.ask("CONFIG SET worker-users default", "+OK\r\n")
		refusedAtOnce(t, "a user who is no longer listed", retries)
	})
}

// A scheduler or a dashboard holds the only copy of a job between two commands.
func TestJobsMovedInTwoSteps(t *testing.T) {
	for _, users := range []string{"''", "other"} {
		onNode(t, func(t *testing.T, n fullNode) {
			w := n.from("a")
			w.ask("ACL SETUSER other", "+OK\r\n")
			w.ask("CONFIG SET queue-limits q=5 worker-users "+users, "+OK\r\n")
			var lines []string
			for i := range 200 {
				n.write("ZADD", "due", "1", fmt.Sprint(i))
				lines = append(lines, fmt.Sprint("ZREM due ", i), fmt.Sprint("RPUSH q ", i))
			}
			if v, took := timed(w, strings.Join(lines, "\r\n"), len(lines)); v.Int != 220 || took > 0 {
				t.Errorf("with the users %s: %v after %v", users, v, took)
			}
		})
	}
}

func TestFloodBecomesATrickle(t *testing.T) {
	const batch, seconds = 30, 60
	for name, flood := range map[string]struct {
		lines     string
		replies   int
		reconnect bool
	}{
		"single":      {"LPUSH q job", 1, false},
		"reconnected": {"LPUSH q job", 1, true},
		"pipeline":    {strings.Repeat("LPUSH q job\r\n", batch-1) + "LPUSH q job", batch, true},
		"command":     {"LPUSH q" + strings.Repeat(" job", batch), 1, true},
		"transaction": {"MULTI\r\n" + strings.Repeat("LPUSH q job\r\n", batch) + "EXEC", batch + 2, true},
		"script":      {fmt.Sprintf(`EVAL "for i = 1, %d do redis.call('LPUSH', 'q', i) end" 0`, batch), 1, true},
	} {
		t.Run(name, func(t *testing.T) {
			atEachLimit(t, func(t *testing.T, n fullNode) {
				worker, w := n.from("a"), n.from("a")
				worker.value("BRPOP q 1")
				for end := time.Now().Add(seconds * time.Second); time.Now().Before(end); {
					if v, _ := timed(w, flood.lines, flood.replies); v.IsError() {
						t.Fatal(v)
					}
					if v, took := timed(n.from("a"), "LPUSH retries job", 1); v.IsError() || took > jobDelay {
						t.Fatalf("a retry beside the flood: %v after %v", v, took)
					}
					if flood.reconnect {
						w.Close()
						w = n.from("a")
					}
				}
				if jobs := worker.value("LLEN q").Int - 19; jobs > 2*seconds+2*batch {
					t.Errorf("%d jobs in %d s", jobs, seconds)
				}
			})
		})
	}
}

// batchBehindAnother returns a batch of 20 jobs, and has a larger one from its address go ahead.
func (n fullNode) batchBehindAnother() string {
	n.from("a").value("BRPOP q 1")
	n.from("a").value("LPUSH q" + strings.Repeat(" first", 1000))
	return "LPUSH q" + strings.Repeat(" job", 20)
}

func TestBatchWaitsNoLongerThanTheLimit(t *testing.T) {
	onNode(t, func(t *testing.T, n fullNode) {
		operator := n.from("operator")
		operator.ask("CONFIG SET queue-limits q=5", "+OK\r\n")
		batch := n.batchBehindAnother()
		time.AfterFunc(time.Second, func() { operator.ask("CONFIG SET queue-limits ''", "+OK\r\n") })
		if v, took := timed(n.from("a"), batch, 1); v.IsError() || took > 2*time.Second {
			t.Errorf("%v after %v", v, took)
		}
	})
}

func TestHeldPushKeepsItsPlace(t *testing.T) {
	atEachLimit(t, func(t *testing.T, n fullNode) {
		n.from("a").value("BRPOP q 1")
		w := n.from("a")
		if v, _ := timed(w, `DEL none`+"\r\n"+`EVAL "return redis.call('LPUSH', 'q', 'job')" 0`, 2); v.Int != 20 {
			t.Errorf("a push after another command: %v", v)
		}
		if v := w.value("DEL none\r\nLPUSH q first\r\nDEL q"); v.Int != 0 || w.next().Int != 21 || w.next().Int != 1 {
			t.Error("a deletion has overtaken a push")
		}
	})
}

// A producer's long pipeline gets its errors soon, and costs few entries.
func TestRefusedPipeline(t *testing.T) {
	atEachLimit(t, func(t *testing.T, n fullNode) {
		const jobs = 3000
		w, began, before := n.from("a"), time.Now(), n.logged()
		go io.WriteString(w, strings.Repeat("LPUSH q job\r\n", jobs))
		for i := range jobs {
			if v := w.next(); !isRefusal(v) {
				t.Fatalf("job %d: %v", i, v)
			}
		}
		if took, entries := time.Since(began), n.logged()-before; took > 5*time.Second || entries > 10 {
			t.Errorf("%v and %d entries", took, entries)
		}
	})
}

// Workers write before their first pop, and exit if that fails.
func TestWorkersStartBesideOtherClients(t *testing.T) {
	onFullNode(t, func(t *testing.T, n fullNode) {
		for i, stored := 0, true; stored; i++ {
			app := n.from("b")
			stored = !app.value(fmt.Sprint("HSET sessions ", i, " ", strings.Repeat("x", 15_000))).IsError()
			if v := app.value(fmt.Sprint("HSET more ", i, " ", strings.Repeat("x", 2000))); !isRefusal(v) && stored {
				t.Fatalf("beyond a connection's grant: %v", v)
			}
			app.Close()
		}
		if used := n.opts.Hold().Reserve.Used; used > 0.1 {
			t.Errorf("a producer that reconnects has used %v of the reserve", used)
		}
		worker := n.from("a")
		for lines, replies := range map[string]int{
			"SET mutex token NX PX 1000": 1, `EVAL "redis.call('ZADD', 'heartbeats', 1, 'me')" 0`: 1, "MULTI\r\nHSET worker:1 birth now\r\nSADD workers 1\r\nEXEC": 4,
		} {
			if v, _ := timed(worker, lines, replies); v.IsError() {
				t.Errorf("%q: %v", lines, v)
			}
		}
		if nullOf(worker.value("BRPOP q 1")) {
			t.Error("the worker gets no job")
		}
	})
}

// Results that nobody deletes stop the workers before one has to wait for space, whichever connection stores them.
func TestWorkersStopBeforeTheReserveEnds(t *testing.T) {
	onNode(t, func(t *testing.T, n fullNode) {
		n.write("RPUSH", append([]string{"q"}, slices.Repeat([]string{"job"}, 2000)...)...)
		n.fillDisk()
		worker, results, result := n.from("a"), n.from("a"), strings.Repeat("r", 60_000)
		for done := 0; !nullOf(worker.value("BRPOP q 5")); done++ {
			if v, took := timed(results, fmt.Sprint("SET result:", done, " ", result), 1); v.IsError() || took > jobDelay {
				t.Fatalf("result %d: %v after %v", done, v, took)
			}
		}
		if used := n.opts.Hold().Reserve.Used; used < 0.75 || used > 0.76 || !strings.Contains(worker.value("INFO clients").Str, "jobs_held:1") {
			t.Errorf("the workers have stopped with %v of the reserve used", used)
		}
		n.write("DEL", "result:0", "result:1")
		if nullOf(worker.value("BRPOP q 5")) {
			t.Error("the workers do not go on")
		}
	})
}

// Otherwise nobody could drain what they have added.
func TestSharedProducersDoNotStopWorkers(t *testing.T) {
	onFullNode(t, func(t *testing.T, n fullNode) {
		worker, app, job := n.from("a"), n.from("a"), strings.Repeat("j", 60_000)
		worker.value("BRPOP q 1")
		go func() {
			for {
				app.Conn.Send([]string{"LPUSH", "large", job})
				if v, err := app.Conn.Receive(); err != nil || v.IsError() {
					return
				}
			}
		}()
		time.Sleep(20 * time.Minute)
		before := worker.value("LLEN large").Int
		if n.Admission().HoldsJobs() || before < 100 {
			t.Errorf("with %d jobs, the reserve is %+v", before, n.opts.Hold().Reserve)
		}
		worker.value("RPOP large")
		time.Sleep(time.Second)
		if after := worker.value("LLEN large").Int; after != before {
			t.Errorf("%d jobs after one was taken, want %d", after, before)
		}
		app.Close()
	})
}

// At the end of the reserve or of the disks' allowance, a worker waits until an operator makes space.
func TestWorkerWaitsForSpace(t *testing.T) {
	for name, c := range map[string]struct{ fill, free []string }{
		"reserve":   {[]string{"SETRANGE", "results", "67060000", "x"}, []string{"DEL", "results"}},
		"allowance": {[]string{"SETTINGS|DISK", "0", "1"}, []string{"SETTINGS|DISK", "100000000", "1"}},
	} {
		onFullNode(t, func(t *testing.T, n fullNode) {
			worker, second, result := n.from("a"), n.from("a"), strings.Repeat("r", 60_000)
			worker.value("BRPOP q 1")
			if name == "reserve" {
				worker.value(strings.Join(c.fill, " "))
			} else {
				n.write(c.fill[0], c.fill[1:]...)
			}
			time.AfterFunc(5*time.Minute, func() { n.write(c.free[0], c.free[1:]...) })
			began, before := time.Now(), n.logged()
			worker.send("HSET job result " + result + "\r\n")
			timed(second, "MULTI\r\nLPUSH q "+result, 2)
			second.send("EXEC\r\n")
			for _, w := range []*wire{worker, second} {
				w.SetDeadline(time.Now().Add(time.Hour))
				if v, err := w.Conn.Receive(); err != nil || v.IsError() || time.Since(began) < 5*time.Minute || time.Since(began) > 6*time.Minute {
					t.Errorf("%s: %v after %v", name, v, time.Since(began))
				}
			}
			if entries := n.logged() - before; entries > 60 {
				t.Errorf("%s: %d entries", name, entries)
			}
		})
	}
}

// A worker that waited for more jobs could not finish those that it has.
func TestTakesAreNotHeld(t *testing.T) {
	onNode(t, func(t *testing.T, n fullNode) {
		n.write("EVAL", "for i = 1, 5000 do redis.call('XADD', 's', '1-' .. i, 'f', 'v') end", "0")
		n.write("XGROUP|CREATE", "CREATE", "s", "g", "0")
		n.write("SET", strings.Repeat("k", 1<<20), "v")
		n.write("SETTINGS|SET", fsm.NodeMemory, "2097152")
		worker, v := n.from("a"), resp.OK
		for !v.IsError() && !nullOf(v) {
			v = worker.value("XREADGROUP GROUP g c COUNT 10 STREAMS s >")
		}
		if !isRefusal(v) {
			t.Fatalf("the last reply is %v", v)
		}
		worker.ask("XACK s g 1-1", ":1\r\n")
	})
}

// During a rolling upgrade, the state still has the rules of level 5.
func TestRolesAtLevel5(t *testing.T) {
	for _, limit := range []string{"disk", "queue"} {
		onNode(t, func(t *testing.T, n fullNode) {
			n.node.set(func() { n.node.state = fsm.NewStateAt(5) })
			n.write("RPUSH", "q", "a", "b", "c", "d", "e")
			if limit == "disk" {
				n.fillDisk()
			} else {
				n.from("b").ask("CONFIG SET queue-limits q=1", "+OK\r\n")
			}
			worker := n.from("a")
			worker.value("BRPOP q 1")
			for lines, replies := range jobPushes {
				for w, want := range map[*wire]int64{worker: 1, n.from("a"): 1, n.from("b"): 0} {
					before := worker.value("LLEN q").Int
					v, _ := timed(w, lines, replies)
					if added := worker.value("LLEN q").Int - before; added != want {
						t.Errorf("%s: %q has added %d, want %d: %v", limit, lines, added, want, v)
					}
				}
			}
		})
	}
}

// However a library takes its jobs, its other connections can put one back.
func TestEveryTakeMakesAWorkersHost(t *testing.T) {
	for _, take := range []string{
		"RPOP q", "BRPOP q 1", "ZREM z job", "LREM q 1 job", "LMPOP 1 q LEFT", "RPOPLPUSH q active", "LMOVE q active LEFT LEFT", "ZPOPMIN z", "QUEUE TAKE 1 q LEASE 30000",
		"XREADGROUP GROUP g c STREAMS s >", "XREADGROUP GROUP g c BLOCK 1 STREAMS s >", "MULTI\r\nLPOP q\r\nEXEC",
		`EVAL "redis.call('SADD', 'held', redis.call('LPOP', 'q'))" 0`,
	} {
		onNode(t, func(t *testing.T, n fullNode) {
			n.write("ZADD", "z", "1", "job")
			n.write("XADD", "s", "*", "k", "v")
			n.write("XGROUP|CREATE", "CREATE", "s", "g", "0")
			n.fillDisk()
			worker, retries := n.from("a"), n.from("a")
			worker.value("BRPOP none 1")
			worker.value("BRPOPLPUSH q q 1")
			worker.value(`EVAL "return redis.call('ZREMRANGEBYSCORE', 'requests', 0, 1)" 0`)
			refusedAtOnce(t, "before anything is taken", retries)
			timed(worker, take, strings.Count(take, "\n")+1)
			if v := retries.value("LPUSH q job"); v.IsError() {
				t.Errorf("after %q: %v", take, v)
			}
		})
	}
}

// An error would make the library drop the job. It repeats a write that got no reply, on another node.
func TestHeldWriteGetsNoErrorAtShutdown(t *testing.T) {
	onFullNode(t, func(t *testing.T, n fullNode) {
		w := n.from("a")
		w.value("BRPOP q 1")
		n.write("SETTINGS|DISK", "0", "1")
		w.SetDeadline(time.Time{})
		w.send("LPUSH q retry\r\n")
		time.Sleep(time.Minute)
		go n.Shutdown(t.Context())
		if v, err := w.Conn.Receive(); err == nil {
			t.Errorf("the reply is %v", v)
		}
	})
}

// A job's retry may reach a node that has never seen its worker: another member, or one that has restarted.
func TestWorkerOnAnotherNode(t *testing.T) {
	onFullNode(t, func(t *testing.T, n fullNode) {
		refusedAtOnce(t, "before the worker starts", n.from("a"))
		worker := n.from("a")
		worker.value("BRPOP q 1")
		time.Sleep(70 * time.Minute) // a long job
		other := fullNode{startOn(t, n.network.Host("other"), Options{Settings: unprotected}), n.network}
		other.write("RPUSH", "q", "job", "job")
		other.fillDisk()
		var hosts string
		n.node.set(func() { hosts, _ = n.node.state.Settings().Get("worker-hosts") })
		other.write("SETTINGS|SET", "worker-hosts", hosts)
		if v, took := timed(other.from("a"), "LPUSH q job", 1); v.IsError() || took != jobDelay {
			t.Errorf("on the worker's host: %v after %v", v, took)
		}
		refusedAtOnce(t, "on another host", other.from("b"))
	})
}

// A job that was accepted when the node was empty may be too large for it later. Its worker must not be refused then.
func TestWorkerWaitsToStoreLargeJob(t *testing.T) {
	job := strings.Repeat("x", 4<<20)
	for request, replies := range map[string]int{
		encoded("LPUSH", "q", job): 1,
		"MULTI\r\nZADD index 1 id\r\n" + encoded("HSET", "unacked", "id", job) + "PING\r\nEXEC\r\n": 5,
	} {
		synctest.Test(t, func(t *testing.T) {
			var most atomic.Int64
			most.Store(2 << 20)
			network := pipenet.New()
			n := fullNode{startOn(t, network.Host("node"), Options{Settings: unprotected, LargestWrite: func() (int, int) {
				now := most.Load()
				most.Store(2 << 20) // producers take the space again at once
				return int(now), 8 << 20
			}}), network}
			n.write("RPUSH", "q", "job")
			n.from("a").value("BRPOP q 1")
			for host, size := range map[string]int{"b": 4 << 20, "a": 9 << 20} {
				if v := n.from(host).value(strings.TrimSuffix(encoded("LPUSH", "q", strings.Repeat("x", size)), "\r\n")); !spec.ErrorID("large-memory").Matches(v) {
					t.Errorf("%d bytes from %s: %v", size, host, v)
				}
			}

			n.node.tooLarge.Store(true)
			began := time.Now()
			time.AfterFunc(time.Hour, func() { most.Store(8 << 20) })
			time.AfterFunc(2*time.Hour, func() { n.node.tooLarge.Store(false) })
			if n.from("a").exchange(request, replies); time.Since(began) < 2*time.Hour {
				t.Errorf("%.20q ended after %v", request, time.Since(began))
			}
		})
	}
}
