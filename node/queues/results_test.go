package queues_test

import (
	"context"
	"fmt"
	"time"

	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/test/random"
)

// Among many results and other keys, each failure of a queue is listed once and retried once.
func testResults(s server) {
	s.run("SADD _kombu.binding.x task.#:^task.*?$:a", "SADD _kombu.binding.y web::b", "CONFIG SET queue-limits a=1")
	defer s.run("CONFIG SET queue-limits default")
	_, err := s.conn.Do(s.Context(), "EVAL", `for i = 1, 8000 do
		redis.call('SET', 'other' .. i, 1)
		redis.call('SET', 'celery-task-meta-' .. i, string.format('{"status":"%s","name":"t","args":[],"kwargs":{},"queue":"%s"}',
			i % 5 == 0 and 'FAILURE' or 'SUCCESS', i % 2 == 0 and 'task.one' or 'web'))
	end`, 0)
	s.check(err)
	q, g, seen, listed := s.queue("a"), random.New(s.T), map[string]bool{}, 0
	for cursor, more := "", true; more; more = cursor != "" {
		page, err := q.Page(s.Context(), s.conn, queues.Query{State: queues.Failed, Cursor: cursor, Count: 1 + g.IntN(100)})
		s.check(err)
		for _, j := range page.Jobs {
			seen[j.ID], listed = true, listed+1
		}
		cursor = page.Next
	}
	s.equal(fmt.Sprint(len(seen), listed), "800 800")
	plan, err := queues.NewPlan(s.Context(), s.conn, q, queues.Request{Action: queues.Retry, State: queues.Failed, All: true})
	s.check(err)
	s.run(`SET celery-task-meta-10 {"status":"SUCCESS"}`)
	for progress := (queues.Progress{}); !progress.Finished; {
		progress, err = plan.Step(s.Context(), s.conn)
		s.check(err)
	}
	s.equal(s.run("LLEN a")+" "+s.run("LLEN b"), "799 0")
	s.equal(s.run("GET celery-task-meta-20"), `{"status":"PENDING","name":"t","args":[],"kwargs":{},"queue":"task.one"}`)

	s.run("FLUSHALL", "SADD _kombu.binding.x #:^.*?$:any", "SADD _kombu.binding.y web::b")
	for key, refusal := range map[string]string{"b": "no such failure", "web": "may have run in another queue"} {
		s.run(`SET celery-task-meta-1 {"status":"FAILURE","name":"t","args":[],"kwargs":{},"queue":"` + key + `"}`)
		_, err = queues.NewPlan(s.Context(), s.conn, s.queue("any"), all(queues.Retry, queues.Failed))
		s.fails(err, nil, refusal)
	}
	s.run(`SET celery-task-meta-2 {"status":"FAILURE","result":{"exc_type":"E"},"name":"t","args":[],"kwargs":{},"queue":"b"}`)
	for range 2 { // the worker drops it
		named := queues.Request{Action: queues.Retry, State: queues.Failed, IDs: []string{"2"}}
		s.act("b", named, 1)
		_, err = queues.NewPlan(s.Context(), s.conn, s.queue("b"), named)
		s.fails(err, nil, "retried already")
		s.run("DEL b")
	}
	s.run("SADD shop__kombu.binding.b b::b", `SET celery-task-meta-1 {"status":"FAILURE","name":"t","args":[],"kwargs":{},"queue":"b"}`)
	_, err = queues.NewPlan(s.Context(), s.conn, s.queue("b"), all(queues.Retry, queues.Failed))
	s.fails(err, nil, "may also be those of shop_b")
}

// A scan may take longer than a request may wait.
func testSlowScan(s server) {
	_, err := s.conn.Do(s.Context(), "EVAL", "for i = 1, 10000 do redis.call('SET', i, 1) end redis.call('LPUSH', 'huey.redis.a', 1)", 0)
	s.check(err)
	s.run("COPY 1 1 DB 1") // two databases take more than two requests
	scanning := func(then func()) queues.Do {
		return func(ctx context.Context, args ...any) (any, error) {
			if args[0] == "SCAN" {
				defer then()
			}
			return s.without("QUEUE LIST").conn.Do(context.WithoutCancel(ctx), args...)
		}
	}
	slowSearch := func(db, _ int, found func(key, kind string)) (int, error) {
		time.Sleep(300 * time.Millisecond)
		if db == 0 {
			found("huey.redis.a", "list")
		}
		return 0, nil
	}
	catalog := queues.NewCatalog(func() queues.Do { return scanning(func() {}) }, slowSearch)
	for _, options := range [][]string{{"NAME", "a"}, nil} {
		v, err := catalog.Answer(s.Context(), options, nil)
		s.check(err)
		s.equal(len(v.Elems) > 0, options != nil)
	}
	finder := new(queues.Finder)
	for range 200 {
		ctx, cancel := context.WithCancel(s.Context())
		pages := 0
		all, _ := finder.Page(ctx, queues.Conn{Do: scanning(func() {
			if pages++; pages == 3 {
				cancel()
			}
		})}, queues.ListQuery{})
		if cancel(); len(all.Queues) == 1 {
			return
		}
	}
	s.Error("the scan never ends")
}

// Dead letters come before huey's results among the failed jobs, and only they have actions.
func testDeadLetters(s server) {
	const failure = "\x80\x05\x8c\x0ahuey.utils\x8c\x05Error"
	s.run("LPUSH huey.redis.h waits", "HSET huey.results.h raised "+failure,
		"ACL SETUSER plainhuey on >secret ~huey.redis.h ~huey.results.h ~huey.schedule.h +@read +@connection")
	q := s.queue("h")
	s.equal(fmt.Sprint(q.Running, q.Failed, q.States), "<nil> <nil> [waiting delayed failed completed]")
	s.same(connect(s.T, s.nodes, "plainhuey").peek("h", queues.Query{State: queues.Failed}), []string{"raised"})
	_, err := queues.NewPlan(s.Context(), s.conn, q, all(queues.Retry, queues.Failed))
	s.fails(err, queues.ErrUnsupported, "only the dead letters")

	s.run("DEL huey.redis.h")
	s.do("EVAL", `for i = 1, 1200 do
		redis.call('HSET', 'huey.lease_items.h', 'receipt' .. i, 'task' .. i)
		redis.call('ZADD', 'huey.dlq.h', '180000000000' .. 1000 + i, 'receipt' .. i)
	end`, 0)
	q = s.queue("h")
	s.equal(fmt.Sprint(*q.Running, *q.Failed), "0 1200")
	failed := s.peek("h", queues.Query{State: queues.Failed, Count: 500})
	s.same(append(failed[:1:1], failed[1199:]...), []string{"task1200", "task1", "raised"})
	s.act("h", all(queues.Retry, queues.Failed), 1200)
	s.equal(s.run("RPOP huey.redis.h 2"), "[task1 task2]")
	s.equal(s.run("EXISTS huey.lease_items.h huey.dlq.h"), 0)
	s.same(s.peek("h", queues.Query{State: queues.Failed}), []string{"raised"})
}
