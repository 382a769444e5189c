package server

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/transport"
)

// A fullNode has a backlog on a full disk, and clients on several hosts.
type fullNode struct {
	*fixture
	network *transport.Memory
}

func onFullNode(t *testing.T, test func(t *testing.T, n fullNode)) { onNode(t, 20, test) }

func onNode(t *testing.T, jobs int, test func(t *testing.T, n fullNode)) {
	synctest.Test(t, func(t *testing.T) {
		network := transport.NewMemory()
		n := fullNode{startOn(t, network.Host("node"), Options{Unprotected: true}), network}
		for range jobs {
			n.write("RPUSH", "q", "job")
		}
		n.fillDisk()
		test(t, n)
	})
}

func (n fullNode) from(host string) *wire {
	conn, err := n.network.Host(host).Dial(n.t.Context(), n.redis)
	if err != nil {
		n.t.Fatal(err)
	}
	return wireOf(n.t, conn)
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

func refusedAtOnce(t *testing.T, who string, w *wire) {
	t.Helper()
	if v, took := timed(w, "LPUSH q new", 1); v.Str != errFull.Str || took > 0 {
		t.Errorf("%s: %v after %v", who, v, took)
	}
}

// The only worker cannot pop while its retry waits, and producers on its host take all the space that it has freed.
func TestRetryCompetesWithProducers(t *testing.T) {
	onFullNode(t, func(t *testing.T, n fullNode) {
		worker, retries := n.from("a"), n.from("a")
		refusedAtOnce(t, "without a worker", n.from("a"))
		worker.value("BRPOP q 1")
		refusedAtOnce(t, "on another host", n.from("b"))

		var producers sync.WaitGroup
		end := time.Now().Add(time.Minute)
		for range 5 {
			w := n.from("a")
			producers.Go(func() {
				for time.Now().Before(end) {
					w.value("LPUSH other new")
					time.Sleep(time.Millisecond)
				}
			})
		}
		for range 5 {
			for lines, replies := range map[string]int{
				"LPUSH q job": 1, "SADD queues q\r\nLPUSH q job": 2, "MULTI\r\nLPUSH q job\r\nEXEC": 3, `EVAL "return redis.call('LPUSH', 'q', 'job')" 0`: 1,
			} {
				time.Sleep(100 * time.Millisecond)
				if v, took := timed(retries, lines, replies); v.IsError() || took > 2*time.Second {
					t.Errorf("%q: %v after %v", lines, v, took)
				}
				worker.value("BRPOP q 1")
			}
		}
		producers.Wait()
		worker.ask("LLEN q", ":19\r\n")
		if jobs, entries := int(worker.value("LLEN other").Int), n.logged(); jobs > 5*61+20 || entries > 2*jobs+200 {
			t.Errorf("the producers have added %d jobs in a minute, and the log has %d entries", jobs, entries)
		}

		worker.Close()
		time.Sleep(fsm.WorkerMemory*time.Millisecond + time.Minute)
		retries.SetDeadline(time.Time{})
		refusedAtOnce(t, "after the worker has left", retries)
	})
}

// However a library takes its jobs, its other connections can put one back.
func TestEveryTakeMakesAWorkersHost(t *testing.T) {
	for _, take := range []string{
		"RPOP q", "LMPOP 1 q LEFT", "RPOPLPUSH q active", "LMOVE q active LEFT LEFT", "ZPOPMIN z", "QUEUE TAKE 1 q LEASE 30000",
		"XREADGROUP GROUP g c STREAMS s >", "XREADGROUP GROUP g c BLOCK 1 STREAMS s >", "MULTI\r\nLPOP q\r\nEXEC",
		`EVAL "redis.call('SADD', 'held', redis.call('LPOP', 'q'))" 0`,
	} {
		onFullNode(t, func(t *testing.T, n fullNode) {
			worker, retries := n.from("a"), n.from("a")
			worker.value(`EVAL "return redis.call('ZREMRANGEBYSCORE', 'requests', 0, 1)" 0`)
			refusedAtOnce(t, "beside a rate limiter", retries)
			timed(worker, take, strings.Count(take, "\n")+1)
			if v := retries.value("LPUSH q job"); v.IsError() {
				t.Errorf("after %q: %v", take, v)
			}
		})
	}
}

// huey's scheduler removes all due tasks at once, and then holds their only copies, however large they are.
func TestSchedulerIsAWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := transport.NewMemory()
		n := fullNode{startOn(t, network.Host("node"), Options{Unprotected: true}), network}
		task := strings.Repeat("x", 1<<20)
		for i := range 70 {
			n.write("ZADD", "due", "1", fmt.Sprint(i, task))
		}
		n.fillDisk()
		scheduler := n.from("a")
		scheduler.SetDeadline(time.Time{})
		due := scheduler.value(`EVAL "local due = redis.call('ZRANGEBYSCORE', 'due', 0, 1) redis.call('ZREMRANGEBYSCORE', 'due', 0, 1) return due" 0`)
		if v, took := timed(scheduler, "LPUSH q task", 1); len(due.Elems) != 70 || v.IsError() || took > 0 {
			t.Errorf("with %d tasks: %v after %v", len(due.Elems), v, took)
		}
	})
}

// Many libraries keep a job's data apart from the queue, and delete them when the job is done.
func TestFinishedJobsRepayLoans(t *testing.T) {
	onFullNode(t, func(t *testing.T, n fullNode) {
		worker, jobs, data := n.from("a"), n.from("a"), strings.Repeat("x", 1<<20)
		jobs.SetDeadline(time.Time{})
		worker.SetDeadline(time.Time{})
		worker.value("BRPOP q 1")
		for i := range 40 {
			jobs.Conn.Send([]string{"EVAL", "redis.call('HSET', 'data', 'id', ARGV[1]) return redis.call('LPUSH', 'q', 'id')", "0", data})
			if v, _ := jobs.Conn.Receive(); v.IsError() {
				t.Fatalf("the successor of job %d: %v", i, v)
			}
			worker.value("BRPOP q 1")
			worker.ask("HDEL data id", ":1\r\n")
		}
	})
}

// floodFrom has producers on a host push until all are refused, large jobs first.
func (n fullNode) floodFrom(host string) {
	var producers sync.WaitGroup
	for _, size := range []int{1_000_000, 50_000, 2000, 100} {
		for range 10 {
			w, job := n.from(host), strings.Repeat("j", size)
			w.SetDeadline(time.Time{})
			producers.Go(func() {
				for v := resp.OK; !v.IsError(); v, _ = w.Conn.Receive() {
					w.Conn.Send([]string{"LPUSH", "other", job})
				}
			})
		}
	}
	producers.Wait()
}

// Producers on the workers' host have borrowed all they can. Each library still puts its jobs back.
func TestRetriesOutlastProducers(t *testing.T) {
	onFullNode(t, func(t *testing.T, n fullNode) {
		worker := n.from("a")
		for range 10 {
			worker.value("BRPOP q 1")
		}
		worker.ask("SET saq:job:1 queued", "+OK\r\n")
		n.floodFrom("a")
		large := strings.Repeat("x", 100_000)
		celery := `{"body": "` + large + `", "headers": {"parent_id": %s}, "properties": {"delivery_tag": "1"}}`
		const dramatiq = "redis.call('LPUSH', 'q', ARGV[1])"
		sidekiq := `{"args":["` + large + `"],"jid":"1"}`
		for _, c := range []struct {
			name     string
			accepted bool
			commands [][]string
		}{
			{"Sidekiq's retry", true, [][]string{{"ZADD", "retry", "1", sidekiq}}},
			{"Sidekiq's dead job", true, [][]string{{"MULTI"}, {"ZADD", "app:dead", "1", sidekiq}, {"ZREMRANGEBYRANK", "app:dead", "0", "-10000"}, {"EXEC"}}},
			{"Sidekiq's stop", true, [][]string{{"RPUSH", "queue:a", sidekiq, sidekiq}}},
			{"Sidekiq's producer", false, [][]string{{"LPUSH", "queue:a", sidekiq}}},
			{"Sidekiq's delayed job", false, [][]string{{"ZADD", "schedule", "1", sidekiq}}},
			{"Celery's retry", true, [][]string{{"LPUSH", "celery", fmt.Sprintf(celery, `"7"`)}}},
			{"Celery's chord", true, [][]string{{"EVAL", "redis.call('ZADD', KEYS[1], 1, ARGV[1])", "1", "celery-taskset-meta-1.j", large}}},
			{"Celery's write after a result", true, [][]string{{"MULTI"}, {"SETEX", "app:celery-task-meta-1", "60", "done"}, {"EXEC"}, {"RPUSH", "parts", large}}},
			{"Celery's producer", false, [][]string{{"LPUSH", "celery", fmt.Sprintf(celery, "null")}}},
			{"huey's delayed retry", true, [][]string{{"ZADD", "huey.schedule.app", "1", large}}},
			{"huey's retry on a new connection", true, [][]string{{"LPUSH", "huey.redis.app", large}}},
			{"huey's retries after a result", true, [][]string{{"HSET", "huey.results.app", "3f2b8c1e-7a4d-4e0b-9c55-0d6a1b2c3d4e", "error"}, {"LPUSH", "huey.redis.app", large}, {"LPUSH", "huey.redis.app", large}}},
			{"huey's subtasks on a new connection", true, [][]string{{"LPUSH", "huey.redis.app", "job"}, {"LPUSH", "huey.redis.app", large}}},
			{"dramatiq's retry", true, [][]string{{"EVAL", dramatiq, "1", "dramatiq", `{"queue_name":"q","args":["` + large + `"],"options":{"retries":1,"traceback":"Traceback"}}`}}},
			{"dramatiq's result", true, [][]string{{"MULTI"}, {"DEL", "9f"}, {"LPUSH", "9f", large}, {"PEXPIRE", "9f", "600000"}, {"EXEC"}}},
			{"a push to a queue that expires", false, [][]string{{"MULTI"}, {"LPUSH", "q", large}, {"PEXPIRE", "q", "600000"}, {"EXEC"}}},
			{"dramatiq's producer", false, [][]string{{"EVAL", dramatiq, "1", "dramatiq", `{"queue_name":"q","args":["` + large + `"],"options":{}}`}}},
			{"arq's result", true, [][]string{{"PSETEX", "arq:in-progress:1", "1000", "1"}, {"LPUSH", "parts", large}}},
			{"SAQ's update of a job", true, [][]string{{"SET", "saq:job:1", "active"}}},
			{"a new entry of a cache", false, [][]string{{"SET", "page:1", "text"}}},
			{"another library's retry on a new connection", true, [][]string{{"LPUSH", "q", large[:10_000]}}},
			{"a script without keys", false, [][]string{{"EVAL", "redis.call('LPUSH', 'q', ARGV[2])", "0", "bull:q:stalled", large}}},
		} {
			w, v, began := n.from("a"), resp.Nil, time.Now()
			for _, command := range c.commands {
				w.Conn.Send(command)
				v, _ = w.Conn.Receive()
			}
			if took := time.Since(began); lacksRoom(v) == c.accepted || took > 2*time.Second {
				t.Errorf("%s: %v after %v", c.name, v, took)
			}
		}
	})
}

// dramatiq stores a result in a list, on a connection of its own, and drops it if that fails.
func TestResultsInListsWait(t *testing.T) {
	onFullNode(t, func(t *testing.T, n fullNode) {
		n.from("a").value("BRPOP q 1")
		w, result, waits := n.from("a"), strings.Repeat("r", 1<<20), 0
		w.SetDeadline(time.Time{})
		time.AfterFunc(5*time.Minute, func() { n.write("DEL", "0", "1", "2", "3", "4", "5", "6", "7", "8", "9") })
		for i := range 60 {
			key, began, v := fmt.Sprint(i), time.Now(), resp.Nil
			for _, command := range [][]string{{"MULTI"}, {"DEL", key}, {"LPUSH", key, result}, {"PEXPIRE", key, "3600000"}, {"EXEC"}} {
				w.Conn.Send(command)
				v, _ = w.Conn.Receive()
			}
			if len(v.Elems) != 3 {
				t.Fatalf("result %d: %v", i, v)
			}
			if time.Since(began) >= loanWait {
				waits++
			}
		}
		if waits != 1 {
			t.Errorf("%d results have waited, and only the one beyond the headroom should", waits)
		}
	})
}

// BullMQ's workers never block while there is a backlog, and take the next job with the script that stores a result.
func TestPollingWorkersWait(t *testing.T) {
	onFullNode(t, func(t *testing.T, n fullNode) {
		const jobs, concurrency = 400, 10
		w := n.from("a")
		w.SetDeadline(time.Time{})
		time.AfterFunc(5*time.Minute, func() { n.write("DEL", "results") })
		began, finish := time.Now(), "redis.call('RPOPLPUSH', 'q', 'q') return redis.call('HSET', 'results', ARGV[1], ARGV[2])"
		for i := 0; i < jobs; i += concurrency {
			var pipeline []byte
			for k := range concurrency {
				pipeline = append(pipeline, "*6\r\n"...)
				for _, word := range []string{"EVAL", finish, "1", "bull:q:stalled", fmt.Sprint(i + k), strings.Repeat("r", 200_000)} {
					pipeline = fmt.Appendf(pipeline, "$%d\r\n%s\r\n", len(word), word)
				}
			}
			go w.Write(pipeline)
			for k := range concurrency {
				if v, err := w.Conn.Receive(); v.Int != 1 {
					t.Fatalf("job %d: %v %v", i+k, v, err)
				}
			}
		}
		if took := time.Since(began); took < 5*time.Minute || took > 5*time.Minute+2*time.Second {
			t.Errorf("with space after 5 minutes, the jobs took %v", took)
		}
	})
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

func TestPushDoesNotOvertake(t *testing.T) {
	onFullNode(t, func(t *testing.T, n fullNode) {
		n.from("a").value("BRPOP q 1")
		w := n.from("a")
		if v := w.value("LPUSH q first\r\nDEL q"); v.Int != 20 || w.next().Int != 1 {
			t.Errorf("a push before a deletion: %v", v)
		}
		w.ask("EXISTS q", ":0\r\n")
	})
}

// Jobs that share a connection push at once, and wait together. A producer's long pipeline is refused.
func TestPipelinedPushesWait(t *testing.T) {
	onFullNode(t, func(t *testing.T, n fullNode) {
		n.from("a").value("BRPOP q 1")
		const push = `EVAL "return redis.call('LPUSH', 'next', 'job')" 0` + "\r\n"
		if v, took := timed(n.from("a"), strings.Repeat(push, 19)+"LPUSH next last", 20); v.Int != 20 || took > 2*time.Second {
			t.Errorf("a short pipeline: %v after %v", v, took)
		}
		w, pushes := n.from("a"), 2000
		w.SetDeadline(time.Time{})
		go io.WriteString(w, strings.Repeat("LPUSH bulk "+strings.Repeat("j", 1000)+"\r\n", pushes))
		accepted := 0
		for range pushes {
			if v, _ := w.Conn.Receive(); v.Int > 0 {
				accepted++
			}
		}
		if accepted > pushes/4 {
			t.Errorf("%d of a producer's %d pushes were accepted", accepted, pushes)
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
		other := fullNode{startOn(t, n.network.Host("other"), Options{Unprotected: true}), n.network}
		other.write("RPUSH", "q", "job", "job")
		other.fillDisk()
		other.write("RPOP", "q")
		var hosts string
		n.node.set(func() { hosts, _ = n.node.state.Settings().Get("worker-hosts") })
		other.write("SETTINGS|SET", "worker-hosts", hosts)
		if v, took := timed(other.from("a"), "LPUSH q job", 1); v.IsError() || took > fullDelay {
			t.Errorf("with space that was freed: %v after %v", v, took)
		}
		refusedAtOnce(t, "on another host", other.from("b"))
	})
}

// Celery and RQ write before they first pop, and exit if that fails. Others may have used up what unknown clients get.
func TestWorkersStartBesideOtherClients(t *testing.T) {
	for _, draining := range []bool{false, true} {
		onFullNode(t, func(t *testing.T, n fullNode) {
			if draining {
				n.write("RPOP", "q")
			}
			app := n.from("b")
			app.SetDeadline(time.Time{})
			for _, size := range []int{60_000, 100} {
				for i := 0; !app.value(fmt.Sprint("HSET sessions ", size, ":", i, " ", strings.Repeat("x", size))).IsError(); i++ {
				}
			}
			worker := n.from("a")
			for lines, replies := range map[string]int{"SET mutex token NX PX 1000": 1, `EVAL "redis.call('SADD', 'bindings', 'q')" 0`: 1, "MULTI\r\nHSET worker:1 birth now\r\nSADD workers 1\r\nEXEC": 4} {
				if v, _ := timed(worker, lines, replies); v.IsError() {
					t.Errorf("%q: %v", lines, v)
				}
			}
			if v := n.from("c").value(`EVAL "redis.call('LPUSH', 'q', 'new')" 0`); !lacksRoom(v) {
				t.Errorf("a producer: %v", v)
			}
			if nullOf(worker.value("BRPOP q 1")) {
				t.Error("the worker gets no job")
			}
		})
	}
}

func TestWorkerWaitsForDisks(t *testing.T) {
	onFullNode(t, func(t *testing.T, n fullNode) {
		n.from("a").value("BRPOP q 1")
		n.write("SETTINGS|DISK", "0", "1")
		w, before := n.from("a"), n.logged()
		const record = "MULTI\r\nHSET unacked 1 job\r\nEXEC"
		if v, took := timed(w, record, 3); !lacksRoom(v) || took != maxSpaceWait+fullDelay || n.logged() > before+10 {
			t.Errorf("without space: %v after %v and %d entries", v, took, n.logged()-before)
		}
		time.AfterFunc(3*time.Second, func() { n.write("SETTINGS|DISK", "1000000", "1") })
		if v, took := timed(w, record, 3); v.IsError() || took > 7*time.Second {
			t.Errorf("with space after 3 s: %v after %v", v, took)
		}
	})
}

// A worker that holds more jobs than there is space for results waits until an operator makes room.
func TestResultWaits(t *testing.T) {
	onFullNode(t, func(t *testing.T, n fullNode) {
		worker, child, other := n.from("a"), n.from("a"), n.from("a")
		worker.value("BRPOP q 1")
		result := strings.Repeat("x", 60_000)
		for i := 0; !other.value(fmt.Sprint("HSET results ", i, " ", result)).IsError(); i++ {
		}
		worker.send("HSET results last failed\r\n")
		timed(child, "MULTI\r\nSETEX celery-task-meta-1 60 done\r\nPUBLISH result done", 3)
		child.send("EXEC\r\n")
		time.Sleep(5 * time.Minute)
		n.write("DEL", "results")
		for _, w := range []*wire{worker, child} {
			w.SetDeadline(time.Now().Add(2 * maxSpaceWait))
			if v := w.next(); v.IsError() {
				t.Error(v)
			}
		}
	})
}

// Results that nobody deletes stop the workers before one is refused, whichever connection stores them.
func TestWorkersStopBeforeResultsAreRefused(t *testing.T) {
	result := strings.Repeat("x", 200_000)
	for name, lines := range map[string]string{
		"transaction": "MULTI\r\nSETEX result:%d 86400 %s\r\nEXEC",
		"command":     "HSET results %d %s",
		"lock":        "SET lock:%d %s NX EX 86400",
	} {
		t.Run(name, func(t *testing.T) {
			onFullNode(t, func(t *testing.T, n fullNode) {
				worker, child := n.from("a"), n.from("a")
				worker.SetDeadline(time.Time{})
				child.SetDeadline(time.Time{})
				store := func(i int) resp.Value {
					commands := strings.Split(fmt.Sprintf(lines, i, result), "\r\n")
					for _, c := range commands {
						child.Conn.Send(strings.Fields(c))
					}
					var v resp.Value
					for range commands {
						v, _ = child.Conn.Receive()
					}
					return v
				}
				done := 0
				for ; !nullOf(worker.value("BRPOPLPUSH q q 1")); done++ {
					if v := store(done); v.IsError() {
						t.Fatalf("result %d: %v", done, v)
					}
				}
				for i := range 50 { // of jobs that other workers had taken
					if v := store(done + i); v.IsError() {
						t.Fatalf("result %d after the last pop: %v", i, v)
					}
				}
				if info := worker.value("INFO clients").Str; done < 150 || !strings.Contains(info, "jobs_held:1") {
					t.Errorf("the worker has stopped after %d jobs, with %s", done, info)
				}
				worker.ask("RPOP q", "$3\r\njob\r\n")
				time.AfterFunc(time.Minute, func() {
					n.write("FLUSHALL")
					n.write("SETTINGS|SET", fsm.DiskFull, fsm.Unset)
					n.write("RPUSH", "q", "next")
				})
				if v, took := timed(worker, "BRPOP q 0", 1); len(v.Elems) != 2 || took < time.Minute || took > time.Minute+time.Second {
					t.Errorf("with space after a minute: %v after %v", v, took)
				}
			})
		})
	}
}

// huey gives up on a result that waits, and drops the task's successor. So the gate leaves space for all running jobs,
// and yet must not slow down jobs whose results are fetched and deleted.
func TestLargeResultsOfRunningJobsFit(t *testing.T) {
	for _, c := range []struct {
		threads, size int
		kept          bool
	}{{8, 2_500_000, true}, {48, 600_000, true}, {2, 2_500_000, false}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			onNode(t, 500, func(t *testing.T, n fullNode) {
				var threads sync.WaitGroup
				var done atomic.Int64
				result, end := strings.Repeat("r", c.size), time.Now().Add(75*time.Second)
				time.AfterFunc(35*time.Second, func() { n.write("DEL", "results") })
				for i := range c.threads {
					w := n.from("a")
					w.SetDeadline(end.Add(time.Minute))
					threads.Go(func() {
						for time.Sleep(time.Duration(i) * time.Millisecond); time.Now().Before(end); {
							if nullOf(w.value("BRPOP q 5")) {
								continue
							}
							time.Sleep(10 * time.Second)
							id, began := fmt.Sprint(done.Add(1)), time.Now()
							w.Conn.Send([]string{"HSET", "results", id, result})
							if v, err := w.Conn.Receive(); v.Int != 1 || time.Since(began) > time.Second {
								t.Errorf("result %s: %v %v after %v", id, v, err, time.Since(began))
								return
							}
							if !c.kept {
								w.value("HDEL results " + id)
							}
						}
					})
				}
				threads.Wait()
				if jobs := int(done.Load()); jobs < c.threads || !c.kept && jobs < 7*c.threads {
					t.Errorf("only %d jobs have run", jobs)
				}
			})
		})
	}
}

// Celery and RQ exit if one of these fails.
func TestWorkersOwnWritesWait(t *testing.T) {
	for lines, replies := range map[string]int{
		"SET unacked_mutex token NX PX 300000": 1, "SADD _kombu.binding.celery.pidbox me": 1,
		"MULTI\r\nHSET rq:worker:1 birth now\r\nEXEC": 3, "BLMOVE q running LEFT RIGHT 0": 1,
	} {
		onFullNode(t, func(t *testing.T, n fullNode) {
			n.write("SETTINGS|DISK", "0", "1")
			w := n.from("new")
			w.SetDeadline(time.Time{})
			time.AfterFunc(time.Minute, func() { n.write("SETTINGS|DISK", "1000000", "1") })
			w.send(lines + "\r\n")
			for range replies {
				if v, err := w.Conn.Receive(); err != nil || v.IsError() || nullOf(v) {
					t.Errorf("%q: %v %v", lines, v, err)
				}
			}
		})
	}
}

// Neither a cache on the workers' host nor anything on another host can stop them.
func TestOthersDoNotStopWorkers(t *testing.T) {
	onFullNode(t, func(t *testing.T, n fullNode) {
		worker, entry := n.from("a"), strings.Repeat("x", 60_000)
		worker.SetDeadline(time.Time{})
		worker.value("BRPOP q 1")
		for _, c := range []struct{ host, format string }{
			{"a", "SET cache:%d %s EX 86400"}, {"a", "SETEX more:%d 86400 %s"}, {"b", "HSET sessions %d %s"}, {"b", "MULTI\r\nZADD later 1 %[1]d\r\nHSET jobs %[1]d %s\r\nEXEC"},
		} {
			w := n.from(c.host)
			for i, v := 0, resp.OK; !v.IsError(); i++ {
				v, _ = timed(w, fmt.Sprintf(c.format, i, entry), 1+strings.Count(c.format, "\n"))
			}
			if v := worker.value("BRPOP q 1"); nullOf(v) {
				t.Errorf("no job after %q from %s", c.format, c.host)
			}
		}
	})
}

// Jobs grow while they fail, since each keeps its error. Once they succeed again, running them frees space.
func TestHeldJobsAreTried(t *testing.T) {
	onFullNode(t, func(t *testing.T, n fullNode) {
		worker, failed := n.from("a"), 0
		worker.SetDeadline(time.Time{})
		take := func() bool { return !nullOf(worker.value("BRPOP q 2")) }
		for outage := time.Now().Add(20 * time.Minute); time.Now().Before(outage); {
			if take() {
				failed++
				worker.Conn.Send([]string{"LPUSH", "q", strings.Repeat("e", 1_900_000+min(failed, 20)*10_000+failed*3000)})
				if v, _ := worker.Conn.Receive(); v.IsError() {
					t.Fatalf("retry %d: %v", failed, v)
				}
			}
		}
		if !n.popGate.closed() || failed > 60 {
			t.Fatalf("%d jobs have failed; closed: %v", failed, n.popGate.closed())
		}
		for end := time.Now().Add(15 * time.Minute); worker.value("LLEN q").Int > 0; take() {
			if time.Now().After(end) {
				t.Fatalf("the queue is not drained: %+v", n.popGate.hold())
			}
		}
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
			network := transport.NewMemory()
			n := fullNode{startOn(t, network.Host("node"), Options{Unprotected: true, LargestWrite: func() (int, int) {
				now := most.Load()
				most.Store(2 << 20) // producers take the space again at once
				return int(now), 8 << 20
			}}), network}
			n.from("a").value("BRPOP none 1")
			for host, size := range map[string]int{"b": 4 << 20, "a": 9 << 20} {
				if v := n.from(host).value(strings.TrimSuffix(encoded("LPUSH", "q", strings.Repeat("x", size)), "\r\n")); !tooLargeNow(v) {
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

// A dashboard holds the only copy of a job that it retries, on a host without workers.
func TestDashboardsRequeue(t *testing.T) {
	for _, key := range []string{"retry", "shop:dead", "schedule"} {
		for _, push := range []string{"LPUSH q job", "SADD queues q\r\nLPUSH q job", "MULTI\r\nSADD queues q\r\nLPUSH q job\r\nEXEC"} {
			onFullNode(t, func(t *testing.T, n fullNode) {
				n.write("SETTINGS|SET", fsm.QueueLimits, "q=1")
				w := n.from("a")
				w.value("ZREM ranking job")
				refusedAtOnce(t, "after another removal", w)
				w.value("ZREM " + key + " job")
				if v, _ := timed(w, push, strings.Count(push, "\n")+1); v.IsError() {
					t.Errorf("%q after a removal from %s: %v", push, key, v)
				}
			})
		}
	}
}
