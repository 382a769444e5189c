package queues_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/test/random"
)

// without returns a connection to a server that lacks a command.
func (s server) without(command string) server {
	do := s.conn.Do
	s.conn.Do = func(ctx context.Context, args ...any) (any, error) {
		if strings.HasPrefix(fmt.Sprintln(args...), command+" ") {
			return nil, errors.New("ERR unknown command")
		}
		return do(ctx, args...)
	}
	return s
}

// However keys come and go, the node's catalog has what a scan finds.
func testCatalog(s server) {
	steps := []string{
		"LPUSH huey.redis.# a", "HSET huey.results.# a b", "SET huey.r.#.1 a", "DEL huey.redis.#", "DEL huey.results.#",
		"SADD queues #", "SREM queues #", "SADD rq:queues rq:queue:#", "SMOVE queues asynq:queues #", "DEL rq:queues",
		"SADD app:queues app:queue:#;RPUSH app:queue:# 1;RPUSH app:queue:#:intermediate 2", "SREM app:queues app:queue:#;DEL app:queue:# app:queue:#:intermediate",
		"SADD app:queues #;SADD app:processes p", "SREM app:queues #", "SADD _kombu.binding.x c#::c#", "SREM _kombu.binding.x c#::c#",
		"HSET bull:#:meta paused 1", "HSET bull:#:meta version bullmq:6.0.0;LPUSH bull:#:1:logs a", "DEL bull:#:meta bull:#:1:logs",
		"INCR old:#:id;LPUSH old:#:wait 1", "DEL old:#:wait", "HSET dramatiq:#.XQ.msgs a b", "ZADD saq:#:incomplete 0 a",
		"RPUSH queues:# a;RPUSH queues:#:notify 1", "DEL queues:# queues:#:notify", "XADD streaq:#:queues:low * a b", "SET #:health-check j_complete=1",
		"RPUSH p# a", "DEL p#", "QUEUE ADD l# a;QUEUE TAKE 1 l# LEASE 36000000", "XADD s# * a b", "PEXPIREAT s# 1",
		"RPUSH tmp a;RENAME tmp taskiq:#", "COPY huey.redis.# huey.redis.copy", "MOVE queues 1",
		"SET any 1;SWAPDB 0 1", // a client's scan skips a database that has leased jobs but no key
		"FLUSHDB",
	}
	g := random.New(s.T)
	for range random.Size(150, 3000) {
		var done []string
		for range 1 + g.IntN(4) {
			done = append(done, strings.Split(strings.ReplaceAll(steps[g.IntN(len(steps))], "#", fmt.Sprint("q", g.IntN(3))), ";")...)
		}
		s.run(done...)
		got, _ := s.without("SCAN").list()
		if want, _ := s.without("QUEUE LIST").list(); fmt.Sprint(got) != fmt.Sprint(want) {
			s.Fatalf("after %q:\n got %q\nwant %q", done, got, want)
		}
	}
}

func testDrained(s server) {
	s.run("LPUSH huey.redis.a 1", "RPOP huey.redis.a", "RPUSH dramatiq:b 1", "LPOP dramatiq:b", "RPUSH c 1", "LPOP c")
	names, _ := s.list()
	s.equal(len(names), 2)
	s.run("FLUSHDB")
	names, _ = s.list()
	s.equal(len(names), 0)
}

func testManyQueues(s server) {
	const tenants = 3000
	s.do("EVAL", `for i = 1, tonumber(ARGV[1]) do
		redis.call('SET', 'huey.r.shop.' .. i, 'result')
		redis.call('HSET', 'document:' .. i .. ':meta', 'version', 3)
		redis.call('SADD', 'rq:queues', 'rq:queue:t' .. i)
		redis.call('RPUSH', 'rq:queue:t' .. i, i)
	end`, 0, tenants)
	s.run("HSET rq:job:999 enqueued_at 2020-01-01T00:00:00Z") // the last queue by name
	for _, s := range []server{s.without("SCAN"), s.without("QUEUE LIST")} {
		finder := new(queues.Finder)
		for _, name := range []string{"t1", "t999", "rq:queue:t998"} {
			q, err := finder.Of(s.Context(), s.conn.Do, 0, name)
			s.check(err)
			s.equal(fmt.Sprint(q.Library, *q.Waiting), "rq1")
		}
		seen := map[string]bool{}
		for query, pages := (queues.ListQuery{Search: "T99", Count: 4}), 1; ; pages++ {
			page, err := finder.Page(s.Context(), s.conn, query)
			s.check(err)
			for _, q := range page.Queues {
				seen[q.Name] = true
			}
			if query.Cursor = page.Next; page.Next == "" {
				s.equal([]int{pages, len(seen)}, []int{3, 11})
				break
			}
		}
		first, err := finder.Page(s.Context(), s.conn, queues.ListQuery{Count: 1})
		s.check(err)
		s.equal(first.Queues[0].Name, "t1")
	}
	s.showsLongestWait("t999", 3)
}

// showsLongestWait checks that so many scrapes find a queue, and that later ones keep it.
func (s server) showsLongestWait(name string, scrapes int) {
	// Replies are remembered, since a scrape has a time limit that is meant for the node's own reads.
	replies := map[string]any{}
	do := func(_ context.Context, args ...any) (v any, err error) {
		key := fmt.Sprintln(args...)
		if _, known := replies[key]; !known {
			replies[key], err = s.conn.Do(s.Context(), args...)
		}
		return replies[key], err
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(&queues.Collector{Do: func() queues.Do { return do }})
	for tries, inRow := 0, 0; inRow <= scrapes; tries++ {
		families, err := registry.Gather()
		s.check(err)
		if len(families) > 0 && len(families[0].Metric) > 500 || tries == 20*scrapes {
			s.Fatalf("after %d scrapes, %s is missing or there are too many queues", tries, name)
		}
		if inRow++; len(families) == 0 || !strings.Contains(families[0].String(), `"`+name+`"`) {
			inRow = 0
		}
	}
}

// A name in a set that a user may not read stays hidden, and stays in the catalog for others.
func testHiddenQueues(s server) {
	s.run("SADD queues secret other", "LPUSH huey.redis.app a", "RPUSH mine a", "ACL SETUSER narrow on >secret ~mine +@read +@connection",
		"ACL SETUSER blind on >secret ~* +@read +@connection -scan")
	narrow := connect(s.T, s.nodes, "narrow")
	names, _ := narrow.list()
	s.same(names, []string{"huey app", "list mine"})
	s.equal(narrow.queue("app").Waiting == nil, true)
	s.equal(strings.Contains(narrow.run("QUEUE LIST LIKE secrets"), "secret"), false)
	_, err := connect(s.T, s.nodes, "blind").conn.Do(s.Context(), "QUEUE", "LIST")
	s.fails(err, nil, "NOPERM")
	names, _ = s.list()
	s.equal(len(names), 5)
}

func testOldest(s server) {
	const day = 24 * 3600
	then := time.Now().Unix() - day
	fill := strings.NewReplacer("SEC", fmt.Sprint(then), "MS", fmt.Sprint(then*1000), "BULL", fmt.Sprint(then*1000*4096), "LATER", fmt.Sprint(then+2*day))
	for name, c := range map[string]struct {
		keys string
		age  float64
	}{
		"bull:due":  {"HSET bull:due:meta version bullmq:6.0.0;HSET bull:due:1 timestamp MS delay 0;LPUSH bull:due:wait 1", 0},
		"due":       {`HSET dramatiq:due.msgs 1 {"message_timestamp":MS};RPUSH dramatiq:due 1`, 0},
		"bull:low":  {"HSET bull:low:meta version bullmq:6.0.0;HSET bull:low:1 timestamp MS;ZADD bull:low:prioritized 8589934593 1 4294967298 2 8589934595 3", day},
		"bull:re":   {"HSET bull:re:meta version bullmq:6.0.0;HSET bull:re:1 timestamp MS stacktrace [];ZADD bull:re:prioritized 8589934593 1", 0},
		"queues:r":  {"ZADD queues:r:reserved SEC {}", day},
		"bull:late": {"HSET bull:late:meta version bullmq:6.0.0;ZADD bull:late:delayed BULL 1", day},
		"late":      {`HSET dramatiq:late.DQ.msgs 1 {"options":{"eta":MS}}`, day},
		"r":         {"SADD rq:queues rq:queue:r;ZADD rq:scheduled:r SEC 1", day},
		"early":     {"SADD rq:queues rq:queue:early;ZADD rq:scheduled:early LATER 1;ZADD rq:deferred:early SEC 2", 0},
		"*":         {"SADD queues one two;ZADD retry SEC {}", day},
		"a":         {"SADD asynq:queues a;ZADD asynq:{a}:retry SEC 1", day},
		"queues:l":  {"ZADD queues:l:delayed SEC {}", day},
		"s":         {"ZADD saq:s:incomplete 0 waits SEC late", day},
	} {
		s.run(strings.Split(fill.Replace(c.keys), ";")...)
		if q := s.queue(name); q.Oldest == nil || *q.Oldest < c.age || *q.Oldest > c.age+3600 {
			s.Errorf("%s: %+v", name, q)
		}
	}
	s.run("HSET bull:due:1 delay 999999999") // as after promoteJobs
	time.Sleep(10 * time.Millisecond)
	if *s.queue("bull:due").Oldest == 0 {
		s.Error("a job that was promoted early does not age")
	}
}

func testMoveToNamespace(s server) {
	s.run("SADD queues low", "SADD shop:queues a", "SADD shop:processes p", "SADD shop:eu:queues a", "SADD shop:eu:processes p",
		`LPUSH queue:low {"class":"A","args":[],"queue":"low"}`)
	s.mustMove("low", "shop:fresh", 0, 1)
	s.equal(s.run("LLEN shop:queue:fresh"), 1)
	s.mustMove("shop:fresh", "shop:eu:fresher", 0, 1)
	s.equal(s.run("LPOP shop:eu:queue:fresher"), `{"class":"A","args":[],"queue":"fresher"}`)
}

// Whichever came first, a full listing leaves out the lists that look least like queues.
func testManySmallLists(s server) {
	const fill = `for i = 1, tonumber(ARGV[2]) do
		local letters = string.char(97 + i % 26, 97 + math.floor(i / 26))
		redis.call('RPUSH', (string.gsub(string.gsub(ARGV[1], '#', i), '@', letters)), unpack(ARGV, 3))
	end`
	for _, c := range []struct {
		crowd, queues []any // a name, how many lists have it, and their elements
		prefix        string
	}{
		{[]any{"resque:delayed:#", 400, "a", "b"}, []any{"resque:queue:@", 150, "a"}, "list resque:queue:"},
		{[]any{"inbox:@", 400, "a", "b"}, []any{"mail@", 3, "a"}, "list mail"},
		{[]any{"@", 400, "a"}, []any{"mail@", 3, "a", "b"}, "list mail"},
	} {
		for _, order := range [][2][]any{{c.crowd, c.queues}, {c.queues, c.crowd}} {
			s.run("FLUSHALL")
			for _, args := range order {
				s.do(append([]any{"EVAL", fill, 0}, args...)...)
				s.list()
			}
			for _, s := range []server{s.without("SCAN"), s.without("QUEUE LIST")} {
				names, cut := s.list()
				s.equal(len(names), 200)
				s.equal(cut, "The list is truncated: it has only 200 of the lists in database 0.")
				names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, c.prefix) })
				s.equal(len(names), c.queues[1])
			}
		}
	}
}
