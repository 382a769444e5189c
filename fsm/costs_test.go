package fsm_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// Every row must be in one of these lists, so that a new one says what it costs; see
// elsewhere for those that have tests of their own.
//
// A row of growing has work that grows with the value or the arguments. What
// stands behind it touches thousands of elements; a word in <> is many words.
var growing = strings.Split(strings.TrimSpace(`
LPUSH list <x>
RPUSH list <x>
LPUSHX list <x>
RPUSHX list <x>
LPOP list 4000
RPOP list 4000
LRANGE list 0 -1
LSET list 0 LONG
LREM list 0 none
LTRIM list 0 1999
LINSERT list BEFORE none x
LPOS list none
LMPOP 1 list LEFT COUNT 4000
BLMPOP 0 1 list LEFT COUNT 4000
BLPOP <none> 0
BRPOP <none> 0
BZPOPMIN <none> 0
BZPOPMAX <none> 0
HSET hash <x y>
HMSET hash <x y>
HSETNX hash x LONG
HGET hash LONG
HMGET hash <x>
HGETALL hash
HKEYS hash
HVALS hash
HDEL hash <x>
HEXISTS hash LONG
HSTRLEN hash LONG
HINCRBY hash LONG 1
HINCRBYFLOAT hash LONG 1
HSCAN hash 0 COUNT 4000
HEXPIRE hash 9 FIELDS 400 <x>
HPEXPIRE hash 9 FIELDS 400 <x>
HEXPIREAT hash 9 FIELDS 400 <x>
HPEXPIREAT hash 9 FIELDS 400 <x>
HTTL hash FIELDS 400 <x>
HPTTL hash FIELDS 400 <x>
HEXPIRETIME hash FIELDS 400 <x>
HPEXPIRETIME hash FIELDS 400 <x>
HPERSIST hash FIELDS 400 <x>
HGETEX hash FIELDS 400 <x>
HSETEX hash FIELDS 400 <x y>
HGETDEL hash FIELDS 400 <x>
HRANDFIELD hash 4000
SADD set <x>
SREM set <x>
SMEMBERS set
SISMEMBER set LONG
SMISMEMBER set <x>
SPOP set 4000
SRANDMEMBER set -4000
SMOVE set set2 LONG
SSCAN set 0 COUNT 4000
SINTER set set
SUNION set set
SDIFF set none
SINTERSTORE out set set
SUNIONSTORE out set
SDIFFSTORE out set
SINTERCARD 1 set
ZADD zset <1 x>
ZINCRBY zset 1 LONG
ZREM zset <x>
ZSCORE zset LONG
ZMSCORE zset <x>
ZRANK zset LONG
ZREVRANK zset LONG
ZLEXCOUNT zset [LONG +
ZSCAN zset 0 COUNT 4000
ZRANDMEMBER zset -4000
ZPOPMIN zset 4000
ZPOPMAX zset 4000
ZMPOP 1 zset MIN COUNT 4000
BZMPOP 0 1 zset MIN COUNT 4000
ZRANGE zset 0 -1
ZRANGESTORE out zset 0 -1
ZREVRANGE zset 0 -1
ZRANGEBYSCORE zset -inf +inf
ZREVRANGEBYSCORE zset +inf -inf
ZRANGEBYLEX zset - +
ZREVRANGEBYLEX zset + -
ZREMRANGEBYRANK zset 0 -1
ZREMRANGEBYSCORE zset -inf +inf
ZREMRANGEBYLEX zset - +
ZUNION 1 zset
ZINTER 1 zset
ZDIFF 1 zset
ZINTERCARD 1 zset
ZUNIONSTORE out 1 zset
ZINTERSTORE out 1 zset
ZDIFFSTORE out 1 zset
GEOADD zset <1 1 x>
GEODIST zset LONG x
GEOHASH zset <x>
GEOPOS zset <x>
GEOSEARCH zset FROMLONLAT 0 0 BYRADIUS 99999 km
GEOSEARCHSTORE out zset FROMLONLAT 0 0 BYRADIUS 99999 km
GEORADIUS zset 0 0 99999 km
GEORADIUS_RO zset 0 0 99999 km
GEORADIUSBYMEMBER zset member:1 99999 km
GEORADIUSBYMEMBER_RO zset member:1 99999 km
XADD stream 9999-1 <x y>
XRANGE stream - +
XREVRANGE stream + -
XDEL stream <1-1>
XTRIM stream MAXLEN 0
XTRIM stream MAXLEN 0 DELREF
XREAD STREAMS stream 0
XREADGROUP GROUP new c STREAMS stream >
XGROUP|CREATE CREATE stream LONG 0
XGROUP|SETID SETID stream LONG 0
XGROUP|DESTROY DESTROY stream LONG
XGROUP|CREATECONSUMER CREATECONSUMER stream g LONG
XGROUP|DELCONSUMER DELCONSUMER stream g c
XACK stream g <1-1>
XDELEX stream DELREF IDS 400 <1-1>
XACKDEL stream g ACKED IDS 400 <1-1>
XNACK stream g FAIL FORCE IDS 400 <1-1>
XPENDING stream g - + 4000
XCLAIM stream g d 0 <1-1>
XAUTOCLAIM stream g d 0 0 COUNT 4000
XINFO|STREAM STREAM stream FULL COUNT 0
XINFO|GROUPS GROUPS groups
XINFO|CONSUMERS CONSUMERS stream LONG
DEL <none>
DELETE <none>
UNLINK <none>
EXISTS <none>
TOUCH <none>
TYPE LONG
TTL LONG
PTTL LONG
EXPIRETIME LONG
PEXPIRETIME LONG
PERSIST LONG
EXPIRE LONG 1
PEXPIRE LONG 1
EXPIREAT LONG 1
PEXPIREAT LONG 1
RENAME list LONG
RENAMENX list LONG
COPY list LONG
MOVE LONG 1
KEYS none
SCAN 0 COUNT 4000
SORT list ALPHA
SORT_RO list BY nosort GET #
OBJECT|ENCODING ENCODING LONG
OBJECT|REFCOUNT REFCOUNT LONG
OBJECT|IDLETIME IDLETIME LONG
OBJECT|FREQ FREQ LONG
MEMORY|USAGE USAGE classic
SLOT|COUNT 1
SLOT|COUNTS 0 16383
SLOT|KEYS 1 10
PUBLISH x LONG
SPUBLISH x LONG
ACL|SETUSER SETUSER x <~a>
ACL|DELUSER DELUSER <user>
SETTINGS|SET <a b>
LOAD|PART a 0 LONG
LARGE|PART 1 0 LONG
TX|REVISION LONG
TX|WATCH <0 none 0>
SIMPLEDB|GET list
SIMPLEDB|MGET hash set
SIMPLEDB|GETSET classic x
SIMPLEDB|POP list
SIMPLEDB|MPOP <none>
SIMPLEDB|SET k LONG
SIMPLEDB|SETNX k LONG
SIMPLEDB|SETEX k LONG 5
SIMPLEDB|MSET <a b>
SIMPLEDB|MSETEX 5 <a b>
SIMPLEDB|MDELETE <x>
SIMPLEDB|APPEND list x
SIMPLEDB|INCRBY none LONG
SIMPLEDB|DECRBY none LONG
SIMPLEDB|LPUSH list <x>
SIMPLEDB|RPUSH list <x>
SIMPLEDB|LREM list none
SIMPLEDB|LRANGE list 0
SIMPLEDB|LSET list 0 LONG
SIMPLEDB|LTRIM list 0 2000
SIMPLEDB|HSET hash x LONG
SIMPLEDB|HSETNX hash x LONG
SIMPLEDB|HMSET hash LONG
SIMPLEDB|HINCRBY hash LONG
SIMPLEDB|HDEL hash LONG
SIMPLEDB|HGET hash LONG
SIMPLEDB|HMGET hash <x>
SIMPLEDB|HEXISTS hash LONG
SIMPLEDB|HGETALL hash
SIMPLEDB|HKEYS hash
SIMPLEDB|HVALS hash
SIMPLEDB|SADD set <x>
SIMPLEDB|SREM set <x>
SIMPLEDB|SPOP set 4000
SIMPLEDB|SISMEMBER set LONG
SIMPLEDB|SMEMBERS set
SIMPLEDB|SDIFF set none
SIMPLEDB|SINTER set set
SIMPLEDB|SUNION set set
SIMPLEDB|SDIFFSTORE out set
SIMPLEDB|SINTERSTORE out set
SIMPLEDB|SUNIONSTORE out set
SIMPLEDB|ADD LONG x
SIMPLEDB|READ LONG
SIMPLEDB|MAKE L <none>
QUEUE|ADD ADD list LONG
QUEUE|TAKE TAKE 1 list LEASE 9 COUNT 400
QUEUE|DONE DONE jobs <x>
QUEUE|BACK BACK jobs LONG
QUEUE|EXTEND EXTEND jobs LONG 9
QUEUE|PEEK PEEK jobs TAKEN COUNT 4000
QUEUE|SCAN SCAN 0 COUNT 4000
TX|JOBS LONG
`), "\n")

// A row of steady has work that does not, however large the value is, but for the
// length of names.
var steady = strings.Split(strings.TrimSpace(`
LLEN list
LINDEX list 2000
LMOVE list list2 LEFT RIGHT
RPOPLPUSH list list2
BLMOVE list list2 LEFT RIGHT 0
BRPOPLPUSH list list2 0
HLEN hash
SCARD set
ZCARD zset
ZCOUNT zset 1 2000
XLEN stream
XSETID stream 9999-0
XIDMPRECORD stream p 1 1-0
XGROUP|HELP HELP
XINFO|HELP HELP
OBJECT|HELP HELP
DBSIZE
SETTINGS|FULL
LOAD|BEGIN a force
LOAD|DROP a
LARGE|BEGIN 1 9
TX|LAST stream
TX|ADMIT
TX|SELECT 1
TX|WOKEN
TX|LOST 1 1
TX|DELIVERED 5
TX|UNDELIVERED 5
LPUSH list x
RPOP list
HGET hash member:1
HSET hash member:1 x
SADD set x
SPOP set
SRANDMEMBER set
ZADD zset 1 x
ZPOPMIN zset
ZRANGE zset 0 9
ZRANGEBYSCORE zset 5 +inf LIMIT 0 9
XADD stream IDMP p 1 * a b
XADD stream MAXLEN 4000 * a b
XREADGROUP GROUP new c CLAIM 0 COUNT 9 STREAMS stream >
XACK stream g 1-0
XTRIM stream MAXLEN 0 ACKED
XGROUP|DESTROY DESTROY stream g
XPENDING stream g
XINFO|STREAM STREAM stream
DEL list hash set zset stream
RENAME list list2
COPY set set2
MOVE hash 1
SORT list BY nosort LIMIT 2000 9
LTRIM list 0 9
LTRIM list 1 -1
OBJECT|ENCODING ENCODING list
MEMORY|USAGE USAGE set
SINTERCARD 2 set set LIMIT 9
LPOS list member:9
SIMPLEDB|EXISTS list
SIMPLEDB|DELETE list
SIMPLEDB|EXPIRE list 5
SIMPLEDB|LEN
SIMPLEDB|INCR none
SIMPLEDB|DECR none
SIMPLEDB|LPOP list
SIMPLEDB|RPOP list
SIMPLEDB|LLEN list
SIMPLEDB|LINDEX list 2000
SIMPLEDB|RPOPLPUSH list list2
SIMPLEDB|LFLUSH list
SIMPLEDB|HLEN hash
SIMPLEDB|SCARD set
SIMPLEDB|HGET hash member:1
SIMPLEDB|SPOP set
SIMPLEDB|LENGTH_SCHEDULE
SIMPLEDB|FLUSH_SCHEDULE
QUEUE|ADD ADD jobs x ID x
QUEUE|TAKE TAKE 1 list LEASE 9
QUEUE|DONE DONE jobs x
QUEUE|PEEK PEEK jobs TAKEN
TX|JOBS jobs
`), "\n")

// Rows with work that is more than little but bounded, or that is not counted.
var otherwise = map[string]string{
	"FLUSHDB": "", "FLUSH": "", "FLUSHALL": "", "SIMPLEDB|FLUSH": "", "SIMPLEDB|FLUSHALL": "", "SWAPDB": "", "RANDOMKEY": "", "XCFGSET": "",
	"LOAD|END": "an operator's", "TX|AS": "what it runs counts", "TX|POP": "the same", "TX|LEVEL": "", "SCRIPT|KEEP": "see TestCompilationIsBounded", "TX|SKIPPED": "", "LARGE|RUN": "what it runs counts",
	"FEED|KEEP": "the leader's", "FEED|OPEN": "the same", "LINK|FOLLOW": "an operator's", "LINK|END": "an operator's", "LINK|STATUS": "an operator's", "LINK|OPEN": "the leader's",
	"LINK|AT": "the leader's", "LINK|ACCEPT": "the leader's", "LINK|CLEAR": "like FLUSHALL", "LINK|LOAD": "what it runs counts", "LINK|APPLY": "the same",
}

// lineOf returns the words of a line; n is how many those in <> stand for.
func lineOf(line string, n int) (words []string) {
	open := strings.IndexByte(line, '<')
	if open < 0 {
		words = strings.Fields(line)
	} else {
		end := strings.IndexByte(line, '>')
		words = slices.Concat(strings.Fields(line[:open]), times(n, strings.Fields(line[open+1:end])...), strings.Fields(line[end+1:]))
	}
	for i := range words {
		words[i] = strings.ReplaceAll(words[i], "LONG", strings.Repeat("x", 64<<10))
	}
	return words
}

// elsewhere reports whether a row's costs are tested elsewhere.
func elsewhere(c *fsm.Command) bool {
	return slices.Contains([]spec.Group{spec.String, spec.Bitmap, spec.HyperLogLog, spec.Scripting, spec.Classic}, c.Group) ||
		c.Name == "DUMP" || strings.HasPrefix(c.Name, "RESTORE")
}

// A row that has much to do counts that, and is ended where it may do little.
func TestWorkIsCounted(t *testing.T) {
	t.Parallel()
	st := crowded()
	before := sumOf(st.Freeze())
	// To make the state takes far longer than to take back what a command did to it.
	try := func(words []string) resp.Value {
		if random.Long {
			return boundedBy(crowded(), cost.New(fewSteps), words...)
		}
		p := fsmtest.StoreOf(st).Save()
		defer fsmtest.StoreOf(st).Rollback(&p)
		return boundedBy(st, cost.New(fewSteps), words...)
	}
	listed := map[string]bool{}
	for _, line := range growing {
		words := lineOf(line, 400)
		listed[words[0]] = true
		if v := try(words); v.Str != limits.ErrWork.Str {
			t.Errorf("%s has much to do, and answers %.80q", line, v.Str)
		}
	}
	for _, line := range steady {
		words := lineOf(line, 1)
		listed[words[0]] = true
		if v := try(words); v.Str == limits.ErrWork.Str || v.Str == limits.ErrReply.Str {
			t.Errorf("%s has little to do, and answers %q", line, v.Str)
		}
	}
	if sumOf(st.Freeze()) != before {
		t.Error("a command has left something in the state for those after it")
	}
	for name := range otherwise {
		listed[name] = true
	}
	for _, c := range fsm.Commands() {
		if c.Flags&(spec.Read|spec.Write|spec.Logged) != 0 && !listed[c.Name] && !elsewhere(c) {
			t.Errorf("%s is in no list: say what it costs", c.Name)
		}
	}
}

// Libraries remove jobs near one end of a long queue, many in one script. From LevelBacklog on,
// that costs as little as in a short queue. Older levels charge for the whole list.
func TestLremChargesWhatItScans(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		level          uint64
		count, element string
		fits           bool
	}{
		{fsm.LevelBacklog, "1", "member:9", true},
		{fsm.LevelBacklog, "-1", "member:3990", true},
		{fsm.LevelBacklog, "1", "member:3990", false},
		{fsm.LevelBacklog, "-1", "member:9", false},
		{fsm.LevelBacklog, "2", "member:9", false},
		{fsm.LevelBacklog, "0", "member:9", false},
		{fsm.LevelAnswers, "1", "member:9", false},
	} {
		st := crowded()
		fsmtest.StoreOf(st).Level = c.level
		v := boundedBy(st, cost.New(fewSteps), "LREM", "list", c.count, c.element)
		if removed := !v.IsError() && v.Int == 1; removed != c.fits {
			t.Errorf("level %d: LREM list %s %s answers %v", c.level, c.count, c.element, v)
		}
	}
}

// What much in the schedule costs is counted, and a READ leaves what is too much for it.
func TestScheduleIsBounded(t *testing.T) {
	const when = "2024-01-01 00:00:00"
	m := fsmtest.New(t)
	m.Checks = false
	long := strings.Repeat("x", 40<<20)
	for i := range 4 {
		m.Simple(0, "ADD", when, fmt.Sprint(i, long))
	}
	for want := range 4 {
		c := fsm.Lookup(spec.SimpleName("READ"))
		v := m.Write(0, 0, c, fsmtest.Bulks("", when), nil)
		if want == 0 && len(v.Elems) != 3 || want == 1 && len(v.Elems) != 1 || want > 1 && len(v.Elems) != 0 {
			t.Errorf("READ %d: got %d entries, %.80q", want, len(v.Elems), v.Str)
		}
	}
	for i := range 300 {
		m.Simple(0, "ADD", when, i)
	}
	if v := boundedBy(m.State, cost.New(fewSteps), spec.SimpleName("READ"), when); v.Str != limits.ErrWork.Str {
		t.Errorf("got %.80q", v.Str)
	}
}

// crowded is a large state with much else, too.
func crowded() *fsm.State {
	const n = 4000
	st := fsm.NewStateAt(fsm.NewestLevel)
	tx := fsmtest.TxOn(st, cost.Unlimited())
	fill := func(words ...string) { fsm.Lookup(words[0]).Run(tx, fsmtest.Bulks(words...)) }
	fill("XGROUP|CREATE", "CREATE", "stream", "g", "0", "MKSTREAM")
	fill("XGROUP|CREATE", "CREATE", "stream", "new", "0")
	var nested []resp.Value
	for i := range n {
		s := fmt.Sprintf("member:%d", i)
		fill("RPUSH", "list", s)
		fill("SADD", "set", s)
		fill("HSET", "hash", s, s)
		fill("ZADD", "zset", num.Format(int64(i)), s)
		fill("QUEUE|ADD", "ADD", "jobs", s)
		fill("XADD", "stream", num.Format(int64(i+1)), s, s)
		fill("XGROUP|CREATE", "CREATE", "groups", s, "0", "MKSTREAM")
		tx.Put([]byte(s), &keyspace.Object{Str: s})
		nested = append(nested, resp.Str(s))
	}
	fill("XREADGROUP", "GROUP", "g", "c", "STREAMS", "stream", ">")
	fill("QUEUE|TAKE", "TAKE", "1", "jobs", "LEASE", "9", "COUNT", "4000")
	tx.Put([]byte("classic"), keyspace.New(keyspace.Classic, resp.List(nested...)))
	fill("LOAD|BEGIN", "a", "force")
	fill("LARGE|BEGIN", "1", "100000")
	for i := range 100 {
		users, _ := fsmtest.StoreOf(st).Users.Edit(fmt.Sprint("user", i), []string{"on"}, nil)
		fsmtest.StoreOf(st).Users = users
	}
	users, _ := fsmtest.StoreOf(st).Users.Edit("user", nil, nil)
	fsmtest.StoreOf(st).Users = users
	fsmtest.StoreOf(st).Measure()
	return st
}
