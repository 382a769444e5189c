//go:build libraries

package libraries

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/test/cluster"
)

// TestQueues checks that package queues recognizes the queue of each library, and reads its
// jobs: first some that wait while there is no worker, then those at work.
func TestQueues(t *testing.T) {
	for _, l := range libraries {
		if l.name == "taskiq-pubsub" {
			continue // it publishes jobs, and keeps none
		}
		t.Run(l.name, func(t *testing.T) {
			tools := l.install(t, url)
			node := cluster.Start(t, 1).Nodes[0]
			c := redis.NewClient(&redis.Options{Addr: node.Redis, Protocol: 2})
			defer c.Close()
			conn := c.Conn()
			defer conn.Close()
			do := func(ctx context.Context, args ...any) (any, error) {
				v, err := conn.Do(ctx, args...).Result()
				if err == redis.Nil {
					err = nil
				}
				return v, err
			}
			s := &scenario{t: t, library: l, mode: url, dir: t.TempDir(), only: node.Redis, tools: tools}
			s.env = append(s.environment(), tools.env...)
			if l.name == "saq" { // its producer waits for each job
				s.work()
			}
			s.produce("JOBS=40")
			q := seen(t, do, l, "jobs wait", func(q queues.Queue) bool { return q.Waiting != nil && *q.Waiting >= 1 || l.name == "saq" })
			page, err := q.Page(t.Context(), queues.Conn{Do: do}, queues.Query{State: queues.Waiting, Count: 3})
			jobs := page.Jobs
			if err != nil || l.name != "saq" && len(jobs) == 0 {
				t.Fatalf("%d jobs, %v", len(jobs), err)
			}
			for _, j := range jobs {
				t.Logf("%s %s at %.1f: %s %s", j.ID, j.Name, j.At, j.Data, j.Error)
				if j.ID == "" || j.Name == "" && l.name != "bee-queue" || j.Data == nil { // bee-queue's jobs have no names
					t.Errorf("not decoded: %+v", j)
				}
				if age := float64(time.Now().UnixMilli())/1000 - j.At; j.At != 0 && (age < -1 || age > 300) {
					t.Errorf("made %.0f s ago", age)
				}
			}
			if l.name != "saq" {
				if q.Oldest == nil || *q.Oldest > 300 || q.In == nil || *q.In == 0 {
					t.Errorf("oldest %v, in %v", show(q.Oldest), show(q.In))
				}
				s.workAfterPause(q, queues.Conn{Do: do})
			}
			seen(t, do, l, "jobs leave", func(q queues.Queue) bool {
				return q.Out != nil && *q.Out > 0 || q.Out == nil && q.Waiting != nil && *q.Waiting == 0 // a stream keeps them
			})
		})
	}
}

// workAfterPause starts the workers. If it is the server that pauses their queue, they first find it paused.
func (s *scenario) workAfterPause(q queues.Queue, conn queues.Conn) {
	t := s.t
	if !q.Pausable || !q.PausesAtServer() {
		s.work()
		return
	}
	act := func(action queues.Action) {
		plan, err := queues.NewPlan(t.Context(), conn, &q, queues.Request{Action: action})
		if err == nil {
			_, err = plan.Step(t.Context(), conn)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	clients := func() int {
		list, _ := conn.Do(t.Context(), "CLIENT", "LIST")
		return strings.Count(fmt.Sprint(list), "\n")
	}
	act(queues.Pause)
	before := clients()
	s.work()
	s.until("the workers connect", func(*ledger) bool { return clients() >= before+len(s.workers)-1 })
	time.Sleep(3 * time.Second) // gives a worker that ignores the pause time to show it
	if ran := len(read(t, s.dir).runs); ran > 0 {
		t.Errorf("%d jobs of a paused queue have run", ran)
	}
	act(queues.Resume)
}

func show(f *float64) any {
	if f == nil {
		return nil
	}
	return *f
}

// seen waits until the queue of a library is found and is as it should be.
func seen(t *testing.T, do queues.Do, l library, what string, ok func(queues.Queue) bool) queues.Queue {
	t.Helper()
	var last []queues.Queue
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		page, err := new(queues.Finder).Page(t.Context(), queues.Conn{Do: do}, queues.ListQuery{})
		if err != nil {
			t.Fatal(err)
		}
		last = page.Queues
		for _, q := range last {
			if q.Library == known(l) && ok(q) {
				if len(last) > 1 {
					t.Errorf("also found: %+v", last)
				}
				return q
			}
		}
	}
	t.Fatalf("never: %s; there are %+v", what, last)
	return queues.Queue{}
}

// known returns what package queues calls a library.
func known(l library) string {
	switch l.name {
	case "node-redis":
		return "bullmq"
	case "taskiq-list", "taskiq-stream":
		return "taskiq"
	}
	return l.name
}
