//go:build pressure && linux

package pressure

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/test/raw"
)

// cases are loads that have harmed a cluster. Their numbers suit nodes of 512 MiB, and are scaled.
var cases = []struct {
	name string
	trial
}{
	{"stream-short-fields", trial{load: streamShortFields}},
	{"update-then-remove-multi", trial{load: updateThenDelete}},
	{"update-then-remove-script", trial{load: updateThenRename}},
	{"cold-strings-uncounted-move", trial{load: onColdStrings(`redis.call('MOVE', 'r:' .. i, 1)`)}},
	{"cold-strings-uncounted-getrange", trial{load: onColdStrings(`kept[i + 1] = redis.call('GETRANGE', 'r:' .. i, 0, 15)`)}},
	{"unacked-stream", trial{load: unackedStream}},
	{"hexpire-past-limit", trial{load: hexpirePastLimit}},
	{"copy-past-limit", trial{load: copyPastLimit}},
	{"backup-doubles-keys", trial{load: backupDoublesKeys}},
	{"restore-full-backup", trial{load: fillWithSmallJobs, restore: true}},
	{"restore-over-headroom", trial{load: fillHeadroom, restore: true, force: true}},
	{"full-disk-expire", trial{load: fullDiskExpire, machine: machine{volume: 2048}}},
	{"full-disk-delayed", trial{load: fullDiskDelayed, machine: machine{volume: 2048}}},
	{"full-disk-transactions", trial{load: fullDiskTransactions, machine: machine{volume: 2048}}},
	{"script-outgrows-disk", trial{load: scriptOutgrowsDisk, machine: machine{volume: 2048}}},
	{"copies-outgrow-disk", trial{load: copiesOutgrowDisk, machine: machine{volume: 2048}}},
	{"bitmap-rewritten", trial{load: bitmapRewritten, machine: machine{volume: 2048}}},
	{"lrem-pipeline-stall", trial{load: lremPipeline, machine: machine{readRate: 125e6}}},
	{"scheduler-large-reply", trial{load: schedulerLargeReply}},
	{"scheduler-times-out", trial{load: schedulerTimesOut(false)}},
	{"scheduler-times-out-at-the-limit", trial{load: schedulerTimesOut(true)}},
	{"wedged-schedulers", trial{load: wedgedSchedulers}},
	{"large-jobs-many-producers", trial{load: manyProducers}},
	{"large-jobs-many-workers", trial{load: manyWorkers}},
	{"largest-jobs-at-the-limit", trial{load: largestJobsAtTheLimit}},
	{"slow-uploads", trial{load: slowUploads}},
	{"batch-workers", trial{load: batchWorkers}},
	{"batch-movers", trial{load: batchMovers}},
	{"slow-workers", trial{load: slowWorkers}},
	{"large-transactions-at-the-limit", trial{load: transactionsBesideReaders}},
	{"retries-beside-slow-readers", trial{load: retriesBesideReaders}},
	{"largest-writes", trial{load: largestWrites}},
	{"keys-on-many-results", trial{load: keysOnManyResults}},
	{"due-backlog-on-disk", trial{load: dueBacklog}},
	{"bullmq-drain-on-disk", trial{load: drainBullMQ, slow: true}},
	{"drop-leaky-consumer", trial{load: dropLeakyConsumer}},
	{"crowd-of-producers", trial{load: crowd(true)}},
	{"crowd-of-idle-workers", trial{load: crowd(false)}},
	{"crowd-of-slow-readers", trial{load: slowReaders}},
	{"crowd-of-slow-writers", trial{load: slowWriters}},
	{"workers-on-many-queues", trial{load: workersOnManyQueues}},
	{"churn-of-ids", trial{load: churnOf(setOfIDs, 480, 1000, 700, 300)}},
	{"churn-of-sorted-ids", trial{load: churnOf(sortedSetOfIDs, 127, 112, 96, 80, 64)}}, // longer ones move to disk
	{"churn-of-values", trial{load: churnOf(hashOfValues, 127, 112, 96, 80, 64)}},
	{"unread-replies", trial{load: unreadReplies}},
	{"result-subscriptions", trial{load: resultSubscriptions}},
	{"slow-subscribers", trial{load: slowSubscribers}},
	{"busy-subscriber", trial{load: busySubscriber}},
}

func TestCases(t *testing.T) {
	for _, c := range cases {
		c.volume = scaled(c.volume)
		t.Run(c.name, c.run)
	}
}

func text(size int) string { return strings.Repeat("x", size) }

// loop returns a script that runs Lua code for each i in [from, to). The code can use the table kept, and
// pad, which is a string of so many bytes.
func loop(from, to, pad int, code string) []string {
	script := "local kept, pad = {}, string.rep('x', ARGV[3]) for i = tonumber(ARGV[1]), ARGV[2] - 1 do " + code + " end return #kept"
	return words("EVAL", script, 0, from, to, pad)
}

// fillUpTo runs a loop in small scripts until the cluster refuses one, and returns how many rounds were done.
func (c *client) fillUpTo(rounds, pad int, code string) (done int) {
	for done < rounds {
		next := min(rounds, done+max(1, min(2000, 2*mib/(pad+1))))
		from := c
		if strings.Contains(code, "XREADGROUP") { // it could put back as many jobs as it has taken
			from = c.lab.connect()
		}
		ok := from.accepted(loop(done, next, pad, code))
		if from != c {
			from.Close()
		}
		if !ok {
			break
		}
		done = next
	}
	return done
}

// fill is fillUpTo for data that must fit.
func (c *client) fill(rounds, pad int, code string) {
	if done := c.fillUpTo(rounds, pad, code); done < rounds {
		c.lab.fatal("refused", "only %d of %d rounds of the fill were accepted", done, rounds)
	}
}

// fillUp is fillUpTo for data that must reach a limit.
func (c *client) fillUp(pad int, code string) int {
	return c.fillUpTo(1<<30, pad, code) // the volume ends it
}

// each returns a command for each i in [from, to).
func each(from, to int, command func(i int) []string) (commands [][]string) {
	for i := from; i < to; i++ {
		commands = append(commands, command(i))
	}
	return commands
}

func job(i int) string { return "job:" + strconv.Itoa(i) }

const addJob = `redis.call('HSET', 'job:' .. i, 'state', 'failed', 'data', i .. pad)`

func streamShortFields(_ *lab, c *client) {
	add, entries := words("XADD", "readings", "*"), scaled(800)*1000
	for i := range 20 {
		add = append(add, fmt.Sprintf("t%02d", i), "21.5")
	}
	for range entries / 500 {
		c.mustAll(each(0, 500, func(int) []string { return add })...)
	}
	c.expect(entries, "XLEN", "readings")
}

func updateThenDelete(_ *lab, c *client) {
	jobs := scaled(30_000)
	c.fill(jobs, 20_000, addJob)
	var commands [][]string
	for i := range jobs {
		commands = append(commands, words("HSET", job(i), "state", "canceled"), words("DEL", job(i)))
	}
	if c.accepted(multi(commands...)...) {
		jobs = 0
	}
	c.expect(jobs, "DBSIZE")
}

func updateThenRename(_ *lab, c *client) {
	jobs := scaled(30_000)
	c.fill(jobs, 20_000, addJob)
	c.accepted(loop(0, jobs, 0, `redis.call('HSET', 'job:' .. i, 'state', 'archived') redis.call('RENAME', 'job:' .. i, 'archive:' .. i)`))
	c.expect(jobs, "DBSIZE")
}

// onColdStrings runs code for each of many long strings, in one script that writes.
func onColdStrings(code string) func(*lab, *client) {
	return func(_ *lab, c *client) {
		c.fill(scaled(3000), 200_000, `redis.call('SET', 'r:' .. i, i .. pad)`)
		c.accepted(loop(0, scaled(3000), 0, code+` redis.call('SET', 'last', i)`))
	}
}

func unackedStream(_ *lab, c *client) {
	entries, delivered := scaled(3_000_000), 0
	c.fill(entries, 20, `redis.call('XADD', 'jobs', '*', 'job', pad)`)
	c.must("XGROUP", "CREATE", "jobs", "workers", 0)
	for {
		v := c.do("XREADGROUP", "GROUP", "workers", "w", "COUNT", 1000, "STREAMS", "jobs", ">")
		if len(v.Elems) == 0 { // the end, or a limit
			break
		}
		delivered += len(v.Elems[0].Elems[1].Elems)
	}
	if pending := c.must("XPENDING", "jobs", "workers").Elems[0].Int; delivered == 0 || pending != int64(delivered) {
		c.lab.find("wrong count", "%d entries were delivered, and %d are pending", delivered, pending)
	}
	c.expect(entries, "XLEN", "jobs")
}

func hexpirePastLimit(_ *lab, c *client) {
	jobs, fields := scaled(300_000), ""
	for i := range 12 {
		fields += fmt.Sprintf(", 'field%d', pad", i)
	}
	c.fill(jobs, 80, `redis.call('HSET', 'job:' .. i`+fields+`)`)
	expire := func(i int) []string { return words("HEXPIRE", job(i), 86400, "FIELDS", 1, "field0") }
	for i := 0; i < jobs && c.accepted(each(i, i+200, expire)...); {
		i += 200
	}
	c.expect(jobs, "DBSIZE")
}

func copyPastLimit(l *lab, c *client) {
	for i := 0; c.status().Pinned < int64(scaled(150*mib)); i += 5000 {
		c.mustAll(loop(i, i+5000, 30, `redis.call('ZADD', 'delayed', i, i .. pad)`))
	}
	c.accepted(each(0, 3, func(i int) []string { return words("COPY", "delayed", job(i)) })...)
	l.snapshot() // in which the copies share nothing
}

// pinMost takes four fifths of the pinned limit with keys whose names are too long for the disk, and returns how many.
// A few million small keys then reach the limit, and have no spare memory around them.
func (c *client) pinMost() (keys int) {
	for s := c.status(); s.Pinned < s.PinnedLimit/5*4; s = c.status() {
		c.mustAll(loop(keys, keys+2000, 1000, `redis.call('SET', pad .. i, 1)`))
		keys += 2000
	}
	return keys
}

func backupDoublesKeys(l *lab, c *client) {
	const set = `redis.call('SET', 'result:' .. i, i .. pad, 'EX', 86400)`
	keys, others := 0, c.pinMost()
	for s := c.status(); s.Pinned <= s.PinnedLimit/100*98 && c.accepted(loop(keys, keys+2000, 94, set)); s = c.status() {
		keys += 2000
	}
	defer l.background(l.slowBackup)()
	l.sleep(time.Second)
	c.fill(keys, 94, set)
	c.expect(keys+others, "DBSIZE")
}

func fillWithSmallJobs(_ *lab, c *client) {
	c.pinMost()
	jobs := c.fillUp(114, `redis.call('SET', 'job:' .. i, i .. pad) redis.call('LPUSH', 'wait', i)`)
	c.expect(jobs, "LLEN", "wait")
}

// fillHeadroom goes on to take jobs and keep their results as a worker, until most of the reserve is used.
// At its end, the writes would wait.
func fillHeadroom(l *lab, c *client) {
	fillWithSmallJobs(l, c)
	c.admitWorkers()
	const step = 2000
	for done := 0; ; done += step {
		info := c.must("INFO", "memory").Str
		if limit := infoNumber(info, "data_pinned_limit"); infoNumber(info, "data_pinned") >= limit+limit/5 {
			break
		}
		c.mustAll(multi(words("RPOP", "wait", step), loop(done, done+step, 114, `redis.call('SET', 'result:' .. i, i .. pad)`))...)
	}
	c.must("ACL", "SETUSER", "nobody")
	c.must("CONFIG", "SET", "worker-users", "nobody")
}

func fullDiskExpire(_ *lab, c *client) {
	jobs := c.fillUp(10_000, addJob+` redis.call('LPUSH', 'wait', i)`)
	for cursor := "0"; ; {
		page := c.must("SCAN", cursor, "MATCH", "job:*", "COUNT", 500).Elems
		keys := page[1].Elems
		c.mustAll(each(0, len(keys), func(i int) []string { return words("EXPIRE", keys[i].Str, 3600) })...)
		if cursor = page[0].Str; cursor == "0" {
			break
		}
	}
	c.expect(jobs+1, "DBSIZE")
}

func fullDiskDelayed(_ *lab, c *client) {
	const poll = `for _, job in ipairs(redis.call('ZRANGE', 'schedule', 0, 99)) do
		redis.call('ZREM', 'schedule', job) redis.call('LPUSH', 'queue', job) end`
	jobs, moved := c.fillUp(10_000, `redis.call('ZADD', 'schedule', i * 7919 % 100003, i .. pad)`), 0
	for moved < jobs && c.accepted(words("EVAL", poll, 0)) {
		moved = min(jobs, moved+100)
	}
	c.expect(moved, "LLEN", "queue")
	c.expect(jobs-moved, "ZCARD", "schedule")
}

// fullDiskTransactions overwrites jobs in transactions so large that they fill the log, and get into snapshots.
func fullDiskTransactions(l *lab, c *client) {
	jobs, data := c.fillUp(1e6, addJob), text(1e6)
	for _, n := range []int{scaled(100), scaled(40), 15} {
		for from := 0; from < scaled(400); from += n {
			c.accepted(multi(each(from, from+n, func(i int) []string { return words("HSET", job(i), "data", data) })...)...)
			c.accepted(multi(each(0, n, func(i int) []string { return words("HSETNX", job(i), "data", data) })...)...)
		}
	}
	l.until("no snapshot", time.Minute, func() error { _, err := l.ask(l.Leader(), "SAVE"); return err })
	c.expect(jobs, "DBSIZE")
}

func scriptOutgrowsDisk(_ *lab, c *client) {
	jobs := c.fillUpTo(scaled(110_000), 10_000, addJob)
	c.accepted(loop(0, jobs, 0, `redis.call('HSET', 'job:' .. i, 'state', 'waiting')`))
	c.expect(jobs, "DBSIZE")
}

// copiesOutgrowDisk begins while all data are resident.
func copiesOutgrowDisk(_ *lab, c *client) {
	jobs := scaled(90_000)
	c.fill(jobs, 1600, `redis.call('RPUSH', 'queue', i .. pad)`)
	copies := each(0, 60, func(i int) []string { return words("COPY", "queue", job(i)) })
	c.accepted(multi(copies...)...)
	c.accepted(copies...)
	c.expect(jobs, "LLEN", "queue")
}

func bitmapRewritten(_ *lab, c *client) {
	c.must("SETBIT", "seen", min(scaled(320_000_000), 64*mib*8-1), 1) // no string is longer
	c.fill(scaled(15_000), 10_000, addJob)
	c.mustAll(each(0, 100, func(i int) []string { return words("SETBIT", "seen", i*1000, 1) })...)
	c.expect(101, "BITCOUNT", "seen")
}

func lremPipeline(_ *lab, c *client) {
	jobs := scaled(7000)
	c.fill(jobs, 100_000, `redis.call('LPUSH', 'queue', i .. pad)`)
	c.mustAll(each(0, 30, func(i int) []string { return words("LPUSH", "queue", job(i)) })...)
	c.mustAll(each(0, 30, func(i int) []string { return words("LREM", "queue", 0, job(i)) })...)
	c.expect(jobs, "LLEN", "queue")
}

// schedulerLargeReply takes all due tasks with one script, as huey does.
func schedulerLargeReply(l *lab, c *client) {
	tasks, pad := scaled(3000), text(50_000)
	for from := 0; from < tasks; from += 8 {
		c.mustAll(each(from, min(from+8, tasks), func(i int) []string { return words("ZADD", "schedule", i, job(i)+pad) })...)
	}
	if got := len(c.must("EVAL", takeDue, 1, "schedule", tasks).Elems); got != tasks {
		l.find("lost jobs", "the scheduler got %d of %d tasks", got, tasks)
	}
	l.snapshot() // the nodes still keep the reply
	c.expect(0, "ZCARD", "schedule")
}

func manyProducers(l *lab, c *client) {
	producers, upload := scaled(40), text(4e6)
	l.together(l.entry, producers, func(i int, c *client) {
		for _, id := range []int{2 * i, 2*i + 1} {
			c.mustAll(multi(words("HSET", job(id), "data", upload, "state", "queued"), words("RPUSH", "uploads", id))...)
		}
	})
	c.expect(2*producers, "LLEN", "uploads")
}

// manyWorkers keep each job in a hash while they work on it, as Celery's do.
func manyWorkers(l *lab, c *client) {
	jobs := scaled(50)
	c.fill(jobs, 8e6, `redis.call('LPUSH', 'documents', string.format('%06d', i) .. pad)`)
	var done sync.Map
	l.together(l.entry, scaled(40), func(_ int, c *client) {
		for {
			popped := c.must("BRPOP", "documents", 2).Elems
			if len(popped) == 0 {
				return
			}
			tag := strings.Clone(popped[1].Str[:6])
			c.mustAll(multi(words("ZADD", "unacked_index", 1, tag), words("HSET", "unacked", tag, popped[1].Str))...)
			done.Store(tag, true)
			c.mustAll(multi(words("ZREM", "unacked_index", tag), words("HDEL", "unacked", tag))...)
		}
	})
	for i := range jobs {
		if _, ok := done.Load(fmt.Sprintf("%06d", i)); !ok {
			l.find("lost jobs", "no worker got job %d", i)
		}
	}
	c.expect(0, "DBSIZE")
}

// largestJobsAtTheLimit has Celery's workers take jobs that were accepted before keys filled the memory, while Prometheus
// scrapes and an operator deletes those keys.
func largestJobsAtTheLimit(l *lab, c *client) {
	const jobs = 5
	c.must("SADD", "_kombu.binding.celery", "celery\x06\x16\x06\x16celery")
	for i := range jobs {
		c.must("LPUSH", "celery", fmt.Sprintf(`{"id": "%d", "headers": {"task": "t"}, "properties": {}, "body": "%s"}`, i, strings.Repeat("cXFx", 15e6)))
	}
	const key = `string.rep('k', 300) .. i`
	keys := c.fillUp(1, `redis.call('SET', `+key+`, i, 'EX', 86400)`)
	c.admitWorkers()
	defer l.background(func(ctx context.Context) {
		for sleep(ctx, time.Second) {
			for _, n := range l.Nodes {
				if r, err := http.Get("http://" + n.HTTP + "/metrics"); err == nil { // the lab notices a node that is down
					r.Body.Close()
				}
			}
		}
	})()
	var done atomic.Int64
	l.together(l.entry, 4, func(i int, c *client) {
		if i == 0 {
			l.sleep(15 * time.Second)
			c.fill(keys/2, 1, `redis.call('DEL', `+key+`)`)
			return
		}
		for end := time.Now().Add(3 * time.Minute); done.Load() < jobs && time.Now().Before(end); {
			popped := c.must("BRPOP", "celery", 1).Elems
			if len(popped) == 0 {
				continue
			}
			c.mustAll(multi(words("ZADD", "unacked_index", 1, i), words("HSET", "unacked", i, popped[1].Str))...)
			c.mustAll(multi(words("ZREM", "unacked_index", i), words("HDEL", "unacked", i))...)
			done.Add(1)
		}
	})
	if done.Load() != jobs {
		l.find("lost jobs", "the workers got %d of %d", done.Load(), jobs)
	}
}

// largestWrites sends requests of nearly the greatest size, each while data in use have borrowed all the memory that they may.
func largestWrites(_ *lab, c *client) {
	megabytes := min(scaled(104), 124)
	part, half := text(1e6), text(megabytes*1e6/2)
	entry := words("XADD", "upload", "*")
	for i := range megabytes {
		entry = append(entry, job(i), part)
	}
	for _, request := range [][][]string{
		{entry},
		{words("RPUSH", "upload", half, half)},
		{words("HSET", "upload", "a", half, "b", half)},
		multi(each(0, megabytes, func(int) []string { return words("RPUSH", "upload", part) })...),
	} {
		for range 2 {
			c.fill(scaled(8500), 32_000, `redis.call('SET', 'in use:' .. i, i .. pad)`)
		}
		c.mustAll(request...)
		c.mustAll(request...)
		c.expect(1, "DEL", "upload")
	}
}

func keysOnManyResults(_ *lab, c *client) {
	results := c.fillUpTo(scaled(2_600_000), 170, `redis.call('SETEX', string.format('celery-task-meta-%036d', i), 86400, pad .. i)`)
	for _, pattern := range []string{"*pidbox*", "celery-task-meta-*", "*"} {
		c.accepted(words("KEYS", pattern))
		c.accepted(multi(words("SCAN", 0, "MATCH", pattern, "COUNT", results), words("DEL", "nothing"))...)
	}
	c.expect(results, "DBSIZE")
}

// dueBacklog moves all due jobs to their list with one script, as Laravel does before each pop.
func dueBacklog(_ *lab, c *client) {
	const promote = `local due = redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', ARGV[1])
		redis.call('ZREMRANGEBYRANK', KEYS[1], 0, #due - 1)
		for i = 1, #due, 100 do redis.call('RPUSH', KEYS[2], unpack(due, i, math.min(#due, i + 99))) end`
	jobs := scaled(8000)
	c.fill(jobs, 20_000, `redis.call('ZADD', 'delayed', i % 60, i .. pad)`)
	c.must("EVAL", promote, 2, "delayed", "mail", 60)
	c.expect(jobs, "LLEN", "mail")
}

// drainBullMQ reads and deletes what BullMQ's drain() does.
func drainBullMQ(_ *lab, c *client) {
	const drain = `local ids = redis.call('LRANGE', KEYS[1], 0, -1)
		local wanted = {}
		for i, id in ipairs(ids) do wanted[i] = id end
		for _, id in ipairs(wanted) do
			local key = 'bull:thumbs:' .. id
			redis.call('HMGET', key, 'parentKey', 'parent')
			redis.call('HGET', key, 'deid')
			redis.call('DEL', key, key .. ':logs', key .. ':dependencies', key .. ':processed', key .. ':failed', key .. ':unsuccessful')
		end
		redis.call('LTRIM', KEYS[1], #wanted, -1)`
	c.fill(scaled(1_000_000), 211, `redis.call('LPUSH', 'bull:thumbs:wait', i)
		redis.call('HSET', 'bull:thumbs:' .. i, 'name', 'resize', 'data', pad, 'opts', '{}', 'timestamp', 1700000000000, 'delay', 0, 'priority', 0)`)
	v, left := c.do("EVAL", drain, 1, "bull:thumbs:wait"), 0
	if jobs := scaled(1_000_000); jobs > 1<<20 && strings.Contains(v.Str, `"trivet delete"`) {
		left = jobs + 1 // a Lua table of that length takes ten times the memory for each further element
	}
	c.expect(left, "DBSIZE")
}

func dropLeakyConsumer(_ *lab, c *client) {
	rounds := scaled(160)
	c.must("XGROUP", "CREATE", "events", "mailer", 0, "MKSTREAM")
	for range rounds {
		c.must("EVAL", `for i = 1, 5000 do redis.call('XADD', 'events', 'MAXLEN', '~', 10000, '*', 'n', i) end
			redis.call('XREADGROUP', 'GROUP', 'mailer', 'leaky', 'COUNT', 5000, 'STREAMS', 'events', '>')`, 0)
	}
	c.expect(rounds*5000, "XGROUP", "DELCONSUMER", "events", "mailer", "leaky")
}

// crowd connects thousands of clients to a full node. Those that it has no memory for may be refused, or closed while idle.
func crowd(push bool) func(*lab, *client) {
	return func(l *lab, c *client) {
		c.must("CLIENT", "NO-EVICT", "ON")
		keys := c.fillUp(1000, `redis.call('SET', pad .. i, 1)`)
		var conns []*raw.Conn
		for range 9000 {
			conn, err := raw.Dial("tcp", l.entry.Redis, patience)
			if err != nil {
				l.fatal("no connection", "%v", err)
			}
			defer conn.Close()
			_ = conn.Send(words("PING")) // if it fails, so does Receive
			if v, _ := conn.Receive(); v.Str == "PONG" && (push || conn.Send(words("BRPOP", "idle", 0)) == nil) {
				conns = append(conns, conn)
			}
		}
		var producers sync.WaitGroup
		var answered, stored atomic.Int64
		for _, conn := range conns {
			producers.Go(func() {
				if push && conn.Send(words("LPUSH", "uploads", padding()[:60_000])) == nil {
					if v, err := conn.Receive(); err == nil {
						answered.Add(1)
						if !v.IsError() { // the fill may have left some space
							stored.Add(1)
						}
					}
				}
			})
		}
		producers.Wait()
		if l.sleep(2 * time.Second); len(conns) < 1000 || push && answered.Load() < 1000 {
			l.find("refused", "%d clients got in, and %d pushes were answered", len(conns), answered.Load())
		}
		c.expect(int(stored.Load()), "LLEN", "uploads")
		c.expect(keys+int(min(stored.Load(), 1)), "DBSIZE")
	}
}

// slowReaders pipeline small reads on a full node, and are slow to take the replies.
func slowReaders(l *lab, c *client) {
	c.must("CLIENT", "NO-EVICT", "ON")
	if limit := c.must("CONFIG", "GET", "maxmemory-clients").Elems[1].Str; limit != strconv.Itoa(cost.ClientShare.Of(memory())) {
		l.find("wrong share", "clients get %s bytes", limit)
	}
	c.must("SET", "setting", text(3000))
	keys := c.fillUp(1000, `redis.call('SET', pad .. i, 1)`)
	reads := each(0, 3000, func(int) []string { return words("GET", "setting") })
	stop := l.background(func(ctx context.Context) {
		var all sync.WaitGroup
		for range scaled(1200) {
			all.Go(func() { l.readSlowly(ctx, 64_000, reads...) })
		}
		all.Wait()
	})
	l.sleep(25 * time.Second)
	if held := c.must("INFO", "memory").Str; infoNumber(held, "mem_clients_normal") > 3*cost.ClientShare.Of(memory())/2 {
		l.find("too much held", "%d MiB for clients", infoNumber(held, "mem_clients_normal")/mib)
	}
	stop()
	c.expect(keys+1, "DBSIZE")
}

// slowWriters send writes with large replies on a full node, and are slow to take those.
func slowWriters(l *lab, c *client) {
	c.must("CLIENT", "NO-EVICT", "ON")
	c.must("SET", "report", text(1e6))
	keys := c.fillUp(1000, `redis.call('SET', pad .. i, 1)`)
	fetch := words("EVAL", `redis.call('PUBLISH', 'fetched', 1) return redis.call('GET', 'report') .. 1`, 0)
	stop := l.background(func(ctx context.Context) {
		var all sync.WaitGroup
		for range scaled(1200) {
			all.Go(func() { l.readSlowly(ctx, 64_000, each(0, 8, func(int) []string { return fetch })...) })
		}
		all.Wait()
	})
	l.sleep(20 * time.Second)
	stop()
	c.expect(keys+1, "DBSIZE")
}

// workersOnManyQueues each wait for 500 queues, on a node that is nearly full. Each must get a job.
func workersOnManyQueues(l *lab, c *client) {
	const queues = 500
	workers := scaled(1200)
	for i := 0; c.status().Pinned < int64(scaled(228*mib)); i += 2000 {
		c.mustAll(loop(i, i+2000, 1000, `redis.call('SET', pad .. i, 1)`))
	}
	pop := words("BRPOP")
	for i := range queues {
		pop = append(pop, fmt.Sprint("queue:tenant-", i))
	}
	var waiting []*client
	for range workers {
		w := l.connect()
		if err := w.Send(append(pop, "0")); err != nil {
			l.fatal("disconnected", "%v", err)
		}
		waiting = append(waiting, w)
	}
	l.until("not blocked", time.Minute, func() error {
		if n := infoNumber(c.must("INFO", "clients").Str, "\nblocked_clients"); n != workers {
			return fmt.Errorf("%d of %d workers wait", n, workers)
		}
		return nil
	})
	c.mustAll(each(0, workers, func(i int) []string { return words("LPUSH", pop[1+i%queues], i) })...)
	for _, w := range waiting {
		if v := w.receive(); len(v.Elems) != 2 {
			l.find("lost jobs", "a worker got %v", v)
		}
	}
}

func infoNumber(info, name string) int {
	_, rest, _ := strings.Cut(info, name+":")
	n, _ := strconv.Atoi(strings.Fields(rest + " 0")[0])
	return n
}

// slowSubscribers fall behind on a full node, which may disconnect them.
func slowSubscribers(l *lab, c *client) {
	keys := c.fillUp(1000, `redis.call('SET', pad .. i, 1)`)
	for _, size := range []int{20_000, 2100, 50} {
		stop := l.background(func(ctx context.Context) {
			var all sync.WaitGroup
			for i := range scaled(330) {
				all.Go(func() { l.readSlowly(ctx, 30_000, [][]string{{"SUBSCRIBE", "events"}, {"MONITOR"}}[i%11/10]) })
			}
			all.Wait()
		})
		l.sleep(time.Second)
		for range 100 {
			c.mustAll(each(0, max(10, 5000/size), func(int) []string { return words("PUBLISH", "events", text(size)) })...)
		}
		stop()
	}
	c.expect(keys, "DBSIZE")
}

// busySubscriber reads nothing for over a minute, which the operator has allowed.
func busySubscriber(l *lab, c *client) {
	results, result, parent := scaled(70), text(100_000), l.connect()
	c.must("CONFIG", "SET", "client-output-buffer-limit", "pubsub 0 0 0")
	parent.must("SUBSCRIBE", "results")
	for range results {
		c.must("PUBLISH", "results", result)
	}
	l.sleep(65 * time.Second)
	for i := range results {
		if message := parent.receive().Elems; len(message) != 3 || message[2].Str != result {
			l.find("lost jobs", "result %d is damaged", i)
		}
	}
}
