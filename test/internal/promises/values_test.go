//go:build history

package promises

import (
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/resp"
)

// A sample is something that a node stores: how to write it, and how to see all of it.
// The replies to its reads must not depend on the time.
type sample struct {
	level         uint64 // that it needs
	dialect       string // of the classic port, or "" for Redis's
	writes, reads []resp.Value
}

// needsBase reports whether a sample has what the replication stream may leave out: a cached script, or a setting.
func (s sample) needsBase() bool {
	return slices.ContainsFunc(s.writes, func(w resp.Value) bool { return w.Elems[0].Str == "SCRIPT" || w.Elems[0].Str == "CONFIG" })
}

// sampledLevel is the newest level whose values are among the samples.
const sampledLevel = fsm.LevelGuards

// far is a time that does not come while this test is in use, in Unix milliseconds.
const far = "32000000000000"

const library = "#!lua name=kept\nredis.register_function('answer', function() return 42 end)"

var samples = []sample{
	{writes: commands("SET string text", "SET number 12", "SET binary \x00\xff", "SET expiring x PXAT "+far, "SETBIT bits 70000 1"),
		reads: commands("GET string", "GET number", "GET binary", "PEXPIRETIME expiring", "PEXPIRETIME string", "GET bits")},
	// Where the level allows it, this comes in several entries of the log.
	{writes: commands("SET large " + strings.Repeat("0123456789", 900_000)), reads: commands("GET large")},
	{writes: commands("RPUSH list a 1 b", "RPUSH list:long"+many("#")), reads: commands("LRANGE list 0 -1", "LRANGE list:long 0 -1")},
	{writes: commands("SADD set a b", "SADD set:numbers 3 1 2", "SADD set:long"+many("m#")),
		reads: commands("SORT set ALPHA", "SORT set:numbers", "SORT set:long ALPHA")},
	{writes: commands("HSET hash f v g 2", "HSET hash:long"+many("f# #")),
		reads: commands("HLEN hash", "HMGET hash f g", "HLEN hash:long", "HMGET hash:long"+many("f#"))},
	{writes: commands("ZADD zset 1.5 a -inf b", "ZADD zset:long"+many("# m#"), "GEOADD places 13.361389 38.115556 Palermo"),
		reads: commands("ZRANGE zset 0 -1 WITHSCORES", "ZRANGE zset:long 0 -1 WITHSCORES", "GEOHASH places Palermo")},
	{writes: commands("PFADD sparse a b c", "PFADD dense"+many("a# b# c# d#")), reads: commands("GET sparse", "GET dense")},
	{writes: commands("XADD stream 1-1 f v", "XADD stream 2-1 f w g x", "XADD stream 3-1 f y", "XDEL stream 3-1"),
		reads: commands("XRANGE stream - +", "XINFO STREAM stream FULL")},
	{writes: commands("XADD grouped 1-1 f v", "XADD grouped 2-1 f w", "XGROUP CREATE grouped g 0", "XREADGROUP GROUP g joe COUNT 1 STREAMS grouped >"),
		reads: commands("XRANGE grouped - +", "XINFO GROUPS grouped", "XPENDING grouped g")},
	{writes: commands("SELECT 3", "SET elsewhere x", "SWAPDB 3 15", "SELECT 0"), reads: commands("SELECT 15", "GET elsewhere", "SELECT 0", "DBSIZE")},
	{writes: commands("MULTI", "INCR atomic", "INCR atomic", "EXEC"), reads: commands("GET atomic")},
	{writes: []resp.Value{resp.Strs("EVAL", "return redis.call('SET', KEYS[1], 'x')", "1", "scripted", "0"), resp.Strs("SCRIPT", "LOAD", "return 1")},
		reads: commands("GET scripted", "EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0")},
	{writes: []resp.Value{resp.Strs("FUNCTION", "LOAD", library)}, reads: commands("FCALL answer 0")},
	{writes: commands("ACL SETUSER joe on >secret ~joe:* +get", "CONFIG SET maxmemory 3gb"),
		reads: commands("CONFIG GET maxmemory", "ACL DRYRUN joe GET joe:1", "AUTH joe secret")},
	{dialect: "article",
		writes: []resp.Value{classicSet("integer", resp.Int(5)), classicSet("nested", resp.Dict(resp.Str("k"), resp.List(resp.Int(1), resp.Nil, resp.Str("x"))))},
		reads:  commands("GET integer", "GET nested")},

	{level: fsm.LevelAnswers, writes: commands("HSET hash:expiring f v g w", "HPEXPIREAT hash:expiring "+far+" FIELDS 1 f"),
		reads: commands("HMGET hash:expiring f g", "HPEXPIRETIME hash:expiring FIELDS 2 f g")},
	// A node that knows the producer answers with the ID that the entry got the first time.
	{level: fsm.LevelAnswers, writes: commands("XADD produced 1-1 f v", "XCFGSET produced IDMP-DURATION 86400", "XADD produced IDMP p job * f w"),
		reads: commands("XADD produced IDMP p job * f w", "XRANGE produced - +")},
	{level: fsm.LevelAnswers,
		writes: commands("QUEUE ADD mail taken", "QUEUE TAKE 1 mail LEASE 86400000", "QUEUE ADD mail later DELAY 86400000", "QUEUE ADD mail once ID a WINDOW 86400000"),
		reads:  commands("QUEUE PEEK mail TAKEN", "QUEUE PEEK mail DELAYED", "QUEUE ADD mail once ID a", "LRANGE mail 0 -1")},
	{level: fsm.LevelAnswers, dialect: "simpledb",
		writes: []resp.Value{classicSet("nested", resp.Dict(resp.Str("k"), resp.List(resp.Int(1)))), resp.Strs("RPUSH", "q", "a"), resp.Strs("HSET", "h", "f", "v"),
			resp.Strs("SADD", "s", "a"), resp.Strs("ADD", "2024-02-29 10:00:00", "due")},
		reads: commands("GET nested", "GET q", "HGETALL h", "SMEMBERS s", "LENGTH_SCHEDULE")},

	// Two messages of a producer that share an entry.
	{level: fsm.LevelBacklog,
		writes: commands("XADD recorded "+far+"-1 f v", "XIDMPRECORD recorded p a "+far+"-1", "XIDMPRECORD recorded p b "+far+"-1"),
		reads:  commands("XADD recorded IDMP p a * f x", "XADD recorded IDMP p b * f x", "XRANGE recorded - +")},
	// A group whose unread entries were trimmed, with an entry that was given back and one that was deleted.
	{level: fsm.LevelBacklog,
		writes: commands("XADD trimmed 1-1 f v", "XADD trimmed 2-1 f v", "XADD trimmed 3-1 f v", "XADD trimmed 4-1 f v", "XADD trimmed 5-1 f v",
			"XGROUP CREATE trimmed g 0", "XTRIM trimmed MAXLEN 4", "XREADGROUP GROUP g joe COUNT 3 STREAMS trimmed >",
			"XNACK trimmed g FAIL IDS 1 2-1", "XDEL trimmed 3-1"),
		reads: commands("XINFO GROUPS trimmed", "XINFO STREAM trimmed FULL")},
	// The leases of a list that expires, one with a limit on its attempts.
	{level: fsm.LevelBacklog,
		writes: commands("RPUSH leased a b c", "PEXPIREAT leased "+far, "QUEUE TAKE 1 leased LEASE 86400000 MAXTRIES 3", "QUEUE TAKE 1 leased LEASE 86400000"),
		reads:  commands("QUEUE PEEK leased TAKEN", "LRANGE leased 0 -1", "PEXPIRETIME leased")},
	{level: fsm.LevelBacklog, writes: commands("CONFIG SET stream-idmp-duration 500 notify-keyspace-events KocS"),
		reads: commands("CONFIG GET stream-idmp-duration", "CONFIG GET notify-keyspace-events")},

	{level: fsm.LevelGuards, writes: commands("CONFIG SET queue-limits limited=2/1mb maxmemory-policy volatile-ttl", "RPUSH limited a"),
		reads: commands("CONFIG GET queue-limits", "CONFIG GET maxmemory-policy", "QUEUE LIMIT limited")},
	{level: fsm.LevelGuards, writes: commands("CONFIG SET sentinel-name group"), reads: commands("CONFIG GET sentinel-name")},
}

// backlogBytes is the size of the values in backlog, and smallMemory a limit at which most of them are cold.
const (
	backlogBytes = 6 * backlogJobs * backlogJob
	backlogJobs  = 2000
	backlogJob   = 4 << 10
	smallMemory  = "GOMEMLIMIT=64MiB"
)

// backlog returns a sample with jobs in each kind of value that can move to disk. A tenth of those in the list are leased.
func backlog() (s sample) {
	for i := range backlogJobs {
		n := strconv.Itoa(i + 1)
		fill := strings.NewReplacer("#", n, "@", strings.Repeat(n+",", backlogJob)[:backlogJob]).Replace
		s.writes = append(s.writes, commands(fill("RPUSH cold:list @"), fill("XADD cold:stream #-1 f @"), fill("HSET cold:hash f# @"),
			fill("ZADD cold:zset # @"), fill("SET cold:string:# @"), fill("HSET cold:job:# data @ attempts #"))...)
		s.reads = append(s.reads, commands(fill("XRANGE cold:stream # #"), fill("HGET cold:hash f#"), fill("ZRANGE cold:zset # # BYSCORE"),
			fill("GET cold:string:#"), fill("HMGET cold:job:# data attempts"))...)
		if i%10 == 0 {
			s.writes = append(s.writes, commands("QUEUE TAKE 1 cold:list LEASE 86400000")...)
			s.reads = append(s.reads, commands("QUEUE PEEK cold:list TAKEN COUNT 1 OFFSET "+strconv.Itoa(i/10))...)
		} else {
			s.reads = append(s.reads, commands("LINDEX cold:list "+strconv.Itoa(i-i/10-1))...)
		}
	}
	return s
}

// compact returns a sample with what level 5 stores in its own way on a small node: many short keys, some with
// a deadline, which it packs into blocks, and a long string, whose pages are cold.
func compact() (s sample) {
	const rounds = 100
	for i := range rounds {
		prefix := "packed:" + strconv.Itoa(i) + ":"
		s.writes = append(s.writes, commands("MSET"+many(prefix+"# #"), "SET "+prefix+"expiring x PXAT "+far)...)
		s.reads = append(s.reads, commands("MGET"+many(prefix+"#"), "PEXPIRETIME "+prefix+"expiring")...)
	}
	s.writes = append(s.writes, commands("SET paged "+strings.Repeat("0123456789", 200_000), "SETRANGE paged 1000000 changed")...)
	s.reads = append(s.reads, commands("GET paged")...)
	return s
}

// samplesFor returns those that a node can store.
func samplesFor(level uint64, dialect string) []sample {
	return slices.DeleteFunc(slices.Clone(samples), func(s sample) bool { return s.level > level || s.dialect != "" && s.dialect != dialect })
}

func commands(lines ...string) (all []resp.Value) {
	for _, line := range lines {
		all = append(all, resp.Strs(strings.Split(line, " ")...))
	}
	return all
}

// many repeats words, with a number for #, so often that no compact form holds them.
func many(words string) string {
	var b strings.Builder
	for i := range 2000 {
		b.WriteString(" " + strings.ReplaceAll(words, "#", strconv.Itoa(i)))
	}
	return b.String()
}

func classicSet(key string, value resp.Value) resp.Value {
	return resp.List(resp.Str("SET"), resp.Str(key), value)
}
