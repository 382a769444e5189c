package queues_test

import (
	"cmp"
	"strings"

	"github.com/trivetdb/trivet/node/queues"
)

func (s server) listedBytes() map[string]*int64 {
	s.Helper()
	all, err := new(queues.Finder).Page(s.Context(), s.conn, queues.ListQuery{})
	s.check(err)
	sizes := map[string]*int64{}
	for _, q := range all.Queues {
		sizes[q.Name] = q.Bytes
	}
	return sizes
}

// Each queue has 100 jobs of 10 KB, wherever its library keeps them.
func testBytes(s server) {
	const jobs, size = 100, 10_000
	s.run("HSET bull:m:meta version bullmq:5.58.0", "SADD rq:queues rq:queue:r", "SET bq:bee:id 100")
	s.do("EVAL", `for i = 1, ARGV[1] do
		local job = ARGV[2] .. i
		redis.call('RPUSH', 'plain', job)
		redis.call('ZADD', i % 2 == 0 and 'bull:m:failed' or 'bull:m:delayed', i, i) redis.call('HSET', 'bull:m:' .. i, 'data', job)
		redis.call('RPUSH', 'rq:queue:r', i) redis.call('HSET', 'rq:job:' .. i, 'data', job)
		redis.call('RPUSH', 'asynq:{a}:pending', i) redis.call('HSET', 'asynq:{a}:t:' .. i, 'msg', job)
		redis.call('ZADD', 'arq:queue', i, i) redis.call('SET', 'arq:job:' .. i, job)
		redis.call('RPUSH', 'saq:s:queued', 'saq:job:s:' .. i) redis.call('SET', 'saq:job:s:' .. i, job)
		redis.call('RPUSH', 'bq:bee:waiting', i) redis.call('HSET', 'bq:bee:jobs', i, job)
		redis.call('RPUSH', 'dramatiq:d', i) redis.call('HSET', 'dramatiq:d.msgs', i, job)
	end`, 0, jobs, strings.Repeat("x", size))
	sizes := s.listedBytes()
	for _, name := range []string{"plain", "bull:m", "r", "a", "arq:queue", "s", "bee", "d"} {
		if n := sizes[name]; n == nil || *n < jobs*size || *n > jobs*size*5/4 {
			s.Fatalf("%s has %d bytes", name, *cmp.Or(n, new(int64)))
		}
	}
	s.equal(strings.HasSuffix(s.run("QUEUE LIST SEARCH plain WITHBYTES"), " "+s.run("MEMORY USAGE plain")+"]]]"), true)

	s.run("ACL SETUSER nojobs on >secret ~rq:queue* ~plain +@read +@connection")
	sizes = connect(s.T, s.nodes, "nojobs").listedBytes()
	s.equal(sizes["plain"] != nil && sizes["r"] == nil, true)
}

// One large job must not make a queue of small ones look large.
func testBytesWithLargeJob(s server) {
	const large = 1 << 20
	s.failBull(1, 1000)
	s.do("HSET", "bull:mail:0000001", "data", strings.Repeat("x", large))
	if n := *s.listedBytes()["bull:mail"]; n < large || n > 2*large {
		s.Errorf("the queue has %d bytes", n)
	}
}
