package queues_test

import (
	"fmt"
	"strings"

	"github.com/trivetdb/trivet/node/queues"
)

// The generated tests of every action and every move are in cmd/trivet/internal/jobs.

func testReroute(s server) {
	const task = `{ "headers": {"routing_key": "slow"}, "properties": {"delivery_info": { "exchange" : %s,"routing_key":%s } }, "n": 1.0}`
	s.bindCelery(":", "slow")
	s.do("LPUSH", "slow:3", fmt.Sprintf(task, `"topics"`, "null"))
	s.mustMove("slow", `qu"ick`, 0, 1)
	s.equal(s.run(`LRANGE qu"ick:3 0 -1`), "["+fmt.Sprintf(task, `""`, `"qu\"ick"`)+"]")
	s.equal(*s.queue(`qu"ick`).Waiting, 1)

	const activeJob = `{"class":"Wrapper","wrapped":"Pay","queue":"Q","args":[{"queue_name":"Q","arguments":[{"queue":"old"}]}]}`
	s.run("SADD queues old", "LPUSH queue:old "+strings.ReplaceAll(activeJob, "Q", "old"))
	s.mustMove("old", "queue:new", 0, 1)
	s.equal(s.run("LINDEX queue:new 0"), strings.ReplaceAll(activeJob, "Q", "new"))
	s.equal(s.run("SISMEMBER queues new"), 1)
}

func testForeignJobs(s server) {
	const task = `{"properties":{"delivery_info":{"exchange":"","routing_key":"tasks"}}}`
	s.bindCelery("\x06\x16", "tasks")
	s.run("LPUSH tasks "+task, "RPUSH mixed "+task+" text", "RPUSH texts a b", "RPUSH spare "+task, `RPUSH ruby {"class":"Pay","args":[]}`, "RPUSH huey.redis.app x")
	for _, c := range [][3]string{
		{"tasks", "huey.redis.empty", "a queue of huey"}, {"tasks", "queue:empty", "a queue of sidekiq"}, {"tasks", "taskiq", "a queue of taskiq"},
		{"spare", "huey.redis.empty", "a queue of huey"}, {"tasks", "ruby", "a queue of sidekiq"}, {"ruby", "spare", "a queue of celery"},
		{"mixed", "tasks", "not in the format of celery"}, {"tasks", "", "name one"}, {"tasks", "\xff", "UTF-8"},
	} {
		_, err := s.move(c[0], c[1], 0)
		s.fails(err, nil, c[2])
	}
	plan, err := s.move("texts", "app", 0) // huey may have another serializer
	s.check(err)
	s.equal(plan.Unrecognized, 2)
	plan, err = s.move("spare", "texts", 0)
	s.check(err)
	s.equal(strings.Contains(plan.Warning, "back to the old queue"), true)
	s.mustMove("mixed", "tasks", 1, 1)
	s.mustMove("texts", "queue:plain", 0, 2)
	s.equal(s.run("EXISTS queues"), 0)
}

// Sidekiq does not list a queue that has only scheduled jobs.
func testSharedSets(s server) {
	s.run("SADD queues default")
	for i, queue := range []string{"billing", "default", "billing", "default"} {
		s.do("ZADD", "schedule", i, fmt.Sprintf(`{"class":"Pay","args":[],"jid":"j%d","queue":%q}`, i, queue))
	}
	names, _ := s.list()
	s.same(names, []string{"sidekiq *", "sidekiq default"})
	s.equal(s.peek("default", queues.Query{State: queues.Delayed, Count: 1}), "[j1 j3]")
	_, err := queues.NewPlan(s.Context(), s.conn, s.queue("default"), queues.Request{Action: queues.Delete, State: queues.Delayed, IDs: []string{"j0"}})
	s.fails(err, queues.ErrNotFound, "does not belong to default")
	r := all(queues.RunNow, queues.Delayed)
	r.Limit = 1
	s.act("default", r, 1)
	s.equal(s.waiting("default"), "[j1]")
	plan := s.plan("default", all(queues.Delete, queues.Delayed))
	s.equal(plan.Warning, "This leaves alone 2 delayed jobs of other queues. The queue called * has them all.")
	s.equal(s.execute(plan).Done, 1)
	s.act("*", all(queues.RunNow, queues.Delayed), 2)
	s.equal(s.waiting("billing"), "[j0 j2]")
}

func testUniqueLocks(s server) {
	s.run("SADD queues export")
	for digest, holders := range map[string]string{"own": "own 1", "shared": "shared 1 other 1", "taken": "other 1", "timed": "timed 1"} {
		lock := map[bool]string{true: "until_expired", false: "until_executed"}[digest == "timed"]
		s.run(fmt.Sprintf(`LPUSH queue:export {"class":"E","args":[],"jid":%q,"lock":%q,"lock_digest":"uniquejobs:%[1]s"}`, digest, lock),
			"HSET uniquejobs:"+digest+":LOCKED "+holders, "SET uniquejobs:"+digest+" 1", "ZADD uniquejobs:digests 1 uniquejobs:"+digest)
	}
	plan := s.plan("export", all(queues.Delete, queues.Waiting))
	s.equal(plan.Warning, "This releases the unique locks of 3 jobs. The unique locks of 1 job stay, and block equal jobs until they expire.")
	s.equal(s.execute(plan).Done, 4)
	s.equal(s.run("EXISTS uniquejobs:own uniquejobs:own:LOCKED"), 0)
	s.equal(s.run("HKEYS uniquejobs:shared:LOCKED"), "[other]")
	s.equal(s.run("ZRANGE uniquejobs:digests 0 -1"), "[uniquejobs:shared uniquejobs:taken uniquejobs:timed]")
}

// A new name becomes a queue that the library reads, or is refused. It never becomes a plain list.
func testNewNames(s server) {
	s.run("LPUSH huey.redis.ha 1 2 3")
	s.mustMove("ha", "my-app", 1, 1)
	s.mustMove("ha", "huey.redis.my.app", 1, 1)
	s.equal(s.run("LRANGE huey.redis.myapp 0 -1"), "[2 1]")
	s.run("ZADD huey.schedule.idle 1 task")
	_, err := s.move("ha", "idle", 0)
	s.fails(err, queues.ErrUnsupported, "cannot tell whether idle has priorities")
	s.run("RPUSH app_queues:a x", "RPUSH app_queues:a:notify 1", "RPUSH app_queues:urgent:notify 1", "SADD shop:queues a urgent", "ZADD shop:dead 1 x", "RPUSH shop:queue:a x")
	for _, prefix := range []string{"app_queues:", "shop:"} {
		_, err = s.move(prefix+"a", "urgent", 0)
		s.fails(err, queues.ErrNotFound, prefix+"urgent")
	}
	s.bindCelery(":", "slow")
	for _, c := range [][3]string{{"ha", "h-a", "already"}, {"ha", "--", "huey cannot have"}, {"slow", "very:slow", "celery cannot have"}} {
		_, err := s.move(c[0], c[1], 0)
		s.fails(err, queues.ErrInvalid, c[2])
	}
}

// A Celery queue with a global_keyprefix is listed as plain lists, which actions must not mistake for the queue.
func testPrefixedCelery(s server) {
	const task = `{"properties":{"delivery_info":{"exchange":"","routing_key":"slow"}}}`
	for _, sep := range []string{"\x06\x16", ":"} {
		s.run("FLUSHALL", "SADD app:_kombu.binding.slow slow"+sep+sep+"slow", "SADD app:_kombu.binding.celery fast"+sep+sep+"fast",
			"LPUSH app:slow "+task, "LPUSH app:slow"+sep+"3 "+task+" "+task)
		names, _ := s.list()
		s.same(names, []string{"celery app:*", "celery app:fast", "celery app:slow"})
		s.mustMove("app:slow", "app:fast", 2, 2)
		s.equal(s.do("LINDEX", "app:fast"+sep+"3", 0), strings.Replace(task, "slow", "fast", 1))
		created := fmt.Sprint("new", len(sep)) // the node remembers a list that was emptied
		s.mustMove("app:slow", "app:"+created, 0, 1)
		s.equal(s.do("SMEMBERS", "app:_kombu.binding."+created), []string{created + sep + sep + created})
		// Jobs can be parked, and go on to any queue.
		s.mustMove("app:fast", "parked", 1, 1)
		s.mustMove("parked", "app:slow", 0, 1)
		s.equal(s.run("LINDEX app:slow 0"), task)

		s.run("LPUSH unbound "+task, "LPUSH unbound\x06\x163 "+task)
		for _, key := range []string{"unacked", "app:unacked_index", "_kombu.binding.x", "queues:a:notify"} {
			_, err := s.move("unbound", key, 0)
			s.fails(err, queues.ErrInvalid, "needs for itself")
		}
		s.run("LPUSH orders_unacked " + task)
		s.mustMove("unbound", "orders_unacked", 1, 1)
		s.mustMove("unbound", "app:slow", 0, 1)
	}
}

// Neither a list that is gone nor a registry that the user may not read makes a plain list of a library's queue.
func testNoPlainList(s server) {
	s.run("SADD queues slow", `LPUSH queue:slow {"class":"A","args":[],"jid":"j","queue":"slow"}`, "RPUSH fast x", "DEL fast")
	s.mustMove("slow", "fast", 0, 1)
	s.equal(s.run("LLEN queue:fast"), 1)

	s.run("SADD _kombu.binding.team team::team", "LPUSH team a", "LPUSH team:3 b", "ACL SETUSER team on >secret ~team* +@read +@connection")
	q := connect(s.T, s.nodes, "team").queue("team")
	s.equal(q.Library, "celery")
	s.equal(*q.Waiting, 2)
}
