//go:build libraries

package libraries

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/test/cluster"
)

// An actionLibrary is a library whose jobs trivet can retry, delete and run.
//
// Its program is a worker if it gets the argument "work". A job fails while the key "broken"
// exists, and otherwise adds its ID to the set "ran". One that can delete the key "hold" adds its ID to
// the set "held" instead, and never ends. With "serve", the program reads commands, calls
// the library, and prints "done" and the result:
//
//	add, delay   a job without retries that waits, or is due in an hour
//	flaky        a job that is retried once, after an hour
//	exists ID    whether the library finds the job
//	counts       the library's own counts, as JSON
//	pause        pauses the queue
//	resume       resumes it (BullMQ only)
type actionLibrary struct {
	name, queue string
	install     func(t *testing.T) (client, worker, env []string)
	stack       string // is in the stack trace of a failed job
	log         []string
	pauses      bool
	more        []func(*actionTest)
}

func bullMQActions(version string) actionLibrary {
	return actionLibrary{
		name: version, queue: "bull:pay", stack: "actions.js", log: []string{"charging"}, pauses: true,
		install: func(t *testing.T) (client, worker, env []string) {
			client = []string{"node", absolute(t, "bullmq/actions.js")}
			return client, append(slices.Clip(client), "work"), node(version)(t, url).env
		},
		more: []func(*actionTest){(*actionTest).unique, (*actionTest).priority, (*actionTest).flows, (*actionTest).bulkFlows},
	}
}

func sidekiqActions(queue string) func(t *testing.T) (client, worker, env []string) {
	return func(t *testing.T) (client, worker, env []string) {
		file := sidekiq.install(t, url).file("actions.rb")
		return []string{"ruby", file}, []string{"sidekiq", "-r", file, "-c", "1", "-q", queue}, nil
	}
}

var actionLibraries = []actionLibrary{
	bullMQActions("bullmq"),
	bullMQActions("bullmq5"),
	{
		name: "rq", queue: "pay", stack: "in charge", pauses: true,
		install: func(t *testing.T) (client, worker, env []string) {
			tools := rq.install(t, url)
			client = []string{tools.bin("python"), tools.file("actions.py")}
			return client, append(slices.Clip(client), "work"), tools.env
		},
	},
	{
		name: "sidekiq", queue: "pay", stack: "actions.rb", install: sidekiqActions("pay"),
		more: []func(*actionTest){(*actionTest).sharedSets},
	},
	{
		name: "asynq", queue: "pay", pauses: true,
		install: func(t *testing.T) (client, worker, env []string) {
			program := filepath.Join(t.TempDir(), "actions")
			command(t, absolute(t, "asynq"), "go", "build", "-o", program, "./actions")
			return []string{program}, []string{program, "work"}, nil
		},
		more: []func(*actionTest){(*actionTest).unique},
	},
}

// TestActions changes the jobs of real libraries. Their own workers must run what is retried,
// and their own APIs must agree with trivet after each action.
func TestActions(t *testing.T) {
	for _, l := range actionLibraries {
		t.Run(l.name, func(t *testing.T) {
			a := connectActionTest(t, l)
			a.startWorker()
			a.failed()
			a.delayed()
			for _, f := range l.more {
				f(a)
			}
			a.waiting()
		})
	}
}

type actionTest struct {
	*testing.T
	library actionLibrary
	nodes   *cluster.Cluster
	redis   *redis.Conn
	conn    queues.Conn
	client  *driverStep

	workerCommand, env []string
	worker             *process
	ran                []string // the jobs that must have run
}

func connectActionTest(t *testing.T, l actionLibrary) *actionTest {
	return connectActionTestTo(t, l, cluster.Start(t, 1))
}

func connectActionTestTo(t *testing.T, l actionLibrary, nodes *cluster.Cluster) *actionTest {
	client, worker, env := l.install(t)
	a := &actionTest{T: t, library: l, nodes: nodes, workerCommand: worker}
	addr := a.nodes.Nodes[0].Redis
	pool := a.nodes.Nodes[0].Client()
	t.Cleanup(func() { pool.Close() })
	a.redis, a.env = pool.Conn(), append(slices.Clip(env), "NODES="+addr)
	a.conn.Do = func(ctx context.Context, args ...any) (any, error) {
		v, err := a.redis.Do(ctx, args...).Result()
		if errors.Is(err, redis.Nil) {
			err = nil
		}
		return v, err
	}
	a.client = (&driver{command: client, env: env}).start(t, addr, "serve", 0)
	t.Cleanup(a.client.kill)
	return a
}

func (a *actionTest) startWorker() {
	a.worker = start(a.T, a.TempDir(), "worker", a.env, a.workerCommand)
}

func (a *actionTest) check(err error) {
	a.Helper()
	if err != nil {
		a.Fatal(err)
	}
}

// ask has the library do something.
func (a *actionTest) ask(words ...string) string {
	a.Helper()
	fmt.Fprintln(a.client.input, strings.Join(words, " "))
	reply, err := a.client.await("done", cluster.Patience)
	a.check(err)
	return reply
}

func (a *actionTest) queue() *queues.Queue {
	a.Helper()
	q, err := new(queues.Finder).Lookup(a.Context(), a.conn.Do, 0, "", a.library.queue)
	a.check(err)
	return &q
}

func (a *actionTest) setBroken(broken bool) {
	if broken {
		a.check(a.redis.Set(a.Context(), "broken", 1, 0).Err())
	} else {
		a.check(a.redis.Del(a.Context(), "broken").Err())
	}
}

type jobCounts struct {
	Waiting, Delayed, Failed int64
	Paused                   bool
}

// expect waits until the library and trivet both have these counts, and exactly the expected jobs
// have run.
func (a *actionTest) expect(want jobCounts, nowRan ...string) {
	a.Helper()
	a.ran = append(a.ran, nowRan...)
	slices.Sort(a.ran)
	for end := time.Now().Add(cluster.Patience); ; time.Sleep(50 * time.Millisecond) {
		var theirs jobCounts
		a.check(json.Unmarshal([]byte(a.ask("counts")), &theirs))
		q, ran := a.queue(), a.redis.SMembers(a.Context(), "ran").Val()
		ours := jobCounts{*q.Waiting, *q.Delayed, *q.Failed, q.Paused != nil && *q.Paused}
		if slices.Sort(ran); theirs == want && ours == want && slices.Equal(ran, a.ran) {
			return
		}
		if time.Now().After(end) {
			a.Fatalf("want %+v and %q run; the library has %+v, trivet has %+v, and %q have run", want, a.ran, theirs, ours, ran)
		}
	}
}

// act carries out an action on named jobs, or on all, and returns the result.
func (a *actionTest) act(action queues.Action, state queues.State, ids ...string) queues.Progress {
	a.Helper()
	plan, err := queues.NewPlan(a.Context(), a.conn, a.queue(), queues.Request{Action: action, State: state, IDs: ids, All: state != "" && len(ids) == 0})
	a.check(err)
	return a.execute(plan)
}

func (a *actionTest) execute(plan *queues.Plan) queues.Progress {
	a.Helper()
	for {
		progress, err := plan.Step(a.Context(), a.conn)
		a.check(err)
		if progress.Finished {
			return progress
		}
	}
}

// delete deletes a job, and checks that nothing is left of it.
func (a *actionTest) delete(state queues.State, id string) {
	a.Helper()
	if p := a.act(queues.Delete, state, id); p.Done != 1 || a.ask("exists", id) != "false" {
		a.Errorf("the library still finds %s: %+v", id, p)
	}
	for _, key := range a.redis.Keys(a.Context(), "*").Val() {
		if slices.Contains(strings.Split(key, ":"), id) {
			a.Errorf("%s is left", key)
		}
	}
}

func (a *actionTest) failed() {
	a.setBroken(true)
	var ids []string
	for range 5 {
		ids = append(ids, a.ask("add"))
	}
	a.expect(jobCounts{Failed: 5})
	a.setBroken(false)

	q := a.queue()
	j, err := q.Job(a.Context(), a.conn, queues.Failed, ids[0])
	a.check(err)
	if !strings.HasSuffix(j.Error, "card "+ids[0]+" declined") || !strings.Contains(j.Stack, a.library.stack) || j.Attempts != 1 ||
		!slices.Equal(j.Log, a.library.log) || time.Since(time.Unix(int64(j.FailedAt), 0)).Abs() > time.Hour || !strings.HasSuffix(j.Name, "harge") {
		a.Errorf("a failed job is shown as %+v", j)
	}
	groups, err := q.Errors(a.Context(), a.conn, queues.Failed, "")
	if err != nil || len(groups.Groups) != 1 || !strings.HasSuffix(groups.Groups[0].Error, "card # declined") {
		a.Errorf("groups %+v, %v", groups, err)
	}
	a.nodes.Until("trivet finds the worker", cluster.Patience, func(ctx context.Context) bool {
		workers, err := q.ListWorkers(ctx, a.conn)
		counted := a.queue().Workers
		return err == nil && len(workers) == 1 && workers[0].Host != "" && counted != nil && *counted == 1
	})

	a.act(queues.Retry, queues.Failed, ids[1])
	a.expect(jobCounts{Failed: 4}, ids[1])
	a.delete(queues.Failed, ids[2])
	a.expect(jobCounts{Failed: 3})

	// A retried job can fail again, and be retried again.
	a.setBroken(true)
	a.act(queues.Retry, queues.Failed, ids[0], ids[3])
	a.expect(jobCounts{Failed: 3})
	a.setBroken(false)
	a.act(queues.Retry, queues.Failed)
	a.expect(jobCounts{}, ids[0], ids[3], ids[4])
}

func (a *actionTest) delayed() {
	a.setBroken(true)
	flaky := a.ask("flaky")
	a.expect(jobCounts{Delayed: 1})
	a.setBroken(false)
	ids := []string{a.ask("delay"), a.ask("delay"), a.ask("delay")}
	for _, id := range []string{flaky, ids[0]} {
		j, err := a.queue().Job(a.Context(), a.conn, queues.Delayed, id)
		if due := time.Until(time.Unix(int64(j.At), 0)); err != nil || due < 30*time.Minute || due > 2*time.Hour {
			a.Errorf("a job that is due in an hour is shown as %+v, %v", j, err)
		}
	}
	a.act(queues.RunNow, queues.Delayed, ids[0])
	a.expect(jobCounts{Delayed: 3}, ids[0])
	a.delete(queues.Delayed, ids[1])
	a.act(queues.RunNow, queues.Delayed)
	a.expect(jobCounts{}, ids[2], flaky)
}

func (a *actionTest) waiting() {
	a.worker.stop(a.T)
	ids := []string{a.ask("add"), a.ask("add"), a.ask("add")}
	a.delete(queues.Waiting, ids[1])
	a.expect(jobCounts{Waiting: 2})
	a.act(queues.Delete, queues.Waiting)
	a.expect(jobCounts{})
	if !a.library.pauses {
		return
	}

	// Each side understands the other's pause.
	first := a.ask("add")
	a.ask("pause")
	a.expect(jobCounts{Waiting: 1, Paused: true})
	a.act(queues.Resume, "")
	a.expect(jobCounts{Waiting: 1})
	a.act(queues.Pause, "")
	second, third := a.ask("add"), a.ask("delay")
	a.act(queues.RunNow, queues.Delayed)
	a.startWorker()
	time.Sleep(2 * time.Second) // gives a worker that ignores the pause time to show it
	a.expect(jobCounts{Waiting: 3, Paused: true})
	a.act(queues.Resume, "")
	a.expect(jobCounts{}, first, second, third)
}

// unique checks that a deleted job no longer blocks an equal one.
func (a *actionTest) unique() {
	for range 2 {
		id := a.ask("unique")
		a.expect(jobCounts{Delayed: 1})
		a.delete(queues.Delayed, id)
	}
}

func (a *actionTest) priority() {
	a.setBroken(true)
	id := a.ask("urgent")
	a.expect(jobCounts{Failed: 1})
	a.setBroken(false)
	a.act(queues.Retry, queues.Failed)
	a.expect(jobCounts{}, id)
}

// flows checks that a parent runs once its failed child is retried or deleted.
func (a *actionTest) flows() {
	for _, action := range []queues.Action{queues.Retry, queues.Delete} {
		a.setBroken(true)
		parent, child, _ := strings.Cut(a.ask("flow"), " ")
		a.expect(jobCounts{Delayed: 1, Failed: 1})
		a.setBroken(false)
		if p := a.act(queues.Delete, queues.Delayed, parent); p.Refused["it has unfinished children"] != 1 {
			a.Errorf("deleting a parent: %+v", p)
		}
		a.act(action, queues.Failed, child)
		if action == queues.Retry {
			a.ran = append(a.ran, child)
		}
		a.expect(jobCounts{}, parent)
	}
}

// bulkFlows checks that tidying up runs no parent, and that a bulk retry runs it after its child.
// Only a FlowProducer knows the queue "ship", so it records no version.
func (a *actionTest) bulkFlows() {
	a.setBroken(true)
	parent, _, _ := strings.Cut(a.ask("flow"), " ")
	a.expect(jobCounts{Delayed: 1, Failed: 1})
	a.setBroken(false)
	if p := a.act(queues.Delete, queues.Failed); p.ParentsDeleted != 1 || a.ask("exists", parent) != "false" {
		a.Errorf("deleting all failed children: %+v", p)
	}
	a.expect(jobCounts{})

	// The children wait in a queue without a worker, and their parents in this one.
	own := a.library.queue
	a.ask("flow", "ship")
	a.library.queue = "bull:ship"
	purge := queues.Request{Action: queues.Delete, State: queues.Waiting, All: true}
	if _, err := queues.NewPlan(a.Context(), a.conn, a.queue(), purge); err == nil || !strings.Contains(err.Error(), "1 waiting parent in "+own) {
		a.Errorf("a purge with a parent in another queue: %v", err)
	}
	purge.Parents = queues.DeleteParents
	plan, err := queues.NewPlan(a.Context(), a.conn, a.queue(), purge)
	a.check(err)
	a.execute(plan)
	a.library.queue = own
	a.expect(jobCounts{})

	a.setBroken(true)
	parent, child, _ := strings.Cut(a.ask("fragile"), " ")
	a.expect(jobCounts{Failed: 2})
	a.delete(queues.Failed, parent)
	if a.ask("exists", child) != "false" {
		a.Error("the failed child of a deleted parent is left")
	}
	a.expect(jobCounts{})

	parent, child, _ = strings.Cut(a.ask("fragile"), " ")
	a.expect(jobCounts{Failed: 2})
	a.setBroken(false)
	a.act(queues.Pause, "")
	a.act(queues.Retry, queues.Failed, child)
	a.act(queues.Retry, queues.Failed)
	a.expect(jobCounts{Waiting: 1, Delayed: 1, Paused: true})
	a.act(queues.Resume, "")
	a.expect(jobCounts{}, child, parent)
}

// sharedSets checks that an action leaves a job that is scheduled for a queue that Sidekiq has not listed.
func (a *actionTest) sharedSets() {
	other := a.ask("elsewhere")
	a.ask("delay")
	if p := a.act(queues.Delete, queues.Delayed); p.Done != 1 || a.ask("exists", other) != "true" {
		a.Errorf("deleting the delayed jobs of one queue: %+v", p)
	}
	own := a.library.queue
	a.library.queue = queues.All
	a.delete(queues.Delayed, other)
	a.library.queue = own
}
