//go:build libraries

package libraries

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/test/cluster"
)

// A releaseLibrary keeps its running jobs. Its program need only know the command "add". A worker runs one job at a time.
type releaseLibrary struct {
	actionLibrary
	blind     bool // nothing ever shows that a worker is gone
	connected bool // its connections show that, also once another worker has started
}

func pythonRelease(name, library, file, queue string, env ...string) actionLibrary {
	return actionLibrary{name: name, queue: queue, install: func(t *testing.T) (client, worker, _ []string) {
		tools := python(library)(t, url)
		client = []string{tools.bin("python"), tools.file(file)}
		return client, append(slices.Clip(client), "work"), slices.Concat(tools.env, env)
	}}
}

func releaseLibraries() []releaseLibrary {
	all := []releaseLibrary{
		{actionLibrary: pythonRelease("celery", "celery", "release.py", "pay", "EXCHANGE=direct"), connected: true},
		{actionLibrary: pythonRelease("celery-topic", "celery", "release.py", "shop:pay", "EXCHANGE=topic"), connected: true},
		{actionLibrary: pythonRelease("huey", "huey", "release.py", "pay", "CLASS=RedisHuey")},
		{actionLibrary: pythonRelease("huey-priority", "huey", "release.py", "pay", "CLASS=PriorityRedisHuey")},
		{actionLibrary: pythonRelease("dramatiq", "dramatiq", "release.py", "pay", "dramatiq_queue_prefetch=1")},
		{actionLibrary: pythonRelease("leases", "huey", "../common/leases.py", "pay"), blind: true},
		{actionLibrary: actionLibrary{name: "laravel", queue: "queues:default", install: func(t *testing.T) (client, worker, env []string) {
			client = []string{"php", absolute(t, "laravel/release.php")}
			return client, append(slices.Clip(client), "work"), []string{"REDIS_CLIENT=phpredis"}
		}}},
	}
	for _, l := range actionLibraries {
		all = append(all, releaseLibrary{actionLibrary: l, connected: l.name == "rq"})
	}
	return all
}

// TestActionsRelease kills real workers in the middle of their jobs, and has the command line release or delete those.
func TestActionsRelease(t *testing.T) {
	for _, l := range releaseLibraries() {
		t.Run(l.name, func(t *testing.T) {
			t.Parallel()
			r := releaseTest{connectActionTest(t, l.actionLibrary), l}
			r.byID()
			r.paused()
			r.abandoned()
		})
	}
}

type releaseTest struct {
	*actionTest
	library releaseLibrary
}

// trivet runs a command on the queue, and returns all that it prints.
func (r releaseTest) trivet(command string, more ...string) string {
	r.Helper()
	out, problems, status := cluster.Run(r.T, slices.Concat([]string{command, r.library.queue, "--addr", r.nodes.Nodes[0].Redis}, more)...)
	if status != 0 {
		r.Fatalf("trivet %s %q ends with %d: %s%s", command, more, status, out, problems)
	}
	return out + problems
}

func (r releaseTest) says(out string, words ...string) {
	r.Helper()
	for _, word := range words {
		if !strings.Contains(out, word) {
			r.Fatalf("%q lacks %q", out, word)
		}
	}
}

func (r releaseTest) await(set, id string, within time.Duration) {
	r.Helper()
	r.nodes.Until("job "+id+" is in "+set, within, func(ctx context.Context) bool { return r.redis.SIsMember(ctx, set, id).Val() })
}

// running returns the jobs that trivet lists as running.
func (r releaseTest) running() []queues.Job {
	r.Helper()
	page, err := r.queue().Page(r.Context(), r.conn, queues.Query{State: queues.Running})
	r.check(err)
	return page.Jobs
}

// hold has the idle worker take a job that never ends. It returns the ID that the job reports, and the one that trivet shows.
func (r releaseTest) hold() (id, listed string) {
	r.Helper()
	r.check(r.redis.Set(r.Context(), "hold", 1, 0).Err())
	id = r.ask("add")
	r.await("held", id, cluster.Patience)
	r.nodes.Until("trivet lists the job", cluster.Patience, func(context.Context) bool {
		for _, j := range r.running() {
			if j.ID == id || j.Raw == id {
				listed = j.ID
			}
		}
		return listed != ""
	})
	return id, listed
}

// startIdleWorker returns once the new worker has run a job.
func (r releaseTest) startIdleWorker() {
	r.Helper()
	r.startWorker()
	r.await("ran", r.ask("add"), cluster.Patience)
}

// The promise for a released job, if a worker is idle.
const releasedRunsWithin = 10 * time.Second

// byID releases a job right after its worker's death, which few libraries can tell by then.
func (r releaseTest) byID() {
	r.startWorker()
	id, listed := r.hold()
	first := r.worker
	r.startIdleWorker()
	time.Sleep(3 * time.Second) // for some seconds, Celery's jobs count as alive in any case

	r.says(r.trivet("release", "--yes"), "released 0 running jobs", "leaves alone", "may be alive", "--all")
	r.says(r.trivet("release", listed, "--dry-run"), "Release 1 running job", "can run twice")
	r.says(r.trivet("peek", "--state", "running"), listed, "may be alive")
	if r.redis.SIsMember(r.Context(), "ran", id).Val() {
		r.Fatal("the job of a live worker was released")
	}

	first.kill(r.T)
	r.says(r.trivet("release", listed, "--yes"), "released 1 running jobs")
	r.await("ran", id, releasedRunsWithin)
}

// paused checks that a running worker takes no job in a pause.
func (r releaseTest) paused() {
	r.trivet("pause", "--yes")
	id := r.ask("add")
	if r.library.name == "rq" { // an idle worker still takes one
		r.await("ran", id, cluster.Patience)
		id = r.ask("add")
	}
	time.Sleep(3 * time.Second) // gives a worker that ignores the pause time to show it
	if r.redis.SIsMember(r.Context(), "ran", id).Val() {
		r.Fatal("a job has run in the pause")
	}
	r.trivet("resume", "--yes")
	r.await("ran", id, cluster.Patience)
}

// abandoned waits until trivet knows that the workers of three jobs are gone. One of those jobs is poison.
func (r releaseTest) abandoned() {
	var ids, listed [3]string
	var workers []*process
	for i := range ids {
		if i > 0 {
			r.startWorker()
		}
		ids[i], listed[i] = r.hold()
		workers = append(workers, r.worker)
	}
	for _, w := range workers {
		w.kill(r.T)
	}
	if r.library.connected {
		time.Sleep(3 * time.Second) // as above
		r.startIdleWorker()
	}
	var more []string
	if r.library.blind {
		more = []string{"--all"}
	} else {
		r.nodes.Until("the jobs count as abandoned", 2*time.Minute, func(context.Context) bool {
			jobs := r.running()
			return len(jobs) == len(ids) && !slices.ContainsFunc(jobs, func(j queues.Job) bool { return !j.Abandoned })
		})
		out, _, _ := cluster.Run(r.T, "queues", "--addr", r.nodes.Nodes[0].Redis)
		r.says(out, "3-abandoned")
	}

	r.says(r.trivet("delete", listed[1], "--state", "running", "--yes"), "deleted 1 running jobs")
	r.says(r.trivet("release", append(more, "--yes")...), "released 2 running jobs")
	within := releasedRunsWithin
	if !r.library.connected { // a worker of these would have found the jobs by itself
		r.startWorker()
		within = cluster.Patience
	}
	r.await("ran", ids[0], within)
	r.await("ran", ids[2], within)
	r.await("ran", r.ask("add"), cluster.Patience)
	r.nodes.Until("no job is running", cluster.Patience, func(context.Context) bool { return len(r.running()) == 0 })
	if r.redis.SIsMember(r.Context(), "ran", ids[1]).Val() {
		r.Error("the deleted job has run")
	}
	for _, key := range r.redis.Keys(r.Context(), "*").Val() {
		if slices.Contains(strings.Split(key, ":"), ids[1]) {
			r.Errorf("%s is left", key)
		}
	}
}
