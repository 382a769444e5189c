package queues_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/node/queues"
)

func testMove(s server) {
	s.bindCelery("\x06\x16", "slow", "fast")
	s.run("LPUSH slow 1 2 3 4 5", "LPUSH fast 101 102 103", "RPUSH plain a b", "HSET settings a 1", "XADD log * a 1")
	s.failBull(1, 1)
	s.mustMove("slow", "fast", 2, 2)
	s.equal(s.waiting("fast"), "[101 102 103 1 2]")
	s.mustMove("slow", "plain", 0, 3)
	s.equal(s.waiting("plain"), "[a b 3 4 5]")
	for to, text := range map[string]string{
		"fast": "already", "settings": "settings is a hash", "log": "log is a stream", "bull:mail": "use its own tools", "*": "name one of them",
	} {
		_, err := s.move("fast", to, 0)
		s.fails(err, nil, text)
	}
	plan, err := s.move("fast", "sloww", 0)
	s.check(err)
	s.equal(plan.Creates, true)
	s.equal(plan.Warning+" "+plan.Question, "No queue is called sloww, so no worker may be reading it; did you mean slow? Move 5 waiting jobs of fast to sloww?")
	plan, err = s.move("fast", "slow", 0)
	s.check(err)
	s.equal(plan.Creates, false)
}

func testStream(s server) {
	for _, id := range []string{"1", "2", "3", "4", "5", "6", "7", "8"} {
		s.run("XADD ev " + id + " n " + id + " a x n again")
	}
	s.run("XGROUP CREATE ev g 0", "XREADGROUP GROUP g c COUNT 5 STREAMS ev >", "XACK ev g 1-0")
	s.mustMove("ev", "other", 1, 1)
	if got := s.run("XRANGE other - +"); !strings.Contains(got, "[n 6 a x n again]") {
		s.Errorf("moved %s", got)
	}
	s.equal(*s.queue("ev").Waiting, 2)

	// A worker takes one of the two jobs while the user is asked.
	plan := s.plan("ev", all(queues.Delete, queues.Waiting))
	s.equal(plan.Question, "Delete 2 waiting jobs of ev permanently?")
	s.run("XREADGROUP GROUP g c COUNT 1 STREAMS ev >", "XADD ev 9 n 9")
	s.equal(s.execute(plan), queues.Progress{Done: 1, Gone: 1, Finished: true})
	s.equal(s.run("XLEN ev"), 7)
	s.equal(s.waiting("ev"), "[9-0]")

	// What waits for one group stays while another one works on it.
	s.run("XGROUP CREATE ev slow 0")
	s.act("ev", all(queues.Delete, queues.Waiting), 2)
	s.equal(s.peek("ev", queues.Query{State: queues.Running}), "[2-0 3-0 4-0 5-0 7-0]")

	// Nothing waits for a group at the end of its stream, whatever its count of entries says.
	s.run("XADD caught 1 n 1", "XADD caught 2 n 2", "XGROUP CREATE caught g $ ENTRIESREAD 1")
	s.equal(*s.queue("caught").Waiting, 0)
}

func testLeases(s server) {
	s.run("LPUSH mail:dead d1 d2 d3 d4 d5", "LPUSH mail w1", "QUEUE ADD mail l1 DELAY 100000", "QUEUE ADD mail l2 DELAY 200000")
	s.equal(s.peek("mail", queues.Query{State: queues.Failed}), "[d5 d4 d3 d2 d1]")
	s.equal(s.waiting("mail:dead"), "[d5 d4 d3 d2 d1]")
	s.mustMove("mail:dead", "mail", 1, 1)
	s.equal(s.waiting("mail"), "[w1 d5]")

	dead := s.page(s.queue("mail"), queues.Query{State: queues.Failed}).Jobs
	s.act("mail", queues.Request{Action: queues.Delete, State: queues.Failed, Refs: []string{dead[1].Ref}}, 1)
	s.act("mail", all(queues.Retry, queues.Failed), 3)
	delayed := s.page(s.queue("mail"), queues.Query{State: queues.Delayed}).Jobs
	s.act("mail", queues.Request{Action: queues.RunNow, State: queues.Delayed, IDs: []string{delayed[1].ID}}, 1)
	s.act("mail", all(queues.Delete, queues.Delayed), 1)
	for _, want := range []string{"w1", "d5", "d1", "d2", "d4", "l2"} {
		if got := s.run("QUEUE TAKE 1 mail LEASE 100000"); !strings.Contains(got, " "+want+" 1]") {
			s.Errorf("a worker gets %s, want %s", got, want)
		}
	}
	q := s.queue("mail")
	s.equal([]int64{*q.Waiting, *q.Running, *q.Delayed, *q.Failed}, "[0 6 0 0]")

	// No reply has to hold all delayed jobs.
	s.do("EVAL", `for i = 1, 1200 do redis.call('QUEUE', 'ADD', 'later', i, 'DELAY', 1000000 + i) end`, 0)
	largest, do := 0, s.conn.Do
	s.conn.Do = func(ctx context.Context, args ...any) (any, error) {
		v, err := do(ctx, args...)
		if jobs, _ := v.([]any); args[0] == "QUEUE" && args[1] == "PEEK" {
			largest = max(largest, len(jobs))
		}
		return v, err
	}
	last := s.page(s.queue("later"), queues.Query{State: queues.Delayed, Offset: 1199, Count: 2}).Jobs
	if len(last) != 1 || last[0].Raw != "1200" || largest > 2 {
		s.Errorf("the last page is %+v, and took a reply of %d jobs", last, largest)
	}
	s.act("later", all(queues.RunNow, queues.Delayed), 1200)
	s.equal(s.run("LLEN later"), 1200)

	// Dead jobs can be retried after the node has forgotten their queue.
	s.run("LPUSH idle:dead job")
	s.act("idle", all(queues.Retry, queues.Failed), 1)
}

// What the server has set aside goes back to its key as it is, whatever its library.
func testSetAside(s server) {
	s.run("LPUSH mail next", "LPUSH mail:dead large", "LPUSH huey.redis.app:dead task")
	for _, key := range []string{"mail", "huey.redis.app"} {
		s.act(key+":dead", all(queues.Retry, queues.Waiting), 1)
		s.equal(s.run("EXISTS "+key+":dead"), 0)
	}
	s.equal(s.run("LRANGE mail 0 -1"), "[large next]")
	s.equal(s.run("LRANGE huey.redis.app 0 -1"), "[task]")
}

// A queue whose library cannot pause is paused at all its keys.
func testPauseAtServer(s server) {
	s.run("LPUSH plain job", "LPUSH huey.redis.app job", "XADD events 1 n 1", "XGROUP CREATE events g 0")
	s.do("SADD", "_kombu.binding.mail", "mail\x06\x16\x06\x16mail")
	s.do("LPUSH", "mail\x06\x163", "job")
	for name, take := range map[string][]any{
		"plain": {"RPOP", "plain"}, "huey.redis.app": {"RPOP", "huey.redis.app"}, "mail": {"RPOP", "mail\x06\x163"},
		"events": {"XREADGROUP", "GROUP", "g", "c", "STREAMS", "events", ">"},
	} {
		s.equal(*s.queue(name).Paused, false)
		s.act(name, queues.Request{Action: queues.Pause}, 0)
		if q := s.queue(name); !*q.Paused || s.do(take...) != "<nil>" || *q.Waiting != 1 {
			s.Errorf("%s is not paused", name)
		}
		s.act(name, queues.Request{Action: queues.Resume}, 0)
		if *s.queue(name).Paused || s.do(take...) == "<nil>" {
			s.Errorf("%s is still paused", name)
		}
	}
}

// A plain list is shown, and filled, in the order in which its workers take it.
func testHead(s server) {
	for push, pop := range map[string]string{"LPUSH": "BRPOP jobs 1", "RPUSH": "LMOVE jobs running LEFT LEFT"} {
		s.run("DEL jobs", push+" jobs 1 2 3", pop, "LREM jobs 1 none", "RPUSH more 4 5")
		s.mustMove("more", "jobs", 2, 2)
		s.equal(s.waiting("jobs"), "[2 3 4 5]")
		if got := s.run(pop); !strings.Contains(got, "2") {
			s.Errorf("%s: a worker gets %s", push, got)
		}
	}
}

// Neither a small plan, which keeps its jobs, nor a large one, which looks for them again, touches
// jobs that have failed since the count, even at an earlier time or for a second time.
func testOnlyCounted(s server) {
	for _, jobs := range []int{30, 1300} {
		s.run("FLUSHALL")
		s.failBull(1, jobs)
		plan := s.plan("bull:mail", all(queues.Retry, queues.Failed))
		s.equal(plan.Count, jobs)
		s.failBull(jobs+1, jobs+5)
		s.run("ZADD bull:mail:failed 1 early", "HSET bull:mail:early name send",
			"ZADD bull:mail:failed 9999 0000001", "ZREM bull:mail:failed 0000002", "DEL bull:mail:0000003")
		s.equal(s.execute(plan), queues.Progress{Done: int64(jobs - 3), Gone: 2, Refused: map[string]int64{"its data is missing": 1}, Finished: true})
		s.same(s.peek("bull:mail", queues.Query{State: queues.Failed}), slices.Concat(ids(1, 1), ids(jobs+5, jobs+1), ids(3, 3), []string{"early"}))
		s.same(s.waiting("bull:mail"), ids(4, jobs))
		s.equal(s.execute(plan).Done, jobs-3) // more steps do nothing
	}
}

// A large plan keeps its place in a list that workers and producers use between its steps.
func testLargeList(s server) {
	s.do("EVAL", `for i = 1, 1500 do redis.call('RPUSH', 'mixed', i % 2 == 0 and 'spam' or 'keep' .. i) end`, 0)
	r := all(queues.Delete, queues.Waiting)
	r.Search = "spam"
	plan := s.plan("mixed", r)
	s.equal(plan.Count, 750)
	var progress queues.Progress
	added := 0
	for ; !progress.Finished; added++ {
		var err error
		progress, err = plan.Step(s.Context(), s.conn)
		s.check(err)
		s.run("LPOP mixed", "RPUSH mixed spam")
	}
	s.equal(progress, queues.Progress{Done: 750, Finished: true})
	left := s.waiting("mixed")
	s.equal(len(left), 750)
	s.equal(slices.Index(left, "spam"), 750-added)

	s.do("EVAL", `for i = 1, 1200 do redis.call('LPUSH', 'mail:dead', string.format('%07d', i)) end`, 0)
	s.run("QUEUE ADD mail later DELAY 100000")
	r = all(queues.Retry, queues.Failed)
	r.Limit = 700
	s.act("mail", r, 700)
	s.same(s.waiting("mail"), ids(501, 1200))
}

func testRequests(s server) {
	s.failBull(1, 3)
	s.run("ZADD bull:mail:waiting-children 1 parent", "SADD queues default", "ZADD retry 1 {}")
	retry := func(change func(*queues.Request)) queues.Request {
		r := queues.Request{Action: queues.Retry, State: queues.Failed}
		change(&r)
		return r
	}
	for _, c := range []struct {
		r    queues.Request
		kind error
		text string
	}{
		{retry(func(*queues.Request) {}), queues.ErrInvalid, "name some jobs"},
		{retry(func(r *queues.Request) { r.All, r.IDs = true, ids(1, 1) }), queues.ErrInvalid, "not both"},
		{retry(func(r *queues.Request) { r.Search, r.IDs = "x", ids(1, 1) }), queues.ErrInvalid, "cannot be combined"},
		{retry(func(r *queues.Request) { r.IDs = []string{"7"} }), queues.ErrNotFound, "no failed job 7"},
		{all("explode", queues.Failed), queues.ErrInvalid, "explode"},
		{all(queues.Delete, ""), queues.ErrInvalid, "state"},
		{all(queues.Release, queues.Failed), queues.ErrUnsupported, "failed jobs"},
		{queues.Request{Action: queues.Delete, State: queues.Failed, All: true, Abandoned: true}, queues.ErrInvalid, "abandoned"},
		{queues.Request{Action: queues.RunNow, State: queues.Delayed, IDs: []string{"parent"}}, queues.ErrNotFound, "waits for other jobs"},
	} {
		_, err := queues.NewPlan(s.Context(), s.conn, s.queue("bull:mail"), c.r)
		s.fails(err, c.kind, c.text)
	}
	_, err := queues.NewPlan(s.Context(), s.conn, s.queue("*"), queues.Request{Action: queues.Pause})
	s.fails(err, queues.ErrUnsupported, "cannot be paused")
	s.act("bull:mail", all(queues.RunNow, queues.Delayed), 0)
	plan := s.plan("bull:mail", retry(func(r *queues.Request) { r.IDs = []string{"0000002", "7", "0000002"} }))
	s.equal(plan.Question, "Retry 1 failed job of bull:mail?")
	s.equal(plan.Missing, "[7]")
}

// BullMQ 5 keeps the jobs of a paused queue in another list, and retries without the priority.
func testBullMQ5(s server) {
	s.failBull(1, 1)
	s.run("HSET bull:mail:meta version bullmq:5.81.6", "HSET bull:mail:0000001 priority 3", "LPUSH bull:mail:wait first", "ZADD bull:mail:marker 0 0")
	s.act("bull:mail", queues.Request{Action: queues.Pause}, 0)
	s.equal(*s.queue("bull:mail").Paused, true)
	s.act("bull:mail", all(queues.Retry, queues.Failed), 1)
	s.equal(s.run("LRANGE bull:mail:paused 0 -1"), "[0000001 first]")
	s.equal(s.run("EXISTS bull:mail:wait bull:mail:marker"), 0)
	s.run("LPUSH bull:mail:wait last") // as a producer of version 6 does
	s.act("bull:mail", queues.Request{Action: queues.Resume}, 0)
	s.equal(*s.queue("bull:mail").Paused, false)
	s.equal(s.run("LRANGE bull:mail:wait 0 -1"), "[last 0000001 first]")
	s.equal(s.run("EXISTS bull:mail:paused bull:mail:marker"), 1)
}

func testSidekiq(s server) {
	s.run("SADD queues a b", "ZADD dead 1 nonsense",
		`ZADD dead 2 {"class":"Pay","queue":"c","jid":"j1","args":[12345678901234567890,"<é>",[],{}],"retry_count":3,"created_at":1766000000000}`)
	plan := s.plan("*", all(queues.Retry, queues.Failed))
	s.equal(plan.Question, "Retry 2 failed jobs of all sidekiq queues?")
	if p := s.execute(plan); p.Done != 1 || len(p.Refused) != 1 {
		s.Errorf("%+v", p)
	}
	job := s.run("LINDEX queue:c 0")
	if !strings.Contains(job, `[12345678901234567890,"<é>",[],{}]`) || !strings.Contains(job, `"retry_count":2`) || strings.Contains(job, ".") {
		s.Errorf("retried as %s", job)
	}
	s.equal(s.waiting("c"), "[j1]")
	s.equal(s.run("ZRANGE dead 0 -1"), "[nonsense]")
}

// A job stays as it is if any of its writes is not allowed or cannot succeed, and the node logs that.
func testAtomic(s server) {
	s.failBull(1, 3)
	s.run("ACL SETUSER clerk on >secret ~bull:* +eval +@read +@write +@connection -xadd")
	clerk := connect(s.T, s.nodes, "clerk")
	plan := clerk.plan("bull:mail", all(queues.Retry, queues.Failed))
	_, err := plan.Step(s.Context(), clerk.conn)
	s.fails(err, nil, "NOPERM this user may not run XADD on the key bull:mail:events")
	s.equal(s.run("ZCARD bull:mail:failed"), 3)
	s.equal(s.run("HEXISTS bull:mail:0000001 failedReason"), 1)

	s.run("ACL SETUSER clerk +xadd -zscore")
	_, err = plan.Step(s.Context(), clerk.conn)
	s.fails(err, nil, "NOPERM this user may not run ZSCORE on the key bull:mail:failed")

	s.run("ACL SETUSER clerk +zscore", "HSET bull:mail:0000002 priority 1", "SET bull:mail:prioritized oops")
	progress, err := plan.Step(s.Context(), clerk.conn)
	s.fails(err, nil, "WRONGTYPE bull:mail:prioritized is a string")
	s.equal(progress.Done, 1)
	s.equal(s.run("ZCARD bull:mail:failed"), 2)
	s.run("DEL bull:mail:prioritized")
	s.equal(clerk.execute(plan), queues.Progress{Done: 3, Finished: true})

	// A user who may not read the jobs cannot select them by their errors.
	s.run("ACL SETUSER clerk -hgetall")
	r := all(queues.Delete, queues.Waiting)
	r.Search = "0"
	_, err = queues.NewPlan(s.Context(), clerk.conn, clerk.queue("bull:mail"), r)
	s.fails(err, nil, "NOPERM")

	log, err := os.ReadFile(s.node.Log)
	s.check(err)
	var lines []string
	for line := range strings.Lines(string(log)) {
		if _, rest, found := strings.Cut(line, "user=clerk client=127.0.0.1:"); found && strings.Contains(line, "job action") {
			_, rest, _ = strings.Cut(strings.TrimSpace(rest), " ")
			lines = append(lines, rest)
		}
	}
	const start = "db=0 action=retry library=bullmq queue=bull:mail state=failed "
	s.same(lines, []string{
		start + `ids="0000001 0000002 0000003" jobs=0 outcome=NOPERM`,
		start + `ids="0000001 0000002 0000003" jobs=0 outcome=NOPERM`,
		start + `ids="0000001 0000002 0000003" jobs=1 outcome=WRONGTYPE`,
		start + `ids="0000002 0000003" jobs=2 outcome=ok`,
	})
}

// A step whose reply is lost is not repeated, because it would take equal jobs that were not counted.
func testLostReply(s server) {
	s.run("RPUSH same x x x x")
	r := all(queues.Delete, queues.Waiting)
	r.Limit = 2
	plan := s.plan("same", r)
	_, err := plan.Step(s.Context(), queues.Conn{Do: func(ctx context.Context, args ...any) (any, error) {
		s.do(args...)
		return nil, io.EOF
	}})
	s.fails(err, nil, "EOF; the outcome for 2 jobs is unknown")
	s.equal(len(s.execute(plan).Refused), 1)
	s.equal(s.run("LLEN same"), 2)
}

// Deleting failed jobs is the way out of a full cluster.
func testFull(s server) {
	s.failBull(1, 20)
	s.run("CONFIG SET maxmemory 1")
	defer s.run("CONFIG SET maxmemory 0")
	s.act("bull:mail", all(queues.Delete, queues.Failed), 20)
}

// BullMQ itself does not delete these jobs, and a job that is left alone does not end the plan.
func testBullMQGuards(s server) {
	s.failBull(1, 3)
	s.run("SET bull:mail:0000001:lock token", "ZADD bull:mail:repeat 1766000000000 daily",
		"ZADD bull:mail:failed 1 repeat:daily:1766000000000 2 meta", "HSET bull:mail:repeat:daily:1766000000000 name send rjk daily")
	s.equal(s.execute(s.plan("bull:mail", all(queues.Delete, queues.Failed))), queues.Progress{Done: 2, Finished: true, Refused: map[string]int64{
		"a worker has locked it": 1, "it is the next run of a job scheduler": 1, "its key does not hold a job": 1,
	}})
	s.run("ZADD bull:mail:delayed 1 repeat:daily:4000000000000 2 later", "HSET bull:mail:repeat:daily:4000000000000 name send", "HSET bull:mail:later name send")
	s.act("bull:mail", all(queues.RunNow, queues.Delayed), 1)
	s.equal(s.run("LINDEX bull:mail:wait 0"), "later")
}

// RQ still lists a job as failed after its ID was enqueued again.
func testReusedIDs(s server) {
	for _, status := range []string{"queued", "scheduled", "started", "deferred", "finished"} {
		s.run("SADD rq:queues rq:queue:r", "ZADD rq:failed:r 4000000000 j", "HSET rq:job:j origin r data x status "+status)
		s.equal(s.execute(s.plan("r", all(queues.Retry, queues.Failed))).Done, 0)
		s.act("r", all(queues.Delete, queues.Failed), 1)
		s.equal(s.run("HGET rq:job:j status"), status)
	}
	s.run("RPUSH rq:queue:r j j j j k", "HSET rq:job:j status queued", "HSET rq:job:k origin r status queued", "ZADD rq:executions:k 1 run")
	s.act("r", queues.Request{Action: queues.Delete, State: queues.Waiting, All: true, Limit: 2}, 2)
	s.equal(s.run("EXISTS rq:job:j"), 1)
	s.act("r", all(queues.Delete, queues.Waiting), 3)
	s.equal(s.run("EXISTS rq:queue:r rq:job:j")+s.run("EXISTS rq:job:k"), "01")
	s.run("ZADD rq:failed:r 4000000000 k", "HSET rq:job:k status failed", "SADD rq:job:k:dependents d", "EXPIRE rq:job:k:dependents 900")
	s.act("r", all(queues.Retry, queues.Failed), 1)
	s.equal(s.run("TTL rq:job:k:dependents"), -1)
	s.run("ZADD rq:deferred:r 1 d", "HSET rq:job:d origin r status deferred")
	s.act("r", all(queues.Delete, queues.Delayed), 1)
	s.equal(s.run("EXISTS rq:job:d"), 0)
}

func testSeparatorInName(s server) {
	for _, sep := range []string{":", "::", "_", "."} {
		name := "mail" + sep + "eu"
		s.run("SADD _kombu.binding."+name+" "+name+sep+sep+name, "LPUSH "+name+" a", "LPUSH "+name+sep+"3 b")
		s.act(name, all(queues.Delete, queues.Waiting), 2)
	}
}

// Large jobs are read and moved a few at a time, because the console limits the size of a reply.
func testLargeJobs(s server) {
	s.do("EVAL", `for i = 1, 40 do redis.call('RPUSH', 'large', i .. string.rep('x', 200000)) end`, 0)
	do := s.conn.Do
	s.conn.Do = func(ctx context.Context, args ...any) (any, error) {
		v, err := do(ctx, args...)
		if size := len(fmt.Sprint(args, v)); size > 2<<20 {
			s.Errorf("%v and its reply have %d bytes", args[0], size)
		}
		return v, err
	}
	s.mustMove("large", "other", 0, 40)
	s.equal(len(s.waiting("other")), 40)

	// Batches have grown by the time that they reach these.
	s.do("EVAL", `for i = 1, 200 do redis.call('RPUSH', 'late', i .. string.rep('x', i > 100 and i <= 104 and 15e5 or 1)) end`, 0)
	s.conn.Do = func(ctx context.Context, args ...any) (any, error) {
		if size := len(fmt.Sprint(args...)); size > 5<<20 {
			s.Errorf("%v has %d bytes", args[0], size)
		}
		return do(ctx, args...)
	}
	s.mustMove("late", "later", 0, 200)

	s.conn.Do = func(ctx context.Context, args ...any) (any, error) { // as beside a backlog
		v, err := do(ctx, args...)
		if len(fmt.Sprint(v)) > 5<<20 {
			return nil, errors.New("ERR command ended without effect: it would need more than the 5 MB that the setting work-memory allows")
		}
		return v, err
	}
	s.mustMove("later", "latest", 0, 200)
}
