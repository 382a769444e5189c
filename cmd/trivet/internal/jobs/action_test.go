//go:build servers

package jobs

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/change"
	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/random"
)

var requests = map[string]queues.Request{
	"retry":          {Action: queues.Retry, State: queues.Failed, All: true},
	"run-now":        {Action: queues.RunNow, State: queues.Delayed, All: true},
	"delete-failed":  {Action: queues.Delete, State: queues.Failed, All: true},
	"delete-delayed": {Action: queues.Delete, State: queues.Delayed, All: true},
	"purge":          {Action: queues.Delete, State: queues.Waiting, All: true},
	"move":           {Action: queues.Move, State: queues.Waiting, All: true},
	"pause":          {Action: queues.Pause},
	"resume":         {Action: queues.Resume},
}

// A bench is a node with the queues of one case.
type bench struct {
	*testing.T
	addr   string
	client *redis.Client
}

func startBench(t *testing.T) bench {
	nodes := cluster.Start(t, 1)
	nodes.Leveled()
	client := nodes.Nodes[0].Client()
	t.Cleanup(func() { client.Close() })
	return bench{t, nodes.Nodes[0].Redis, client}
}

func (b bench) run(name string, f func(bench)) {
	b.Run(name, func(t *testing.T) {
		b.T = t
		b.send([]any{"FLUSHALL"})
		f(b)
	})
}

func (b bench) send(commands ...[]any) []any {
	b.Helper()
	pipe := b.client.Pipeline()
	for _, args := range commands {
		pipe.Do(b.Context(), args...)
	}
	sent, _ := pipe.Exec(b.Context())
	replies := make([]any, len(sent))
	for i, cmd := range sent {
		if err := cmd.Err(); err != nil && err != redis.Nil {
			b.Fatalf("%.100v: %v", cmd.Args(), err)
		}
		replies[i] = cmd.(*redis.Cmd).Val()
	}
	return replies
}

// addQueue gives a queue n jobs in one state, and two in the others.
func (b bench) addQueue(l layout, queue string, state queues.State, n int) {
	if l.register != "" {
		b.send(fill(l.register, queue, ""))
	}
	for s := range l.add {
		if s == state {
			b.send(l.seed(queue, s, n)...)
		} else {
			b.send(l.seed(queue, s, 2)...)
		}
	}
}

var jobID = regexp.MustCompile(`job-\w+-[a-z]+-\d+`)

// A spot is where a job is, and in which form.
type spot struct {
	key, text string
	hasData   bool
}

// census finds all jobs without the help of package queues, and fails if one is in two places.
func (b bench) census(leased ...string) map[string]spot {
	b.Helper()
	var keys []string
	var reads [][]any
	for kind, read := range map[string]string{"list": "LRANGE QUEUE 0 -1", "zset": "ZRANGE QUEUE 0 -1", "stream": "XRANGE QUEUE - +"} {
		for key := range b.client.ScanType(b.Context(), 0, "*", 5000, kind).Iterator().Vals(b.Context()) {
			if !strings.HasSuffix(key, ":events") && !slices.Contains(keys, key) {
				keys, reads = append(keys, key), append(reads, fill(read, key, ""))
			}
		}
	}
	for _, key := range leased {
		keys, reads = append(keys, key+" (delayed)"), append(reads, []any{"QUEUE", "PEEK", key, "delayed", "COUNT", 1000})
	}
	all := map[string]spot{}
	for i, reply := range b.send(reads...) {
		elements, _ := reply.([]any)
		for _, e := range elements {
			if parts, ok := e.([]any); ok { // without the ID of the entry or lease
				e = parts[1]
			}
			text := fmt.Sprint(e)
			id := jobID.FindString(text)
			if other, twice := all[id]; twice {
				b.Fatalf("%s is in %s and in %s", id, other.key, keys[i])
			}
			if id != "" {
				all[id] = spot{key: keys[i], text: text}
			}
		}
	}
	for _, key := range b.client.Keys(b.Context(), "*job-*").Val() {
		s := all[jobID.FindString(key)]
		s.hasData = true
		all[jobID.FindString(key)] = s
	}
	return all
}

// digest returns all keys with their values.
func (b bench) digest() string {
	var dumps [][]any
	for _, key := range slices.Sorted(slices.Values(b.client.Keys(b.Context(), "*").Val())) {
		dumps = append(dumps, []any{"DUMP", key})
	}
	return fmt.Sprint(dumps, b.send(dumps...))
}

// A call is one run of a job command.
type call struct {
	library, queue, to string
	request            queues.Request
	dryRun, decline    bool
	afterBatch         func() (stop bool)
}

// pausing is a context that Execute consults after each batch.
type pausing struct {
	context.Context
	stop func() bool
}

func (p pausing) Err() error {
	if p.stop != nil && p.stop() {
		return context.Canceled
	}
	return nil
}

func (b bench) call(c call) (string, error) {
	s, err := Connect(b.Context(), &admin.Client{Addresses: []string{b.addr}})
	if err != nil {
		b.Fatal(err)
	}
	defer s.Close()
	q, err := s.Lookup(b.Context(), Target{Library: c.library, Name: c.queue})
	if err != nil {
		b.Fatal(err)
	}
	var out strings.Builder
	err = change.Run(b.Context(), change.Options{DryRun: c.dryRun, Out: &out, Err: &out}, func(ctx context.Context) (*change.Plan, error) {
		if c.request.Action == queues.Move {
			to, err := s.Destination(ctx, &q, c.to)
			if err != nil {
				return nil, err
			}
			c.request.To = &to
		}
		p, err := s.Look(ctx, Action{Queue: &q, Request: c.request, DryRun: c.dryRun, Ask: func(string) bool { return !c.decline }, Out: &out, Err: &out})
		if err == nil {
			act := p.Act
			p.Act = func(ctx context.Context) error { return act(pausing{ctx, c.afterBatch}) }
		}
		return p, err
	})
	return out.String(), err
}

var reportedCount = regexp.MustCompile(`(?m)^(?:retried|queued|deleted|moved) (\d+) `)

func reported(out string) int {
	m := reportedCount.FindStringSubmatch(out)
	if m == nil {
		return -1
	}
	n, _ := strconv.Atoi(m[1])
	return n
}

// TestEveryAction runs each action on each layout: as a dry run, declined, interrupted, and to its
// end. After each batch, which is where a killed command stops, every job must be in its old or
// its new place.
func TestEveryAction(t *testing.T) {
	t.Parallel()
	b := startBench(t)
	for _, name := range slices.Sorted(maps.Keys(layouts)) {
		for _, command := range slices.Sorted(maps.Keys(requests)) {
			large := random.Long || slices.Contains(largeCases[name], command)
			b.run(name+"/"+command, func(b bench) { b.testAction(layouts[name], command, large) })
		}
	}
}

// largeCases has the actions that get enough jobs to be interrupted. With the tag long, all do.
var largeCases = map[string][]string{
	"asynq": {"retry"}, "bullmq5": {"run-now"}, "bullmq6": {"delete-failed"}, "rq": {"delete-delayed", "purge"},
	"sidekiq": {"retry"}, "leases": {"run-now"}, "celery": {"move"}, "huey": {"purge"}, "taskiq stream": {"move"},
}

func (b bench) testAction(l layout, command string, large bool) {
	r, supported, n := requests[command], slices.Contains(strings.Fields(l.can), command), 2
	if supported && large {
		n = 530 // a large plan, even after the interruption
	}
	// The node remembers which lists were used with leases.
	own, other := "own", "other"
	var leased []string
	if l.library == queues.Leases {
		own, other = "leased", "leased2"
		leased = []string{own, other}
	}
	b.addQueue(l, own, r.State, n)
	b.addQueue(l, other, r.State, 3)
	before, digest := b.census(leased...), b.digest()
	c := call{library: l.library, queue: l.nameOf(own), to: l.nameOf(other), request: r}

	dry := c
	dry.dryRun = true
	plan, err := b.call(dry)
	if (err == nil) != supported || b.digest() != digest {
		b.Fatalf("the dry run has changed data, or has the wrong status: %v\n%s", err, plan)
	}
	if !supported || r.Action != queues.Move { // a move between known queues does not ask
		refused := c
		refused.decline = supported
		if out, err := b.call(refused); err == nil || out != "" || b.digest() != digest {
			b.Fatalf("a refusal has changed data, or printed %q with the error %v", out, err)
		}
	}
	switch {
	case !supported:
		return
	case !r.All:
		b.testPause(c, l.key(own, queues.Waiting), before, leased)
		return
	case !strings.Contains(plan, fmt.Sprintf(" %d %s jobs of ", n, r.State)) || strings.Contains(plan, "lost:\n  nothing") == (r.Action == queues.Delete || strings.Contains(plan, "drop these tasks")):
		b.Errorf("the plan is\n%s", plan)
	}

	// done counts the jobs that have reached their new place, and checks that all others are unchanged.
	done := func() (count int) {
		now := b.census(leased...)
		for id, old := range before {
			got, want := now[id], spot{l.key(own, queues.Waiting), now[id].text, old.hasData}
			switch r.Action {
			case queues.Delete:
				want = spot{}
			case queues.Move:
				want.key, want.text = l.key(other, queues.Waiting), strings.Replace(old.text, own+`"`, other+`"`, 1)
			}
			if got == want && strings.HasPrefix(id, fmt.Sprintf("job-%s-%s-", own, r.State)) {
				count++
			} else if got != old {
				b.Fatalf("%s was %+v, and is %+v", id, old, got)
			}
		}
		return count
	}
	if !large {
		if out, err := b.call(c); err != nil || done() != n || reported(out) != n {
			b.Errorf("%d of %d jobs are done, and the command says %q, %v", done(), n, out, err)
		}
		return
	}
	batches := 0
	c.afterBatch = func() bool { done(); batches++; return batches == 2 }
	out, err := b.call(c)
	first := done()
	if err == nil || first == 0 || first == n || reported(out) != first {
		b.Fatalf("after an interruption %d jobs are done, and the command says %q, %v", first, out, err)
	}
	out, err = b.call(c)
	if total := done(); err != nil || total != n || reported(out) != n-first || batches < 4 {
		b.Errorf("%d and then %d of %d jobs are done in %d batches, and the command says %q, %v", first, total, n, batches, out, err)
	}
}

func (b bench) testPause(c call, key string, before map[string]spot, leased []string) {
	want := c.request.Action
	for _, c.request.Action = range []queues.Action{queues.Pause, want} {
		if out, err := b.call(c); err != nil || !strings.HasSuffix(out, pastTense[c.request.Action]+" "+c.queue+"\n") {
			b.Errorf("%q, %v", out, err)
		}
	}
	marks := b.send([]any{"HEXISTS", "bull:own:meta", "paused"}, []any{"EXISTS", "rq:suspended", "asynq:{own}:paused"})
	atServer := strings.Contains(fmt.Sprint(b.send([]any{"QUEUE", "INFO", key})), "paused")
	defer b.send([]any{"QUEUE", "RESUME", key}) // it would outlast the flush
	if paused := slices.Contains(marks, any(int64(1))) || atServer; paused != (want == queues.Pause) {
		b.Errorf("after %s, the marks of a pause are %v, and the server's pause is %v", want, marks, atServer)
	}
	now := b.census(leased...)
	for id, old := range before {
		if got := now[id]; got != old && (want != queues.Pause || got.key != "bull:own:paused") {
			b.Errorf("%s was %+v, and is %+v", id, old, got)
		}
	}
}

// TestEveryMove moves the jobs of each library to each other one: directly, and by way of a plain list.
func TestEveryMove(t *testing.T) {
	t.Parallel()
	b, move := startBench(t), requests["move"]
	formats, cases := []string{"celery", "sidekiq", "huey", "taskiq"}, 0
	for _, source := range formats {
		from := layouts[source]
		for _, target := range append(formats, "leases", "rq", "bullmq6", "new") {
			for _, parked := range []bool{false, true} {
				if parked && (target == "leases" || target == "new") { // anything can go from a plain list to those
					continue
				}
				cases++ // the node remembers the lists of earlier cases
				old, fresh := fmt.Sprint("old", cases), fmt.Sprint("fresh", cases)
				b.run(fmt.Sprintf("%s/%s/parked=%v", source, target, parked), func(b bench) {
					b.addQueue(from, old, queues.Waiting, 3)
					to, exists := layouts[target]
					if exists {
						b.addQueue(to, fresh, queues.Waiting, 1)
					} else {
						to = from
					}
					c, before := call{library: source, queue: from.nameOf(old), to: to.nameOf(fresh), request: move}, b.census()
					if parked {
						b.send([]any{"RPUSH", "parked", "filler"})
						if _, err := b.call(call{library: source, queue: c.queue, to: "parked", request: move}); err != nil {
							b.Fatal(err)
						}
						b.send([]any{"LPOP", "parked"})
						c.library, c.queue = "", "parked"
					}
					digest := b.digest()
					out, err := b.call(c)
					if to.library != from.library {
						if err == nil || out != "" || b.digest() != digest {
							b.Errorf("a move between libraries: %q, %v", out, err)
						}
						return
					}
					now := b.census()
					for i := range 3 {
						id := fmt.Sprintf("job-%s-waiting-%d", old, i)
						want := spot{key: to.key(fresh, queues.Waiting), text: strings.Replace(before[id].text, old+`"`, fresh+`"`, 1)}
						if now[id] != want || err != nil {
							b.Errorf("%+v, want %+v: %v", now[id], want, err)
						}
						// Workers take the jobs in their old order, and the library's tools find the queue.
						if got := b.client.LIndex(b.Context(), want.key, int64(2-i)).Val(); got != want.text {
							b.Errorf("job %d is %s", i, got)
						}
					}
					if to.register != "" && b.send(fill(to.register, fresh, ""))[0] != int64(0) {
						b.Errorf("the new queue is not registered")
					}
				})
			}
		}
	}
}

// TestDryRunPredictsRefusals compares dry runs with real ones, for jobs that only the script refuses.
func TestDryRunPredictsRefusals(t *testing.T) {
	t.Parallel()
	b := startBench(t)
	const parent = "HSET bull:q:p name n;ZADD bull:q:failed 9 p;"
	const child = "HSET bull:q:c name n parentKey bull:q:p;ZADD bull:q:failed 0 c;"
	for name, c := range map[string]struct{ command, setup, refusal string }{
		"scheduler":      {"delete-delayed", "ZADD bull:q:repeat 5 s;ZADD bull:q:delayed 1 repeat:s:5;HSET bull:q:repeat:s:5 name n rjk s", "job scheduler"},
		"locked":         {"delete-failed", parent + "SET bull:q:p:lock 1", "locked"},
		"no data":        {"run-now", "ZADD bull:q:delayed 1 lost", "data is missing"},
		"wrong type":     {"retry", parent + "SET bull:q:events text", "WRONGTYPE"},
		"failed child":   {"retry", parent + "ZADD bull:q:p:unsuccessful 1 bull:r:c", "failed children"},
		"one child left": {"retry", parent + child + "ZADD bull:q:p:unsuccessful 1 bull:q:c 1 bull:r:c", "failed children"},
		"retried child":  {"retry", parent + child + "ZADD bull:q:p:unsuccessful 1 bull:q:c", ""},
		"deleted child":  {"delete-failed", parent + child + "SADD bull:q:p:dependencies bull:q:c", ""},
	} {
		for _, others := range []int{0, 510} { // which put a child and its parent into different scripts
			b.run(fmt.Sprint(name, "/", others), func(b bench) {
				b.addQueue(layouts["bullmq6"], "q", requests[c.command].State, others)
				for command := range strings.SplitSeq(c.setup, ";") {
					b.send(fill(command, "", ""))
				}
				run, digest := call{queue: "bull:q", request: requests[c.command], dryRun: true}, b.digest()
				plan, predicted := b.call(run)
				if b.digest() != digest {
					b.Error("the dry run has changed data")
				}
				run.dryRun = false
				_, err := b.call(run)
				if (err == nil) != (c.refusal == "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
					b.Fatalf("the real run: %v", err)
				}
				if got := strings.Replace(fmt.Sprint(predicted), "would not be", "were not", 1); !strings.HasPrefix(got, fmt.Sprint(err)) {
					b.Errorf("the dry run says %v, and the real one %v", predicted, err)
				}
				if name == "scheduler" && others == 0 && !strings.Contains(plan, "change:\n  nothing\nWould be lost:\n  nothing") {
					b.Errorf("the plan is\n%s", plan)
				}
			})
		}
	}
}
