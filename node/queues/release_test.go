package queues_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/test/cluster"
)

// test/libraries releases the jobs of real workers. These cases are about what is hard to time there.

var releaseAbandoned = queues.Request{Action: queues.Release, State: queues.Running, All: true, Abandoned: true}

// A job that a worker has taken again since the count stays with that worker.
func testTakenAgain(s server) {
	for _, c := range []struct {
		queue, again string
		layout       []string
	}{
		{"bull:mail", "SET bull:mail:1:lock token", []string{"HSET bull:mail:meta version bullmq:6.7.0", "LPUSH bull:mail:active 1", "HSET bull:mail:1 name a"}},
		{"pay", "ZADD asynq:{pay}:lease 9e9 1", []string{"SADD asynq:queues pay", "LPUSH asynq:{pay}:active 1", "HSET asynq:{pay}:t:1 state active", "ZADD asynq:{pay}:lease 1e9 1"}},
		{"queues:default", `ZADD queues:default:reserved 9e9 {"attempts":1}`, []string{`ZADD queues:default:reserved 1e9 {"attempts":1}`}},
		{"default", `HSET host:work thread {"queue":"default","payload":{"class":"B","args":[]}}`, []string{
			"SADD queues default", "SADD processes host", "HSET host busy 1 beat 1e9", `HSET host:work thread {"queue":"default","payload":{"class":"A","args":[]}}`,
		}},
	} {
		s.run(c.layout...)
		plan := s.plan(c.queue, releaseAbandoned)
		s.equal(plan.Count, 1)
		s.run(c.again)
		s.equal(s.execute(plan).Done, 0)
		q := s.queue(c.queue)
		s.equal(fmt.Sprint(c.queue, " ", *q.Waiting, *q.Running), c.queue+" 0 1")
	}
}

// A locked job is deleted like any other of a flow.
func testRunningChild(s server) {
	s.run("HSET bull:mail:meta version bullmq:6.7.0", "LPUSH bull:mail:active c", "SET bull:mail:c:lock token", "HSET bull:mail:c name a parentKey bull:mail:p",
		"HSET bull:mail:p name b", "ZADD bull:mail:waiting-children 1 p", "SADD bull:mail:p:dependencies bull:mail:c")
	plan := s.plan("bull:mail", queues.Request{Action: queues.Delete, State: queues.Running, IDs: []string{"c"}})
	s.equal(plan.Warning, "This includes 1 job whose worker may be alive. A live worker is not stopped. This starts 1 parent job in bull:mail without the deleted children.")
	s.equal(s.execute(plan).Done, 1)
	s.equal(s.waiting("bull:mail"), "[p]")
	s.equal(s.run("EXISTS bull:mail:c bull:mail:c:lock"), 0)
}

// fetch records a task as a worker of Celery does.
func (s server) fetch(queue, id string, at time.Time) {
	s.Helper()
	s.do("SADD", "_kombu.binding."+queue, queue+"\x06\x16\x06\x16"+queue)
	s.do("HSET", "unacked", id, fmt.Sprintf(`[{"n":1.50,"headers":{"id":%q},"properties":{"delivery_info":{"redelivered":false}}},"",%q]`, id, queue))
	s.do("ZADD", "unacked_index", float64(at.UnixMicro())/1e6, id)
}

func testCeleryTakers(s server) {
	s.fetch("mail", "before the node", time.Now().Add(-time.Hour))
	s.fetch("mail", "old", time.Now())
	s.fetch("mail", "second", time.Now().Add(time.Millisecond))
	s.fetch("other", "foreign", time.Now())
	time.Sleep(3 * time.Second) // a connection may have taken what is less old than that
	worker := connect(s.T, s.nodes, "")
	worker.run("BRPOP mail 0.01")
	busy := connect(s.T, s.nodes, "") // it has more queues than CLIENT LIST shows
	busy.run("BRPOP " + strings.Repeat("x", 1100) + " many 0.01")
	s.fetch("mail", "new", time.Now())
	s.fetch("many", "hidden", time.Now())
	time.Sleep(3 * time.Second) // until then, any task may have a worker

	s.equal(s.plan("many", releaseAbandoned).Held, 1)
	busy.run("BRPOP few 0.01")
	s.equal(s.plan("many", releaseAbandoned).Held, 0)

	plan := s.plan("mail", releaseAbandoned)
	s.equal(plan.Held, 2)
	s.equal(s.execute(plan).Done, 2)
	s.equal(s.waiting("mail"), "[old second]")
	s.equal(s.run("LINDEX mail -1"), `{"n":1.50,"headers":{"redelivered": true, "id":"old"},"properties":{"delivery_info":{"redelivered":true}}}`)
	s.equal(s.run("ZCARD unacked_index"), 4)
	s.equal(s.run("HLEN unacked"), 4)
}

// A task keeps its priority, as far as a list for that is known to be read.
func testReleasedPriority(s server) {
	s.run("RPUSH steps\x06\x166 taken", "RPOP steps\x06\x166", "SADD _kombu.binding.steps steps\x06\x16\x06\x16steps")
	for _, priority := range []int{2, 8} {
		s.do("HSET", "unacked", priority, fmt.Sprintf(`[{"properties":{"priority":%d,"delivery_info":{}}},"","steps"]`, priority))
		s.do("ZADD", "unacked_index", 1, priority)
	}
	s.act("steps", all(queues.Release, queues.Running), 2)
	s.equal(s.run("LRANGE steps\x06\x166 0 -1"), `[{"properties":{"priority":8,"delivery_info":{"redelivered": true}}}]`)
	s.equal(s.run("LLEN steps"), 1)
}

func testSetAsideWithPriority(s server) {
	s.run("ZADD huey.redis.app:dead -5 task")
	s.act("huey.redis.app:dead", all(queues.Retry, queues.Waiting), 1)
	s.equal(s.run("ZSCORE huey.redis.app task"), -5)
}

// The workers of a node that is silent, down or has restarted may be alive.
func TestWorkersOfStoppedNode(t *testing.T) {
	t.Parallel()
	nodes := cluster.Steady(t, 3)
	leader, stopped := nodes.Settled(), nodes.Nodes[1]
	if leader == stopped {
		stopped = nodes.Nodes[2]
	}
	s := connect(t, nodes, "")
	s.fetch("mail", "task", time.Now())
	abandoned := func(context.Context) bool { return s.plan("mail", releaseAbandoned).Count == 1 }
	nodes.Until("the task is abandoned", cluster.Patience, abandoned)
	s.run("RPUSH plain job", "QUEUE PAUSE plain")
	s.queue("plain")
	s.run("DEL plain")
	nodes.Until("the metrics show that, and a pause", cluster.Patience, func(context.Context) bool {
		reply, err := http.Get("http://" + leader.HTTP + "/metrics")
		s.check(err)
		defer reply.Body.Close()
		text, err := io.ReadAll(reply.Body)
		s.check(err)
		return strings.Contains(string(text), `trivet_queue_abandoned_jobs{db="0",library="celery",queue="mail"} 1`) &&
			strings.Contains(string(text), `trivet_queue_paused{db="0",library="list",queue="plain"} 1`)
	})

	stopped.Suspend()
	s.equal(abandoned(t.Context()), false)
	stopped.Kill()
	s.equal(abandoned(t.Context()), false)
	stopped.Start()
	nodes.Settled()
	s.equal(abandoned(t.Context()), false)
	s.fetch("mail", "later", time.Now())
	nodes.Until("a later task is abandoned", cluster.Patience, abandoned)
}
