package queues_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/test/cluster"
)

// TestDueWhenFull follows the advice of the error that a scheduler gets, on a node at its pinned limit.
func TestDueWhenFull(t *testing.T) {
	t.Parallel()
	nodes := cluster.New(t)
	node := nodes.Add("--bootstrap-expect", "1")
	node.Through = []string{"env", "GOMEMLIMIT=64MiB"}
	node.Start()
	nodes.Leveled()
	s := connect(t, nodes, "")

	const due, future = 100, 4_000_000_000
	s.run("HSET bull:mail:meta version bullmq:6.7.0 opts.maxLenEvents 100", "SADD queues pay", "SADD rq:queues rq:queue:slow", "SADD asynq:queues go")
	for i := range due + 1 {
		id, at := fmt.Sprint("job", i), int64(1_700_000_000+i)
		if i == due {
			at = future
		}
		s.do("EVAL", `local id, at = ARGV[1], ARGV[2]
			redis.call('ZADD', 'huey.schedule.app', at, id .. string.rep('x', 50000))
			redis.call('ZADD', 'schedule', at, '{"class":"Pay","queue":"pay","args":[],"jid":"' .. id .. '"}')
			redis.call('ZADD', 'bull:mail:delayed', ARGV[3], id)
			redis.call('HSET', 'bull:mail:' .. id, 'name', 'send', 'data', '{}', 'delay', 1000)
			redis.call('ZADD', 'rq:scheduled:slow', at, id)
			redis.call('HSET', 'rq:job:' .. id, 'origin', 'slow', 'status', 'scheduled', 'data', 'x')
			redis.call('ZADD', 'asynq:{go}:scheduled', at, id)
			redis.call('HSET', 'asynq:{go}:t:' .. id, 'msg', '', 'state', 'scheduled')`, 0, id, at, at*1000*4096)
	}
	var err error
	for i := 0; err == nil; i++ {
		_, err = s.conn.Do(t.Context(), "EVAL", `for i = 1, 250 do redis.call('SADD', 'pinned', ARGV[1] .. string.rep('k', 2000) .. i) end redis.call('LPUSH', 'filler', 1)`, 0, i)
	}
	s.fails(err, nil, "the pinned limit")
	s.run("CONFIG SET work-memory 4mb")
	_, err = s.conn.Do(t.Context(), "EVAL", `local due = redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', ARGV[1])
		redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', ARGV[1]) return due`, 1, "huey.schedule.app", future-1)
	s.fails(err, nil, "trivet run-now QUEUE --due")

	request := all(queues.RunNow, queues.Delayed)
	request.Due = true
	s.run("RPOP huey.redis.app")
	for name := range strings.FieldsSeq("pay bull:mail slow go app") {
		t.Log(name)
		s.act(name, request, due)
		s.act(name, all(queues.Delete, queues.Delayed), 1)
		s.act(name, all(queues.Delete, queues.Waiting), due)
	}
}

func TestDueWithPriorities(t *testing.T) {
	t.Parallel()
	nodes := cluster.Start(t, 1)
	nodes.Leveled()
	s, request := connect(t, nodes, ""), all(queues.RunNow, queues.Delayed)
	request.Due = true
	s.run("ZPOPMIN huey.redis.app")
	for range 2 { // first only the consumer tells, and then the key
		s.run("ZADD huey.schedule.app 1 task")
		s.act("app", request, 1)
	}
	if got := s.do("EVAL", "return redis.call('ZRANGE', KEYS[1], 1, 1)[1]:sub(9)", 1, "huey.redis.app"); got != "task" {
		t.Errorf("the queue has %q", got)
	}
}

// West of UTC, huey's score is later than the task's eta.
func TestDueInAnotherZone(t *testing.T) {
	t.Parallel()
	s, request := connect(t, cluster.Start(t, 1), ""), all(queues.RunNow, queues.Delayed)
	request.Due = true
	s.run("LPUSH huey.redis.app waiting")
	const in2020 = "\x8c\x08datetime\x94\x8c\x08datetime\x94\x93\x94C\n\x07\xe4\x01\x01\x00\x00\x00\x00\x00\x00"
	s.do("ZADD", "huey.schedule.app", 1<<33, "\x80\x05\x8c\rhuey.registry\x94\x8c\x07Message\x94\x93\x94(\x8c\x01i\x94\x8c\x01n\x94"+in2020)
	s.act("app", request, 1)
}

func TestDueWithoutETA(t *testing.T) {
	t.Parallel()
	s, request := connect(t, cluster.Start(t, 1), ""), all(queues.RunNow, queues.Delayed)
	request.Due = true
	s.run("LPUSH huey.redis.app waiting")
	s.run("ZADD huey.schedule.app 0 task")
	s.act("app", request, 1)
}
