package queues_test

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/test/random"
)

// child stores a BullMQ job in a state. Both jobs are given as QUEUE:ID, and the parent may be "".
func (s server) child(job, state, parent string) {
	s.Helper()
	queue, id, _ := strings.Cut(job, ":")
	s.run("HSET bull:"+queue+":meta version bullmq:6.7.0", "HSET bull:"+job+" name n")
	if key := "bull:" + queue + ":" + state; state == "wait" || state == "active" {
		s.do("LPUSH", key, id)
	} else {
		s.do("ZADD", key, 1, id)
	}
	if parent == "" {
		return
	}
	s.do("HSET", "bull:"+job, "parentKey", "bull:"+parent)
	if state == "completed" {
		s.do("HSET", "bull:"+parent+":processed", "bull:"+job, "null")
	} else {
		s.do("SADD", "bull:"+parent+":dependencies", "bull:"+job)
	}
}

// A bulk delete starts no parent unless it is told to, and its plan counts what happens to them.
func testFlows(s server) {
	for _, flows := range []int{3, 260} { // a small plan, and a large one
		for _, c := range []struct {
			parentQueue string
			choice      queues.Parents
		}{{"pay", ""}, {"ship", ""}, {"ship", queues.DeleteParents}, {"ship", queues.RunParents}, {"pay", queues.RunParents}} {
			s.run("FLUSHALL", "HSET bull:pay:meta version bullmq:6.7.0", "HSET bull:ship:meta opts.maxLenEvents 1")
			s.do("EVAL", `for i = 1, tonumber(ARGV[2]) do
				local queue = 'bull:' .. ARGV[1]
				for id, parent in pairs({['a' .. i] = 'p' .. i, ['b' .. i] = 'p' .. i, ['p' .. i] = 'g' .. i, ['g' .. i] = false}) do
					local key = (id < 'c' and 'bull:pay' or queue) .. ':' .. id
					redis.call('HSET', key, 'name', 'n')
					redis.call('ZADD', id < 'c' and 'bull:pay:failed' or queue .. ':waiting-children', 1, id)
					if parent then
						redis.call('HSET', key, 'parentKey', queue .. ':' .. parent)
						redis.call('SADD', queue .. ':' .. parent .. ':dependencies', key)
					end
				end
			end`, 0, c.parentQueue, flows)
			r := all(queues.Delete, queues.Failed)
			r.Parents = c.choice
			plan, err := queues.NewPlan(s.Context(), s.conn, s.queue("bull:pay"), r)
			if c.parentQueue == "ship" && c.choice == "" {
				s.fails(err, queues.ErrUnsupported, fmt.Sprint(2*flows, " waiting parents in bull:ship"))
				continue
			}
			s.check(err)
			want, warning, left := queues.Relatives{ParentsDeleted: int64(2 * flows)}, fmt.Sprint("deletes ", 2*flows, " parent jobs"), 0
			if c.choice == queues.RunParents {
				want, warning, left = queues.Relatives{ParentsStarted: int64(flows)}, fmt.Sprint("starts ", flows, " parent jobs"), flows
			}
			s.equal(plan.Relatives, want)
			s.equal(strings.Contains(plan.Warning, warning+" in bull:"+c.parentQueue), true)
			s.equal(s.execute(plan), queues.Progress{Done: int64(2 * flows), Finished: true, Relatives: want})
			s.equal(s.run("LLEN bull:"+c.parentQueue+":wait"), left)
			s.equal(s.run("ZCARD bull:"+c.parentQueue+":waiting-children"), left)
			s.equal(s.do("EVAL", `return #redis.call('KEYS', 'bull:*:[abpg][0-9]*')`, 0), 3*left)
		}
	}
}

func testFlowEdges(s server) {
	named := func(state queues.State, ids ...string) queues.Request {
		return queues.Request{Action: queues.Delete, State: state, IDs: ids}
	}
	// The parent would run when its other child is done.
	s.child("q:p", "waiting-children", "")
	s.child("q:busy", "active", "q:p")
	s.child("q:c", "wait", "q:p")
	s.equal(s.plan("bull:q", named(queues.Waiting, "c")).Warning, "1 parent job in bull:q will run later without the deleted children.")
	s.equal(s.execute(s.plan("bull:q", all(queues.Delete, queues.Waiting))).ParentsDeleted, 1)
	s.equal(s.run("EXISTS bull:q:p bull:q:p:dependencies bull:q:waiting-children bull:q:wait"), 0)

	// A running parent keeps its child, also if it begins to wait after the count.
	s.run("FLUSHALL")
	s.child("q:p", "active", "")
	s.child("q:c", "wait", "q:p")
	late := s.plan("bull:q", all(queues.Delete, queues.Waiting))
	s.equal(s.execute(s.plan("bull:q", all(queues.Delete, queues.Waiting))).Refused, "map[its parent is running, or is about to:1]")
	s.run("DEL bull:q:active", "ZADD bull:q:waiting-children 1 p")
	s.equal(s.execute(late).Refused, "map[a parent has begun to wait for it since the count:1]")

	// One named job lets its parent run, as Job.remove does, and the plan says so.
	plan := s.plan("bull:q", named(queues.Waiting, "c"))
	s.equal(plan.Warning, "This starts 1 parent job in bull:q without the deleted children.")
	s.equal(s.execute(plan).ParentsStarted, 1)

	// A parent that is selected with its child is counted once, and never started.
	s.run("FLUSHALL")
	s.child("q:p", "waiting-children", "")
	s.child("q:c", "delayed", "q:p")
	_, err := queues.NewPlan(s.Context(), s.conn, s.queue("bull:q"), named(queues.Delayed, "p", "c"))
	s.fails(err, queues.ErrInvalid, "would let it run")
	s.equal(s.execute(s.plan("bull:q", all(queues.Delete, queues.Delayed))), queues.Progress{Done: 1, Finished: true, Relatives: queues.Relatives{ParentsDeleted: 1}})

	// A named parent takes its finished descendants along, but not a job that has reused an ID.
	s.child("q:p", "failed", "")
	s.child("r:c", "completed", "q:p")
	s.child("r:g", "completed", "r:c")
	s.child("r:reused", "completed", "q:p")
	s.child("r:bad", "failed", "q:p")
	s.run("HDEL bull:r:reused parentKey", "DEL bull:q:p:dependencies", "ZADD bull:q:p:unsuccessful 1 bull:r:bad")
	plan = s.plan("bull:q", named(queues.Failed, "p"))
	s.equal(plan.Warning, "This also deletes 3 finished child jobs.")
	s.equal(s.execute(plan).Relatives, queues.Relatives{ChildrenDeleted: 3})
	s.equal(s.run("ZRANGE bull:r:completed 0 -1"), "[reused]")
	s.equal(s.run("EXISTS bull:r:c bull:r:c:processed bull:r:g bull:r:bad bull:r:failed"), 0)

	// A bulk retry lets a parent wait for its child again.
	s.run("FLUSHALL")
	s.child("q:p", "failed", "")
	s.child("r:c", "failed", "q:p")
	s.run("DEL bull:q:p:dependencies", "ZADD bull:q:p:unsuccessful 1 bull:r:c")
	s.equal(len(s.execute(s.plan("bull:q", all(queues.Retry, queues.Failed))).Refused), 1)
	s.act("bull:r", all(queues.Retry, queues.Failed), 1)
	s.act("bull:q", all(queues.Retry, queues.Failed), 1)
	s.equal(s.run("ZRANGE bull:q:waiting-children 0 -1")+s.run("LLEN bull:q:wait"), "[p]0")
}

// Workers and FlowProducers record no version.
func testUnversioned(s server) {
	s.run("HSET bull:q:meta opts.maxLenEvents 100", "HSET bull:q:1 name n ats 1", "HSET bull:q:2 name n ats 1 gid g", "ZADD bull:q:failed 1 1 2 2")
	_, err := queues.NewPlan(s.Context(), s.conn, s.queue("bull:q"), queues.Request{Action: queues.Pause})
	s.fails(err, queues.ErrUnsupported, "new Queue(name)")
	s.equal(s.execute(s.plan("bull:q", all(queues.Retry, queues.Failed))),
		queues.Progress{Done: 1, Refused: map[string]int64{"it is in a group of BullMQ Pro": 1}, Finished: true})
	s.equal(s.waiting("bull:q"), "[1]")
	s.run("HSET bull:q:meta paused 1")
	s.equal(strings.Contains(s.queue("bull:q").ReadOnly, "new Queue(name)"), true)
}

// A pause is reported only once it has been read back.
func testPauseObserved(s server) {
	s.failBull(1, 1)
	progress, err := s.plan("bull:mail", queues.Request{Action: queues.Pause}).Step(s.Context(), queues.Conn{Do: func(ctx context.Context, args ...any) (any, error) {
		v, err := s.conn.Do(ctx, args...)
		_, undo := s.conn.Do(ctx, "HDEL", "bull:mail:meta", "paused")
		return v, cmp.Or(err, undo)
	}})
	s.fails(err, nil, "undone the pause")
	s.equal(progress.Finished, false)
}

// A parent that is named by its ID does not overtake its children either.
func testRetryParent(s server) {
	retry := func(id string) queues.Request {
		return queues.Request{Action: queues.Retry, State: queues.Failed, IDs: []string{id}}
	}
	s.child("q:p", "failed", "")
	s.child("r:c", "failed", "q:p")
	s.run("DEL bull:q:p:dependencies", "ZADD bull:q:p:unsuccessful 1 bull:r:c")
	s.equal(s.plan("bull:q", retry("p")).Warning, "This runs 1 parent job without the results of failed children; retry the children first.")
	s.act("bull:r", retry("c"), 1)
	s.equal(s.plan("bull:q", retry("p")).Warning, "1 parent job will first wait for unfinished children.")
	s.act("bull:q", retry("p"), 1)
	s.equal(s.run("ZRANGE bull:q:waiting-children 0 -1")+s.run("LLEN bull:q:wait"), "[p]0")
}

// Parents wait for the children of the same retry, in whatever order they are named or have failed.
func testRetryOrder(s server) {
	for _, order := range []string{"cpg", "cgp", "pcg", "pgc", "gcp", "gpc"} {
		plans := []int{0, 510} // a small one, and a large one
		if !random.Long && order != "cpg" && order != "gpc" {
			plans = plans[:1]
		}
		for _, others := range plans {
			for _, named := range []bool{false, true} {
				s.run("FLUSHALL")
				s.child("q:g", "failed", "")
				s.child("q:p", "failed", "q:g")
				s.child("q:c", "failed", "q:p")
				s.run("DEL bull:q:g:dependencies bull:q:p:dependencies", "ZADD bull:q:g:unsuccessful 1 bull:q:p", "ZADD bull:q:p:unsuccessful 1 bull:q:c")
				ids := strings.Split(order, "")
				for i, id := range ids {
					s.do("ZADD", "bull:q:failed", i*505, id)
				}
				s.do("EVAL", `for i = 1, tonumber(ARGV[1]) do
					redis.call('HSET', 'bull:q:' .. i, 'name', 'n')
					redis.call('ZADD', 'bull:q:failed', i, i)
				end return 1`, 0, others)
				r, warning := all(queues.Retry, queues.Failed), ""
				if named {
					for i := range others {
						ids = append(ids, fmt.Sprint(i+1))
					}
					r.All, r.IDs, warning = false, ids, "2 parent jobs will first wait for unfinished children."
				}
				plan := s.plan("bull:q", r)
				s.equal(plan.Warning, warning)
				rehearsed, err := plan.Rehearse(s.Context(), s.conn)
				s.check(err)
				s.equal(len(rehearsed.Refused), 0)
				s.equal(s.execute(plan).Done, others+3)
				s.equal(s.run("ZCARD bull:q:waiting-children")+" "+s.run("LLEN bull:q:wait"), fmt.Sprint("2 ", others+1))
			}
		}
	}
}

// A parent whose failed child was deleted is retried by its ID, and BullMQ can then complete it.
func testDeletedChild(s server) {
	s.child("q:p", "failed", "")
	s.run("ZADD bull:q:p:unsuccessful 1 bull:r:c")
	refused := s.execute(s.plan("bull:q", all(queues.Retry, queues.Failed))).Refused
	s.equal(refused["it had failed children that were deleted; name it by its ID to run it without them"], 1)
	s.equal(s.run("EXISTS bull:q:p:unsuccessful"), "1")
	plan := s.plan("bull:q", queues.Request{Action: queues.Retry, State: queues.Failed, IDs: []string{"p"}})
	s.equal(plan.Warning, "This runs 1 parent job without the results of deleted children.")
	s.equal(s.execute(plan).Done, 1)
	s.equal(s.run("LRANGE bull:q:wait 0 -1")+s.run("EXISTS bull:q:p:unsuccessful"), "[p]0")
}

// RQ runs a dependent of a deleted job if another of its dependencies is still to finish.
func testOtherDependencies(s server) {
	s.run("SADD rq:queues rq:queue:q", "RPUSH rq:queue:q a b", "HSET rq:job:a status queued", "HSET rq:job:b status queued",
		"HSET rq:job:other status queued", "HSET rq:job:done status finished")
	for id, needs := range map[string]string{"runs": "a other", "after": "runs", "both": "a b", "late": "a done expired", "blocked": "a other late"} {
		s.run("HSET rq:job:"+id+" status deferred", "SADD rq:job::"+id+":dependencies "+needs)
		for need := range strings.FieldsSeq(needs) {
			s.do("SADD", "rq:job:"+need+":dependents", id)
		}
	}
	s.equal(s.plan("q", all(queues.Delete, queues.Waiting)).Warning,
		"This lets 1 dependent job run without the deleted jobs, once the other dependencies finish: runs. "+
			"This leaves 3 dependent jobs deferred forever, waiting for the deleted jobs: blocked, both, late.")
}

// A refusal names the key, whether the plan or the script meets it.
func testDeniedParent(s server) {
	s.child("q:p", "waiting-children", "")
	s.child("r:c", "wait", "q:p")
	s.run("ACL SETUSER nanny on >secret ~bull:r:* +eval +@read +@write +@connection")
	nanny, r := connect(s.T, s.nodes, "nanny"), all(queues.Delete, queues.Waiting)
	r.Parents = queues.DeleteParents
	_, err := queues.NewPlan(s.Context(), nanny.conn, s.queue("bull:r"), r)
	s.fails(err, nil, "bull:q:p:dependencies")
	_, err = s.plan("bull:r", r).Step(s.Context(), nanny.conn)
	s.fails(err, nil, "NOPERM this user may not run SISMEMBER on the key bull:q:p:dependencies")
}

// The plan counts each job that RQ would leave deferred, unless it is deleted too.
func testDependents(s server) {
	s.run("SADD rq:queues rq:queue:q", "RPUSH rq:queue:q a b", "ZADD rq:deferred:q 1 both 1 next",
		"SADD rq:job:a:dependents both expired canceled", "SADD rq:job:b:dependents both", "SADD rq:job:both:dependents next",
		"HSET rq:job:both status deferred", "HSET rq:job:next status deferred", "HSET rq:job:canceled status canceled")
	s.equal(s.plan("q", all(queues.Delete, queues.Waiting)).Warning,
		"This leaves 2 dependent jobs deferred forever, waiting for the deleted jobs: both, next.")
	s.equal(s.plan("q", all(queues.Delete, queues.Delayed)).Warning, "That includes 2 deferred jobs, waiting for other jobs.")
}
