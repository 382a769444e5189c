//go:build servers

package archive

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
)

func (s *site) backup() string {
	file := filepath.Join(s.dir, "all.backup")
	s.trivet(0, "", "backup", "--output", file)
	return file
}

func TestLeasesComeBackOnce(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.do("LPUSH q taken same same last", "QUEUE TAKE 1 q LEASE 900000", "QUEUE ADD q later AT 4000000000123", "LPUSH q:dead dead", "SET other 1")
	restore := []string{"restore", s.backup(), "--queue", "q", "--yes"}
	s.trivet(1, "4 there already; 2 in conflict", restore...)
	s.do("FLUSHALL", "LPUSH q new same")
	s.trivet(1, "dry run", append(restore, "--dry-run")...)
	s.do("DBSIZE => 1")
	s.trivet(1, "2 waiting, 1 running, 1 delayed, 1 failed added; 1 in conflict", restore...)
	s.do("RPOP q 9 => new same same last taken", "QUEUE PEEK q DELAYED => .* later 0 4000000000123", "LLEN q:dead => 1", "EXISTS other => 0")
	s.trivet(0, "1 waiting added; 2 there already; 3 gone since", restore...)
	s.do("LLEN q => 1")
	s.trivet(0, "2 waiting, 1 running added", append(restore, "--again")...)
	s.trivet(1, "no queue was called nowhere", "restore", restore[1], "--queue", "nowhere")
}

// One part of each chord had finished before the flush, and another finishes after it.
func TestChordsAndRevocationsComeBack(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	const chord = "celery-taskset-meta-g"
	s.do("LPUSH huey.redis.a task", "HSET huey.results.a chord:c:0 x r:task x r:other x rt:name x result x", "HSET huey.counters.a chord:c 1",
		"SETEX huey.r.a.chord:c:0 9000 x", "SET huey.r.a.r:task x", "SADD _kombu.binding.celery celery\x06\x16\x06\x16celery",
		`LPUSH celery {"headers":{"id":"t","group":"g"}}`, "SELECT 1", "MSET "+chord+".s 3 "+chord+"2.s 3", "ZADD "+chord+".j 0 first")
	file := s.backup()
	s.do("FLUSHALL", "HSET huey.results.a chord:c:1 x", "HSET huey.counters.a chord:c 1", "SELECT 1", "ZADD "+chord+".j 1 second", "SET "+chord+".c done")
	for range 2 {
		s.trivet(0, "added", "restore", file, "--queue", "a", "--queue", "celery", "--yes", "--again")
		s.do("HGET huey.counters.a chord:c => 2", "HLEN huey.results.a => 3", "MGET huey.c.a.chord:c huey.r.a.r:task => 1 x", "DEL huey.redis.a celery => 2",
			"SELECT 1", "DBSIZE => 2", "ZRANGE "+chord+".j 0 -1 => first second")
	}
}

func TestChordsForgetPartsThatRunAgain(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	const chord, id = "celery-taskset-meta-g", "3f2b8c1e-7a4d-4e0b-9c55-0d6a1b2c3d4e"
	s.do("LPUSH huey.redis.a \x80\x05\x8c$"+id+"\x94M\x00\x02M\x01\x01h\x02(", "SADD _kombu.binding.celery celery\x06\x16\x06\x16celery",
		`LPUSH celery {"headers":{"id":"t","group":"g","group_index":1}}`, "SELECT 1", "SET "+chord+".s 3")
	file := s.backup()
	s.do("FLUSHALL", "HSET huey.results.a chord:"+id+":257 x", "HSET huey.counters.a chord:"+id+" 1",
		"SELECT 1", "ZADD "+chord+".j 0 other 1 failure", "SADD "+chord+".d t:1")
	s.trivet(1, "g lacks 2 of its 3 parts", "restore", file, "--queue", "celery", "--yes")
	s.trivet(1, "lacks 511 of its 512 parts", "restore", file, "--queue", "a", "--yes")
	s.do("HVALS huey.counters.a => 0", "LLEN celery => 1", "SELECT 1", "DBSIZE => 2", "ZRANGE "+chord+".j 0 -1 => other")
}

func TestRetriedJobsAreNotDoubled(t *testing.T) {
	t.Parallel()
	for _, ends := range [][2]string{{"RIGHT", "LEFT"}, {"LEFT", "RIGHT"}} {
		s := newSite(t, 1)
		c := s.Nodes[0].Client()
		defer c.Close()
		c.Eval(t.Context(), "for i = 1, 5000 do redis.call('RPUSH', 'q', i) end", nil)
		file := s.backup()
		go func() {
			for c.LMove(t.Context(), "q", "q", ends[0], ends[1]).Err() == nil {
			}
		}()
		for range 5 {
			s.trivet(0, ": 5000 there already", "restore", file, "--queue", "q", "--yes")
		}
	}
}

func TestRepeatsAndLaterLosses(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	for _, loss := range []string{"DEL q", "DEL q", "FLUSHALL"} {
		s.do("RPUSH q kept lost")
		restore := []string{"restore", s.backup(), "--queue", "q", "--yes"}
		s.do(loss, "LPUSH q kept")
		s.trivet(0, "1 waiting added; 1 there already", restore...)
		s.do("LPOP q 9 => kept lost")
		s.trivet(0, "nothing to add", restore...)
	}
}

// One job has lost only its hash, and the other was removed from its parent.
func TestPartlyDeletedJobs(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.do("HSET bull:q:meta version bullmq:5.0.0", "SET bull:q:id 1", "LPUSH bull:q:wait 1 c", "HSET bull:q:1 timestamp 1",
		"HSET bull:q:c timestamp 1 parentKey bull:r:p", "ZADD bull:r:waiting-children 1 p", "SADD bull:r:p:dependencies bull:q:c bull:s:d")
	file := s.backup()
	s.do("DEL bull:q:1 bull:q:c", "LPOP bull:q:wait", "SREM bull:r:p:dependencies bull:q:c")
	s.trivet(0, "2 waiting added", "restore", file, "--queue", "bull:q", "--yes")
	s.do("RPOP bull:q:wait 9 => 1 c", "SCARD bull:r:p:dependencies => 2", "DEL bull:r:p:dependencies")
	s.trivet(1, "bull:r:p no longer waits", "restore", file, "--queue", "bull:q", "--yes", "--again")
}

func TestKeysAreNotOverwritten(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.do("MSET a:text 1 a:changed 1 b 1", "HSET a:hash f 1 g 2", "HEXPIREAT a:hash 4000000000 FIELDS 1 g", "HSET a:record id 1 name x", "SADD a:set x",
		"ZADD a:sorted 1.5 x", "XADD a:stream 1 f v", "RPUSH a:list x y", "RPUSH a:retyped x", "EXPIREAT a:list 4000000000", "EXPIREAT a:set 4000000000")
	file := s.backup()
	s.do("FLUSHALL", "MSET a:changed 2 a:retyped 2", "HSET a:record id 2", "ZADD a:sorted 2 new")
	s.trivet(2, "takes one value", "restore", file, "--match", "a:*", "--match", "b", "--yes")
	s.trivet(1, "7 added; 3 in conflict", "restore", file, "--match", "a:*", "--yes")
	s.trivet(1, "1 added; 7 there already; 3 in conflict", "restore", file, "--db", "0", "--yes")
	s.do("MGET a:text a:changed a:retyped b => 1 2 2 1", "HEXPIRETIME a:hash FIELDS 2 f g => -1 4000000000", "HVALS a:record => 2", "EXPIRETIME a:set => 4000000000",
		"ZRANGE a:sorted 0 -1 => x new", "XLEN a:stream => 1", "LRANGE a:list 0 -1 => x y", "EXPIRETIME a:list => 4000000000")

	// Database 0 in a URL does not ask for a part.
	if _, errs, status := cluster.Run(t, "restore", file, "--force", "--addr", "redis://"+s.Nodes[0].Redis+"/0"); status != 0 {
		t.Fatal(errs)
	}
	s.do("GET a:changed => 1")
}

// Two restores run at once, and the node that they use dies.
func TestRestoreThroughFailover(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3)
	c := s.Nodes[1].Client()
	defer c.Close()
	const jobs = 60_000
	if err := c.Eval(t.Context(), "for i = 1, ARGV[1] do redis.call('RPUSH', 'q', i) end return 1", nil, jobs).Err(); err != nil {
		t.Fatal(err)
	}
	file, ended := s.backup(), make(chan error, 2)
	s.do("DEL q")
	var added atomic.Int64
	for range cap(ended) {
		cmd := exec.CommandContext(t.Context(), cluster.Binary(t), "restore", file, "--queue", "q", "--yes", s.addr())
		go func() {
			out, err := cmd.CombinedOutput()
			if err != nil {
				err = fmt.Errorf("%w: %s", err, out)
			}
			if m := regexp.MustCompile(`(\d+) waiting added`).FindSubmatch(out); m != nil {
				n, _ := strconv.ParseInt(string(m[1]), 10, 64)
				added.Add(n)
			}
			ended <- err
		}()
	}
	s.Until("some jobs are back", time.Minute, func(ctx context.Context) bool { return c.LLen(ctx, "q").Val() > 0 })
	s.Nodes[0].Kill()
	for range cap(ended) {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
	var got []int
	if err := c.LRange(t.Context(), "q", 0, -1).ScanSlice(&got); err != nil || len(got) != jobs || added.Load() != jobs {
		t.Fatalf("%d jobs, %d reported, %v", len(got), added.Load(), err)
	}
	for i, job := range got {
		if job != i+1 {
			t.Fatalf("job %d is at %d", job, i)
		}
	}
}

func TestWhatWouldBlockJobs(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.do("HSET huey.results.a a.lock.L 1 result x", "SET huey.r.a.a.lock.L 1",
		"HSET bull:r:meta version bullmq:5.0.0", "SET bull:r:id 1", "HSET bull:r:p timestamp 1", "ZADD bull:r:waiting-children 1 p", "SADD bull:r:p:dependencies bull:q:c",
		"SADD rq:queues rq:queue:one rq:queue:two", "RPUSH rq:queue:one a", "HSET rq:job:a created_at 1 status queued",
		"ZADD rq:deferred:two 1 b", "HSET rq:job:b created_at 1 status deferred", "SADD rq:job::b:dependencies a")
	file := s.backup()
	s.do("FLUSHALL")
	s.trivet(0, "added", "restore", file, "--match", "huey*", "--yes")
	s.do("HKEYS huey.results.a => result", "EXISTS huey.r.a.a.lock.L => 0")
	s.trivet(1, "waits again for bull:q:c", "restore", file, "--queue", "bull:r", "--dry-run")
	s.trivet(1, "waits again for rq:job:a", "restore", file, "--queue", "two", "--dry-run")
	s.trivet(0, "1 deferred added", "restore", file, "--queue", "two", "--queue", "one", "--yes")
}

// Jobs that came and went during a period return once, as they first arrived.
func TestPeriod(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.follow()
	s.archived()
	s.do("SADD queues s", "SADD rq:queues rq:queue:r", "LPUSH plain early", "RPOP plain")
	from := s.archived()
	s.do("RPUSH plain a a b", "LPOP plain 2", "QUEUE ADD leased a", "QUEUE TAKE 1 leased LEASE 1", "LPUSH huey.redis.h a", "RPOP huey.redis.h",
		`LPUSH queue:s {"jid":"1","queue":"s"}`, `ZADD retry NX 1 {"jid":"1","queue":"s","retry_count":1}`, `ZADD schedule 1 {"jid":"2","queue":"s"} 2 {"jid":"3","queue":"x"}`,
		"HSET rq:job:1 created_at 1 status queued", "RPUSH rq:queue:r 1", "HSET rq:job:1 status started", "RPUSH rq:queue:r 1",
		"HSET rq:job:1 created_at 2", "RPUSH rq:queue:r 1", "SELECT 1", "RPUSH plain other")
	until := s.archived()
	s.do("LPUSH huey.redis.h late", "DEL leased huey.redis.h queue:s retry schedule rq:job:1 rq:queue:r")
	restore := []string{"restore", s.dir, "--yes", "--at", from, "--queue=plain", "--queue=leased", "--queue=h", "--queue=s", "--queue=r", "--until"}
	for range 2 {
		s.trivet(1, "reused IDs: 1", append(restore, until)...)
		s.do("LRANGE plain 0 -1 => b a a", "LLEN leased => 1", "LRANGE huey.redis.h 0 -1 => a", "LLEN queue:s => 1", "ZCARD schedule => 1", "ZCARD retry => 0",
			"LLEN rq:queue:r => 1", "HMGET rq:job:1 created_at status => 1 queued")
	}
	s.do("FLUSHDB", "SADD _kombu.binding.c c::c", `LPUSH c:3 {"headers":{"id":"1"}}`, "RPUSH new a", "RPUSHX new b", "LINSERT new AFTER a c", "LPUSHX c x",
		"SADD rq:queues rq:queue:n", "HSET rq:job:9 created_at 1 ttl 1", "HSET rq:job:8 created_at 1",
		"PEXPIRE rq:job:9 2000", "PEXPIRE rq:job:8 2000", "RPUSH rq:queue:n 8 9", "DEL c:3 new rq:queue:n")
	time.Sleep(2 * time.Second)
	for range 2 {
		s.archived()
		flush := s.trivet(0, `before:(\w+).*FLUSHDB`, "restore", s.dir)[1]
		s.trivet(0, "1 expired", "restore", s.dir, "--yes", "--at=after:"+flush, "--until=latest", "--queue=c", "--queue=new", "--queue=n")
		s.do("LLEN c:3 => 1", "LLEN c => 0", "TTL rq:job:8 => -1", "LRANGE new 0 -1 => a b c")
	}
	s.trivet(1, "has a flush", append(restore, "latest")...)
	s.trivet(2, "must be later", append(restore, "1h ago")...)
}

func TestPlanNamesTheFirstDeletion(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.follow()
	s.archived()
	s.do("RPUSH mail 1 2 3 4 5 6 7 8 9 10", "DEL mail", "RPUSH mail 11", "FLUSHALL")
	s.archived()
	at := s.trivet(0, `(?s)(before:\w+) +DEL.*(before:\w+) +FLUSHALL`, "restore", s.dir)
	s.trivet(0, "Use --at "+at[1], "restore", s.dir, "--queue=mail", "--dry-run", "--at", at[2])
}

func TestPeriodWithRestoredChord(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	kill := s.follow()
	s.archived()
	const chord = "celery-taskset-meta-g"
	s.do("SADD _kombu.binding.c c\x06\x16\x06\x16c", `LPUSH c {"headers":{"id":"t","group":"g","group_index":1}}`,
		"SELECT 1", "SETEX "+chord+".s 9000 2", "ZADD "+chord+".j 0 first")
	early := s.archived()
	s.do("FLUSHALL")
	flushed := s.archived()
	s.trivet(0, `FLUSHALL.* --at before:`, "restore", s.dir, "--yes", "--queue=c", "--at", early)
	s.do("RPOP c", "SELECT 1", "DEL "+chord+".s "+chord+".j => 2", "SET "+chord+".c done")
	s.archived()
	kill()
	time.Sleep(2 * time.Second)
	s.trivet(0, "Warning: the archive ends", "restore", s.dir, "--yes", "--queue=c", "--again", "--at", flushed, "--until=now")
	s.do("LLEN c => 1", "SELECT 1", "EXISTS "+chord+".s "+chord+".j => 2", "EXISTS "+chord+".c => 0")
}

// Neither end of the period has the keys through which these jobs arrive.
func TestPeriodWithPassingKeys(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.follow()
	s.archived()
	s.do("SADD asynq:queues a", "SADD rq:queues rq:queue:r")
	from := s.archived()
	job := func(id, queue string) string {
		return `{"class":"A","args":[],"jid":"` + id + `","queue":"` + queue + `"}`
	}
	s.do("HSET asynq:{a}:t:1 msg x", "ZADD asynq:{a}:g:mail 1 1",
		"HSET rq:job:1 created_at 1 origin r", "HSET rq:job:2 created_at 1 origin other", "ZADD rq:rl:k:rate_limited 1 1 2 2",
		"LPUSH shop:queue:s "+job("1", "s"), "ZADD shop:schedule 1 "+job("2", "s")+" 1 "+job("3", "later")+" 1 "+job("4", "other"),
		"DEL asynq:{a}:t:1 asynq:{a}:g:mail rq:job:1 rq:job:2 rq:rl:k:rate_limited shop:queue:s shop:schedule")
	until := s.archived()
	for _, name := range []string{"a", "r", "shop:queue:s", "shop:later"} {
		s.trivet(0, `1 \w+ added`, "restore", s.dir, "--yes", "--at", from, "--until", until, "--queue", name)
	}
	s.do("SMEMBERS asynq:{a}:groups => mail", "ZCARD asynq:{a}:g:mail => 1", "ZRANGE rq:rl:k:rate_limited 0 -1 => 1", "LLEN shop:queue:s => 1", "ZCARD shop:schedule => 2")
}

func TestPatternNeedsWholeQueues(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.do("RPUSH dramatiq:d 1", "HSET dramatiq:d.msgs 1 {}", "ZADD arq:queue 1 1", "SET arq:job:1 x", "RPUSH saq:s:queued saq:job:s:1", "SET saq:job:s:1 x",
		"SADD rq:queues rq:queue:r", "ZADD rq:scheduled:r 1 1", "HSET rq:job:1 created_at 1", `ZADD schedule 1 {"class":"A","args":[],"jid":"1","queue":"later"}`,
		"SADD dramatiq:__acks__.w.d.DQ 2", "HSET dramatiq:d.DQ.msgs 2 {}", "ZADD dramatiq:__heartbeats__ 1 w", "RPUSH queues:l a", "ZADD queues:l:delayed 1 b")
	file := s.backup()
	s.do("FLUSHALL")
	for _, pattern := range []string{"dramatiq:d.DQ*", "queues:l:*", "arq:queue*", "saq:s:*", "rq:scheduled:*", "schedule"} {
		advice := s.trivet(1, `only a part.*(--match|--queue) "?([^"\s;]*[^"\s;.])`, "restore", file, "--match", pattern, "--yes")
		s.trivet(0, "added", "restore", file, advice[1], advice[2], "--yes")
	}
	s.do("EXISTS dramatiq:d.msgs arq:job:1 saq:job:s:1 rq:job:1 schedule queues:l:delayed => 6",
		"LRANGE dramatiq:d.DQ 0 -1 => 2")
}

// RQ keeps jobs behind a rate limit apart from their queue, and Celery does not renew a binding after a flush.
func TestJobsOutsideTheQueueComeBack(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	const limited = " created_at 1 rate_limit_key k rate_limit_concurrency 1 origin "
	s.do("SADD rq:queues rq:queue:a", "SADD rq:rl-keys k", "RPUSH rq:queue:a 1", "ZADD rq:rl:k:rate_limited 2 2 3 3",
		"HSET rq:job:1"+limited+"a", "HSET rq:job:2"+limited+"a", "HSET rq:job:3"+limited+"b", "LPUSH c x", "LPUSH c\x06\x163 y")
	s.trivet(0, `celery +c +2`, "queues")
	file := s.backup()
	s.do("FLUSHALL")
	s.trivet(0, "added", "restore", file, "--queue", "a", "--queue", "c", "--yes")
	s.do("ZRANGE rq:rl:k:rate_limited 0 -1 => 2", "ZRANGE rq:rl:k:allowed 0 -1 => 1", "HGET rq:rl:k concurrency => 1", "LLEN c\x06\x163 => 1")
	s.trivet(0, "added", "restore", file, "--db", "0", "--yes")
	s.do("ZRANGE rq:rl:k:rate_limited 0 -1 => 2 3", "DEL rq:job:1")
	s.trivet(1, "1 without data", "restore", s.backup(), "--queue", "a", "--yes")
}

func TestCeleryQueueWithoutBinding(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.follow()
	s.archived()
	var names, checks []string
	var pushes [2][]string
	for _, separator := range []string{"\x06\x16", ":", "::", "_"} {
		for _, prefix := range []string{"", "shop:"} {
			queue := fmt.Sprintf("q%dx", len(names))
			task := func(route string, priority int) string {
				return fmt.Sprintf(`{"body":"","headers":{"id":"%s%d"},"properties":{"priority":%[2]d,"delivery_info":{"exchange":"","routing_key":"%[1]s"}}}`, route, priority)
			}
			key := prefix + queue
			names = append(names, "--queue="+key, "--queue="+key+"held")
			pushes[0] = append(pushes[0], fmt.Sprintf(`HSET %sunacked %s [%s,"","%[2]s"]`, prefix, queue+"held", task(queue+"held", 0)))
			checks = append(checks, "LLEN "+key+"held => 1")
			pushes[0] = append(pushes[0], "LPUSH "+key+" "+task(queue, 0), "LPUSH "+key+"-2 "+task(queue+"-2", 2),
				fmt.Sprintf(`HSET %sunacked %s [%s,"","%[2]s"]`, prefix, queue, task(queue, 1)))
			pushes[1] = append(pushes[1], "LPUSH "+key+separator+"6 "+task(queue, 7))
			checks = append(checks, "LLEN "+key+" => 2", "LLEN "+key+separator+"6 => 1", "LLEN "+key+"-2 => 0")
		}
	}
	s.do(pushes[0]...)
	from := s.archived()
	s.do(pushes[1]...)
	until := s.archived()
	s.trivet(1, "only a part of a Celery queue", "purge", "q4x", "--yes")
	for _, when := range [][]string{{"--at", until}, {"--at", from, "--until", until}} {
		s.do("FLUSHALL")
		s.trivet(0, "added", slices.Concat([]string{"restore", s.dir, "--yes"}, names, when)...)
		s.do(checks...)
	}
	for _, part := range []string{"--db=0", "--match=*"} {
		s.do("FLUSHALL")
		s.trivet(0, "added", "restore", s.dir, "--yes", "--at", until, part)
		s.do("EXISTS unacked shop:unacked => 0", "LLEN q0x-2 => 1")
		for _, name := range names {
			s.do("DEL " + strings.TrimPrefix(name, "--queue=") + " => 1")
		}
		s.trivet(0, "nothing to add", append([]string{"restore", s.dir, "--yes", "--at", until}, names...)...)
	}
}

func TestAsynqQueueThatIsNotRegistered(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.follow()
	s.archived()
	s.do("HSET asynq:{a}:t:1 msg x", "LPUSH asynq:{a}:pending 1", "HSET asynq:{b}:t:1 msg x", "ZADD asynq:{b}:scheduled 1 1")
	from := s.archived()
	s.trivet(0, `asynq +a +1`, "queues")
	s.do("HSET asynq:{c}:t:1 msg x", "LPUSH asynq:{c}:pending 1", "DEL asynq:{c}:pending asynq:{c}:t:1")
	until := s.archived()
	s.do("FLUSHALL")
	s.trivet(0, "added", "restore", s.dir, "--yes", "--at", from, "--until", until, "--queue=a", "--queue=b", "--queue=c")
	s.do("EXISTS asynq:{a}:t:1 asynq:{b}:t:1 asynq:{c}:t:1 => 3", "SCARD asynq:queues => 3")
}

func TestRecentMomentIsAwaited(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.follow()
	s.archived()
	from := s.archived()
	for _, until := range []string{"now", "latest", ""} {
		s.do("RPUSH q job"+until, "RPOP q")
		s.trivet(0, "1 waiting added", "restore", s.dir, "--yes", "--queue=q", "--at", from, "--until", cmp.Or(until, time.Now().Format(time.RFC3339)))
	}
}

func TestPlanWarnsOfLimit(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.do("RPUSH a 1 2 3", "RPUSH b 1 2 3")
	file := s.backup()
	s.do("FLUSHALL", "CONFIG SET queue-limits *=4", "RPUSH b 4 5")
	if first := s.trivet(0, `Warning: (\w) .* limit`, "restore", file, "--queue=a", "--queue=b", "--dry-run")[1]; first != "b" {
		t.Errorf("the plan warns of %s, which has room", first)
	}
}

func TestUndoFullRestore(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.follow()
	s.archived()
	s.archived()
	empty := s.archived()
	s.do("RPUSH q last")
	s.trivet(0, "restored", "restore", s.dir, "--at", empty, "--force")
	s.archived()
	s.trivet(0, "1 waiting added", "restore", s.dir, "--queue=q", "--yes", "--at", s.trivet(0, `(before:\w+).*full restore`, "restore", s.dir)[1])
}

func TestFullRestoreLooksAtTheArchive(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	kill := s.follow()
	s.archived()
	kill()
	s.do("RPUSH q unarchived")
	s.trivet(1, "cannot undo this restore", "restore", s.dir, "--at=latest", "--force")
	s.do("LLEN q => 1")
	s.trivet(0, "Warning: the archive ends", "restore", s.dir)
	const gap = "\ntrivet_archive_gap_timestamp_seconds "
	if strings.Contains(s.metrics(), gap) {
		t.Error("a new archive has a gap")
	}
	s.trivet(0, "Warning: the archive lacks", "restore", s.dir, "--at=latest", "--force", "--yes")
	s.trivet(0, "newest recoverable moment", "status")
	s.follow()
	s.archived()
	s.trivet(0, `other gap; the next \w\w+s are not archived`, "restore", s.dir)
	s.trivet(0, "the archive has a gap", "status")
	if !strings.Contains(s.metrics(), gap) {
		t.Error("the gap is not among the metrics")
	}
}

func TestUnlistedSidekiqQueueComesBackOnce(t *testing.T) {
	t.Parallel()
	for _, namespace := range []string{"", "shop:"} {
		s, schedule := newSite(t, 1), namespace+"schedule"
		s.do("SADD shop:queues default", "ZADD "+schedule+` 1 {"class":"A","args":[],"jid":"1","queue":"later"}`)
		file := s.backup()
		s.do("DEL " + schedule)
		s.trivet(0, "1 delayed added", "restore", file, "--queue="+namespace+"later", "--yes")
		s.do("DEL " + schedule)
		s.trivet(0, "nothing to add", "restore", file, "--db=0", "--yes")
	}
}

// Jobs of Laravel and dramatiq change their text or ID as they become due, run and are retried.
func TestJobsThatChangedStateAreNotDoubled(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.follow()
	s.archived()
	empty := s.archived()
	s.do(`ZADD queues:l:delayed 1 {"uuid":"a","displayName":"J","attempts":0}`, `ZADD queues:l:reserved 1 {"uuid":"b","attempts":1}`,
		`HSET dramatiq:d.DQ.msgs 1 {"message_id":"a"}`, "RPUSH dramatiq:d.DQ 1", `HSET dramatiq:d.msgs 2 {"message_id":"b"}`, "RPUSH dramatiq:d 2")
	file := s.backup()
	s.do("DEL queues:l:delayed queues:l:reserved dramatiq:d.DQ dramatiq:d.DQ.msgs dramatiq:d", `ZADD queues:l:reserved 1 {"uuid":"a","attempts":1}`,
		`HSET dramatiq:d.msgs 3 {"message_id":"a"}`, "SADD dramatiq:__acks__.w.d 3", "ZADD dramatiq:__heartbeats__ 1 w")
	s.trivet(0, "added", "restore", file, "--db", "0", "--yes")
	s.do(`LRANGE queues:l 0 -1 => {"uuid":"b","attempts":0}`, "LLEN queues:l:notify => 1", "LRANGE dramatiq:d 0 -1 => 2", "EXISTS queues:l:delayed dramatiq:d.DQ dramatiq:d.DQ.msgs => 0")

	s.do("DEL queues:l queues:l:reserved queues:l:notify dramatiq:d dramatiq:d.msgs dramatiq:__acks__.w.d")
	s.trivet(0, "added", "restore", s.dir, "--at", empty, "--until", s.archived(), "--queue", "d", "--queue", "queues:l", "--again", "--yes")
	s.do("LLEN queues:l => 1", "ZCARD queues:l:delayed => 1", "LLEN dramatiq:d => 1", "LLEN dramatiq:d.DQ => 1", "EXISTS dramatiq:d.msgs dramatiq:d.DQ.msgs => 2")
}

func TestRQJobsThatRanBeforeAreStillPending(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.do("SADD rq:queues rq:queue:r", "ZADD rq:finished:r 9e9 1 9e9 2", "ZADD rq:failed:r 9e9 3", "ZADD rq:scheduled:r 9e9 1", "RPUSH rq:queue:r 2 3",
		"HSET rq:job:1 created_at 1 status finished", "HSET rq:job:2 created_at 1 status queued", "HSET rq:job:3 created_at 1 status queued")
	file := s.backup()
	for _, mistake := range []string{"DEL rq:queue:r rq:scheduled:r", "FLUSHALL"} {
		s.do(mistake)
		s.trivet(0, "2 waiting, 1 delayed added", "restore", file, "--queue", "r", "--yes")
		s.do("LRANGE rq:queue:r 0 -1 => 2 3", "ZRANGE rq:scheduled:r 0 -1 => 1")
	}
}

func TestCeleryTasksMayShareTheirID(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	push := func(task string) {
		s.do("SADD _kombu.binding.c c\x06\x16\x06\x16c", `LPUSH c {"body":"","headers":{"id":"order-7","task":"`+task+`"},"properties":{}}`)
	}
	push("charge")
	file := s.backup()
	s.do("FLUSHALL")
	push("ship")
	s.trivet(0, `celery\): 1 waiting added`, "restore", file, "--queue", "c", "--yes")
}
