package queues_test

import (
	"bytes"
	"compress/zlib"
	"encoding/base64"
	"fmt"
	"slices"

	"github.com/trivetdb/trivet/node/queues"
)

func testPaging(s server) {
	s.failBull(1, 95)
	s.same(s.peek("bull:mail", queues.Query{State: queues.Failed, Count: 7}), ids(95, 1))
	q := s.queue("bull:mail")
	page := s.page(q, queues.Query{State: queues.Failed, Offset: 90, Count: 5})
	s.same(labels(page.Jobs), ids(5, 1))
	s.equal(page.Total, 95)
	s.equal(page.Next, "")
	s.equal(len(s.page(q, queues.Query{State: queues.Failed, Offset: 95}).Jobs), 0)
	_, err := q.Page(s.Context(), s.conn, queues.Query{State: queues.Failed, Cursor: "nonsense"})
	s.fails(err, queues.ErrInvalid, "cursor")

	s.run("RPUSH bull:mail:0000003:logs one two", `HSET bull:mail:0000003 stacktrace ["first","last"] finishedOn 5000`)
	for _, name := range []string{"0000003", page.Jobs[2].Ref} {
		j, err := q.Job(s.Context(), s.conn, queues.Failed, name)
		s.check(err)
		s.equal(fmt.Sprint(j.Error, "|", j.Stack, "|", j.Attempts, j.FailedAt, j.Log), "Timeout after 3 ms|last|2 5 [one two]")
	}
	_, err = q.Job(s.Context(), s.conn, queues.Waiting, "0000003")
	s.fails(err, queues.ErrNotFound, "no waiting job 0000003")

	// Pages cross from one key to the next, and work for sets, streams and leases too.
	s.run("LPUSH bull:mail:wait a b c", "ZADD bull:mail:prioritized 1 d 2 e", "LPUSH bull:mail:paused f")
	s.equal(s.peek("bull:mail", queues.Query{State: queues.Waiting, Count: 2}), "[a b c d e f]")
	s.equal(s.peek("bull:mail", queues.Query{State: queues.Waiting, Count: 2, Offset: 4}), "[e f]")
	s.do("EVAL", `for i = 1, 150 do
		local id = string.format('%07d', i)
		redis.call('SADD', 'bq:q:failed', id)
		redis.call('XADD', 'events', i .. '-0', 'n', i)
		redis.call('QUEUE', 'ADD', 'later', id, 'DELAY', 1000000 + i)
	end`, 0)
	s.same(slices.Sorted(slices.Values(s.peek("q", queues.Query{State: queues.Failed, Count: 40}))), ids(1, 150))
	s.equal(len(s.peek("events", queues.Query{State: queues.Waiting, Count: 40, Offset: 30})), 120)
	s.equal(len(slices.Compact(s.peek("later", queues.Query{State: queues.Delayed, Count: 40}))), 150)
}

// The next page starts behind the last job, whatever has come and gone before it.
func testPagingWhileChanging(s server) {
	s.failBull(1, 60)
	q, query := s.queue("bull:mail"), queues.Query{State: queues.Failed, Count: 5}
	next := func() []string {
		page := s.page(q, query)
		query.Cursor = page.Next
		return labels(page.Jobs)
	}
	s.same(next(), ids(60, 56))
	s.failBull(61, 100)
	s.same(next(), ids(55, 51))
	s.run("ZREMRANGEBYRANK bull:mail:failed 50 -1")
	s.same(next(), ids(50, 46))

	s.run("RPUSH list a b c d e f g h i j k l")
	q, query = s.queue("list"), queues.Query{State: queues.Waiting, Count: 3}
	s.equal(next(), "[a b c]")
	s.run("LPOP list 2")
	s.equal(next(), "[d e f]")
	s.run("LPUSH list x y z")
	s.equal(next(), "[g h i]")
	s.run("LPOP list 11")
	s.equal(next(), "[k l]")
}

func testSearch(s server) {
	const jobs = 6300
	s.failBull(1, jobs)
	q := s.queue("bull:mail")
	query := queues.Query{State: queues.Failed, Filter: queues.Filter{Search: "AFTER 3 ms"}}
	page := s.page(q, query)
	if len(page.Jobs) > 0 || page.Next == "" || page.Scanned >= jobs {
		s.Errorf("one call has scanned %d jobs and found %d", page.Scanned, len(page.Jobs))
	}
	query.Cursor = page.Next
	s.same(labels(s.page(q, query).Jobs), ids(3, 3))

	query = queues.Query{State: queues.Failed, Filter: queues.Filter{Search: "0000001"}, Count: 1}
	s.same(labels(s.page(q, query).Jobs), ids(1, 1)) // on the first page, though it is the oldest

	s.run("ZREMRANGEBYRANK bull:mail:failed 31 -1")
	s.same(s.peek("bull:mail", query), ids(1, 1))
	groups, err := q.Errors(s.Context(), s.conn, queues.Failed, "")
	s.check(err)
	var summary []string
	for _, g := range groups.Groups {
		summary = append(summary, fmt.Sprint(g.Count, " ", g.Error, " ", g.Example.ID))
	}
	s.same(summary, []string{"11 HTTP 501 0000031", "10 Timeout after # ms 0000030", "10 HTTP 502 0000029"})
	r := all(queues.Delete, queues.Failed)
	r.Group = groups.Groups[1].ID
	s.act("bull:mail", r, 10)
	s.equal(len(s.peek("bull:mail", queues.Query{State: queues.Failed, Filter: queues.Filter{Search: "timeout"}})), 0)
	s.equal(s.run("EXISTS bull:mail:0000003 bull:mail:0000004"), 1)
}

func compress(text string) []byte {
	var b bytes.Buffer
	w := zlib.NewWriter(&b)
	w.Write([]byte(text))
	w.Close()
	return b.Bytes()
}

func testRQError(s server) {
	const traceback = "Traceback (most recent call last):\n  File \"pay.py\", line 3, in charge\n    order['card']\nKeyError: 'card'\nsecond line\n"
	s.run("SADD rq:queues rq:queue:pay", "ZADD rq:failed:pay 1 old +inf new")
	s.do("HSET", "rq:job:old", "origin", "pay", "exc_info", compress(traceback))
	s.do("HSET", "rq:job:new", "origin", "pay")
	s.do("XADD", "rq:results:new", "*", "type", 2, "exc_string", base64.StdEncoding.EncodeToString(compress(traceback)))
	jobs := s.page(s.queue("pay"), queues.Query{State: queues.Failed}).Jobs
	s.equal(labels(jobs), "[new old]")
	for _, j := range jobs {
		s.equal(j.Error, "KeyError: 'card'\nsecond line")
		s.equal(j.Stack, traceback)
	}
	s.act("pay", queues.Request{Action: queues.Retry, State: queues.Failed, Refs: []string{jobs[0].Ref, jobs[1].Ref}}, 2)
	s.equal(s.waiting("pay"), "[old new]")
}
