package queues_test

import "github.com/trivetdb/trivet/node/queues"

// The limits go by package layouts, and the listing by the libraries' adapters. Both must see the same queues.
func testLayoutsAgree(s server) {
	s.bindCelery("\x06\x16", "celery")
	s.bindCelery(":", "images")
	s.run("LPUSH celery a", "LPUSH celery\x06\x163 b", "LPUSH images a", "LPUSH images:9 b", "LPUSH huey.redis.h a b",
		"SADD rq:queues rq:queue:r", "RPUSH rq:queue:r a b", "SADD app:queues app:queue:p", "RPUSH app:queue:p a b",
		"LPUSH asynq:{a}:pending a b", "RPUSH saq:s:queued a b",
		"SADD queues low", "LPUSH queue:low a b", "SADD shop:queues high", "LPUSH shop:queue:high a b",
		"HSET bull:m:meta version bullmq:5.58.0", "LPUSH bull:m:wait a", "ZADD bull:m:prioritized 1 b",
		"SET bq:bee:id 2", "LPUSH bq:bee:waiting a b", "RPUSH dramatiq:d a b", "ZADD arq:queue 1 a 1 b", "LPUSH taskiq a b",
		"XADD streaq:app:queues:normal * task_id a", "XADD streaq:app:queues:normal * task_id b",
		"RPUSH queues:l a b", "RPUSH queues:l:notify 1 1", "RPUSH plain a b")
	defer s.run("CONFIG SET queue-limits default")
	all, err := new(queues.Finder).Page(s.Context(), s.conn, queues.ListQuery{})
	s.check(err)
	checked := 0
	for _, listed := range all.Queues {
		if listed.Key == "" {
			continue
		}
		checked++
		for _, name := range []string{listed.Name, listed.LimitName} {
			s.do("CONFIG", "SET", "queue-limits", name+"=4")
			if l := s.queue(listed.Name).Limit; l == nil || l.Pattern != name || l.Used != 0.5 {
				s.Errorf("%s of %s has two jobs, and under %s=4 the limit %+v", listed.Name, listed.Library, name, l)
			}
		}
	}
	s.equal(checked, 17)
}
