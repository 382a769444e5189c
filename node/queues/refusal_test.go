package queues_test

import (
	"fmt"
	"time"

	"github.com/trivetdb/trivet/node/queues"
)

// RQ leaves a job in its registry for some time after the job's key has expired.
func testExpiredJobs(s server) {
	now := time.Now().Unix()
	s.run("SADD rq:queues rq:queue:r", fmt.Sprintf("ZADD rq:failed:r %d kept +inf forever", now+86400),
		"HSET rq:job:kept origin r status failed", "HSET rq:job:forever origin r status failed")
	for i := range int64(50) {
		s.do("ZADD", "rq:failed:r", now-60-i, i)
		s.do("ZADD", "rq:finished:r", now-60-i, i)
	}
	q := s.queue("r")
	s.equal([]int64{*q.Failed, *q.Completed}, []int64{2, 0})
	s.same(s.peek("r", queues.Query{State: queues.Failed, Count: 1}), []string{"forever", "kept"})
	s.same(s.peek("r", queues.Query{State: queues.Completed}), nil)
	s.act("r", all(queues.Retry, queues.Failed), 2)
}

// huey would only schedule such a task again.
func testNotDue(s server) {
	const in2100 = "\x8c\x08datetime\x94\x8c\x08datetime\x94\x93\x94C\n\x08\x34\x01\x01\x00\x00\x00\x00\x00\x00"
	s.run("LPUSH huey.redis.app waiting", "ZADD huey.schedule.app 1 due")
	s.do("ZADD", "huey.schedule.app", 4102444800, "\x80\x05\x8c\rhuey.registry\x94\x8c\x07Message\x94\x93\x94(\x8c\x01i\x94\x8c\x01n\x94"+in2100)
	jobs := s.page(s.queue("app"), queues.Query{State: queues.Delayed}).Jobs
	why := jobs[1].Refused[queues.RunNow]
	s.equal([]bool{len(jobs[0].Refused) == 0, why != ""}, []bool{true, true})
	plan := s.plan("app", all(queues.RunNow, queues.Delayed))
	s.equal(plan.Refused, map[string]int64{why: 1})
	s.equal(s.execute(plan), queues.Progress{Done: 1, Refused: plan.Refused, Finished: true})
}
