//go:build libraries

package libraries

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/test/cluster"
)

// A census is a program that gets a setup as its argument, makes jobs in several states with the real library, and
// prints the library's own counts: a line of JSON for each queue. Some waiting jobs have "needle" in their data.
//
// A line may instead describe a job that has ended: its "job" ID, its "state", and a "text" in its result or stack trace.
// It may name a "child" in its flow, or the job of a "scheduler". With "edit", the test retries it with that data, and sends a line.
//
// If it then prints "ready", the test deletes one delayed and one failed job, retries or runs the others, and sends
// a line. The program checks the result, and prints the counts again.
type census struct {
	library, setups string
	install         func(t *testing.T, library string) (program, env []string)
}

var censuses = []census{
	{"huey", "RedisHuey RedisExpireHuey PriorityRedisHuey PriorityRedisExpireHuey RedisHuey+gzip RedisHuey+zlib RedisHuey+signed RedisExpireHuey+notify", pythonCensus},
	{"rq", "DefaultSerializer JSONSerializer", pythonCensus},
	{"celery", "plain apart colon rpc prefix prefix+colon+rpc", pythonCensus},
	{"dramatiq", "dramatiq shop", pythonCensus},
	{"arq", "arq:queue mail", pythonCensus},
	{"saq", "default eu:mail", pythonCensus},
	{"streaq", "default eu:mail", pythonCensus},
	{"taskiq", "ListQueueBroker RedisStreamBroker", pythonCensus},
	{"bullmq", "bullmq+bull bullmq+{shop}:eu bullmq+queues", nodeCensus},
	{"bull", "bull+bull bull+{shop}:eu bull+queues", nodeCensus},
	{"bee-queue", "bee+bq bee+shop", nodeCensus},
	{"sidekiq", "none shop shop:eu", func(t *testing.T, _ string) (_, _ []string) {
		return []string{"ruby", absolute(t, "sidekiq/count.rb")}, nil
	}},
	{"laravel", "none laravel_database_", func(t *testing.T, _ string) (_, _ []string) {
		return []string{"php", absolute(t, "laravel/count.php")}, []string{"REDIS_CLIENT=phpredis"}
	}},
	{"asynq", "default eu:mail", func(t *testing.T, _ string) (_, _ []string) {
		module := t.TempDir()
		command(t, "asynq", "cp", "-r", "go.mod", "go.sum", "count", module)
		if *newest {
			t.Log(command(t, module, "go", "get", "github.com/hibiken/asynq@latest"))
		}
		program := filepath.Join(module, "census")
		command(t, module, "go", "build", "-o", program, "./count")
		return []string{program}, nil
	}},
}

func pythonCensus(t *testing.T, library string) (program, env []string) {
	tools := python(library)(t, url)
	return []string{tools.bin("python"), tools.file("count.py")}, tools.env
}

func nodeCensus(t *testing.T, library string) (program, env []string) {
	return []string{"node", absolute(t, "common/count.js")}, node(library)(t, url).env
}

// lookalikes are keys of an application that resemble those of libraries.
const lookalikes = `
	redis.call('HSET', 'document:42:meta', 'version', 3)
	redis.call('SADD', 'user:7:queues', 'support')
	redis.call('SET', 'api:health-check', 'ok')
	redis.call('HSET', 'chat:room.msgs', 1, 'hello')
	redis.call('HSET', 'company:acme:jobs', 1, 'cook')
	redis.call('ZADD', 'flights:delayed', 1, 'XY1')
	return redis.call('ZADD', 'seats:reserved', 1, '12A')`

// TestConformance checks each adapter of package queues against its library: the counts are the library's own, in
// the list and by name, and nothing else is listed.
func TestConformance(t *testing.T) {
	pool := cluster.Start(t, 1, "--worker-users", "nobody").Nodes[0].Client() // so that limits refuse a host that has taken jobs
	defer pool.Close()
	conn := pool.Conn()
	do := func(ctx context.Context, args ...any) (any, error) {
		v, err := conn.Do(ctx, args...).Result()
		if errors.Is(err, redis.Nil) {
			err = nil
		}
		return v, err
	}
	for _, l := range censuses {
		t.Run(l.library, func(t *testing.T) {
			program, env := l.install(t, l.library)
			for setup := range strings.FieldsSeq(l.setups) {
				t.Run(setup, func(t *testing.T) {
					c := conformance{t, l.library, queues.Conn{Do: do}}
					c.must(errors.Join(conn.FlushAll(t.Context()).Err(), conn.Eval(t.Context(), lookalikes, nil).Err()))
					c.run(append(slices.Clip(program), setup), append(slices.Clip(env), "NODES="+pool.Options().Addr))
				})
			}
		})
	}
}

type conformance struct {
	*testing.T
	library string
	conn    queues.Conn
}

func (c conformance) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c conformance) run(program, env []string) {
	ctx, cancel := context.WithTimeout(c.Context(), 4*cluster.Patience)
	defer cancel()
	var log strings.Builder
	cmd := exec.CommandContext(ctx, program[0], program[1:]...)
	cmd.Dir, cmd.Env, cmd.Stderr = c.TempDir(), append(os.Environ(), env...), &log
	in, err := cmd.StdinPipe()
	c.must(err)
	out, err := cmd.StdoutPipe()
	c.must(err)
	c.must(cmd.Start())
	var want []queues.Queue
	for lines := bufio.NewScanner(out); lines.Scan(); {
		var q queues.Queue
		var ended endedJob
		if json.Unmarshal(lines.Bytes(), &ended) == nil && ended.Job != "" {
			if c.follow(ended); ended.Edit != nil {
				fmt.Fprintln(in)
			}
		} else if json.Unmarshal(lines.Bytes(), &q) == nil {
			want = append(want, q)
		} else if lines.Text() == "ready" {
			for _, q := range c.compare(want) {
				c.act(q, queues.Delayed, queues.RunNow)
				c.act(q, queues.Failed, queues.Retry)
			}
			want = nil
			fmt.Fprintln(in)
		}
	}
	if err := cmd.Wait(); err != nil || want == nil {
		c.Fatalf("%v\n%s", err, log.String())
	}
	c.compare(want)
}

func (c conformance) compare(want []queues.Queue) []queues.Queue {
	finder := new(queues.Finder)
	page, err := finder.Page(c.Context(), c.conn, queues.ListQuery{})
	c.must(err)
	listed := page.Queues
	var names []string
	for _, q := range listed {
		names = append(names, q.Library+" "+q.Name)
	}
	for _, w := range want {
		i := slices.Index(names, c.library+" "+w.Name)
		if i < 0 || len(names) != len(want) {
			c.Fatalf("listed %q, want %s among %d", names, w.Name, len(want))
		}
		byName, err := finder.Lookup(c.Context(), c.conn.Do, 0, "", w.Name)
		c.must(err)
		c.compareCounts(listed[i], w)
		if c.compareCounts(byName, w); byName.Key == "" {
			continue
		}
		_, err = c.conn.Do(c.Context(), "CONFIG", "SET", "queue-limits", w.Name+"=1024")
		c.must(err)
		byKey, err := finder.Of(c.Context(), c.conn.Do, 0, byName.Key)
		c.must(err)
		c.compareCounts(byKey, w)
		if l := byKey.Limit; l == nil || int64(l.Used*1024) != *w.Waiting && (c.library != "arq" || l.Used == 0) { // arq's are all in one set
			c.Errorf("%s has %d jobs, and the limit %+v", w.Name, *w.Waiting, l)
		}
		page, err := byKey.Page(c.Context(), c.conn, queues.Query{State: queues.Waiting, Filter: queues.Filter{Search: "needle", Data: true}})
		if c.must(err); len(page.Jobs) != int(*w.Waiting) {
			c.Errorf("%s: %d of %d jobs are found by their data", w.Name, len(page.Jobs), *w.Waiting)
		}
		for _, j := range page.Jobs {
			_, err := byKey.Job(c.Context(), c.conn, queues.Waiting, j.ID)
			c.must(err)
		}
	}
	return listed
}

func (c conformance) compareCounts(got, want queues.Queue) {
	counts := func(q queues.Queue) []*int64 {
		return []*int64{q.Waiting, q.Running, q.Delayed, q.Failed, q.Completed, q.Deferred}
	}
	for i, n := range counts(want) {
		if have := counts(got)[i]; got.Library != c.library || n != nil && (have == nil || *have != *n) || got.Oldest != nil && *got.Oldest > 1800 {
			text, _ := json.Marshal([]any{got, counts(want)})
			c.Fatalf("got and want: %s", text)
		}
	}
}

// act deletes one job of a state by its ID, and applies an action to the others.
func (c conformance) act(q queues.Queue, state queues.State, action queues.Action) {
	if len(q.Actions[state]) == 0 {
		return
	}
	page, err := q.Page(c.Context(), c.conn, queues.Query{State: state, Count: 1})
	c.must(err)
	for _, r := range []queues.Request{{Action: queues.Delete, State: state, IDs: []string{page.Jobs[0].ID}}, {Action: action, State: state, All: true}} {
		plan, err := queues.NewPlan(c.Context(), c.conn, &q, r)
		c.must(err)
		progress, err := plan.Step(c.Context(), c.conn)
		if c.must(err); progress.Done != plan.Count || plan.Count == 0 {
			c.Fatalf("%s: %+v of %d", r.Action, progress, plan.Count)
		}
	}
}

type endedJob struct {
	Name, Job, State, Text, Child, Scheduler string
	Edit                                     json.RawMessage
	Results                                  *int // their database
	Workers                                  int
}

func (c conformance) follow(want endedJob) {
	q, err := new(queues.Finder).Lookup(c.Context(), c.conn.Do, 0, "", want.Name)
	c.must(err)
	if want.Results != nil {
		c.must(q.UseResultsIn(*want.Results))
	}
	j, err := q.Job(c.Context(), c.conn, "", want.Job)
	if c.must(err); string(j.State) != want.State || !strings.Contains(string(j.Result)+j.Stack, want.Text) {
		c.Errorf("got %+v, want %+v", j, want)
	}
	if flow, _ := json.Marshal(j.Flow); !strings.Contains(string(flow), want.Child) {
		c.Errorf("the flow %s lacks %s", flow, want.Child)
	}
	if want.Workers > 0 && (q.Workers == nil || *q.Workers != int64(want.Workers)) {
		c.Errorf("the queue does not have %d workers", want.Workers)
	}
	if want.Scheduler != "" {
		all, err := q.Schedulers(c.Context(), c.conn)
		if c.must(err); len(all) != 1 || all[0].Job != want.Scheduler || all[0].Cron != "0 3 29 2 *" || all[0].Next == 0 {
			c.Errorf("schedulers: %+v", all)
		}
	}
	if slices.Contains(q.States, j.State) {
		page, err := q.Page(c.Context(), c.conn, queues.Query{State: j.State, Count: 100})
		if c.must(err); !slices.ContainsFunc(page.Jobs, func(other queues.Job) bool { return other.ID == j.ID }) {
			c.Errorf("%s is not among the %d %s jobs", j.ID, len(page.Jobs), j.State)
		}
	}
	if want.Edit != nil {
		plan, err := queues.NewPlan(c.Context(), c.conn, &q, queues.Request{Action: queues.Retry, State: queues.Failed, IDs: []string{j.ID}, NewData: string(want.Edit)})
		c.must(err)
		progress, err := plan.Step(c.Context(), c.conn)
		if c.must(err); progress.Done != 1 {
			c.Fatalf("edit: %+v", progress)
		}
	}
}
