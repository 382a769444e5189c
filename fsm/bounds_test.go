package fsm_test

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// fewSteps is a budget that a command with little to do keeps within.
const fewSteps = 1500

// bounded runs a command on a state whose bounds hold.
func bounded(st *fsm.State, words ...string) resp.Value {
	return boundedBy(st, cost.New(cost.Limit), words...)
}

func boundedBy(st *fsm.State, meter cost.Meter, words ...string) resp.Value {
	c := fsm.Lookup(words[0])
	tx := fsmtest.TxOn(st, meter)
	tx.Write = c.Flags&spec.Read == 0
	var v resp.Value
	why, err := st.Guard(tx, c, fsmtest.Bulks(words...), &v)
	fsmtest.StoreOf(st).Measure()
	switch why := why.(type) {
	case limits.Exceeded:
		return why.Reply
	case fsm.Panic:
		panic(why)
	}
	if err != nil {
		panic(err)
	}
	return v
}

// large makes values of n elements at the keys list, set, hash, zset and stream,
// without counting.
func large(n int) *fsm.State {
	st := fsm.NewStateAt(fsm.NewestLevel)
	tx := fsmtest.TxOn(st, cost.Unlimited())
	list, set, hash := value.NewList(fsmtest.StoreOf(st).Keys.Epoch()), value.NewSet(fsmtest.StoreOf(st).Keys.Epoch()), value.NewHash(fsmtest.StoreOf(st).Keys.Epoch())
	zset, entries := value.NewSortedSet(fsmtest.StoreOf(st).Keys.Epoch()), value.NewStream(fsmtest.StoreOf(st).Keys.Epoch())
	for i := range n {
		s := fmt.Sprintf("member %d", i)
		list.PushBack(s)
		set.Add(s)
		hash.Put(s, s)
		zset.Put(s, float64(i*7919%n))
		entries.Add(value.StreamID{Ms: uint64(i + 1), Seq: 0}, []string{s, s})
	}
	tx.Put([]byte("list"), keyspace.New(keyspace.List, list))
	tx.Put([]byte("set"), keyspace.New(keyspace.Set, set))
	tx.Put([]byte("hash"), keyspace.New(keyspace.Hash, hash))
	tx.Put([]byte("zset"), keyspace.New(keyspace.ZSet, zset))
	tx.Put([]byte("stream"), keyspace.New(keyspace.Stream, entries))
	tx.Put([]byte("string"), &keyspace.Object{Str: "text"})
	fsmtest.StoreOf(st).Measure()
	return st
}

// times returns words a number of times, one after the other.
func times(n int, words ...string) []string { return slices.Repeat(words, n) }

// A hostilePair is a command that would take too much, and a like one that is allowed.
type hostilePair struct {
	name            string
	refuse, perform []string
}

// hostilePairs are for values of 100,000 elements, in this order. As a variable, their 100 MB
// of strings would slow down the garbage collector in all tests.
func hostilePairs() []hostilePair {
	return []hostilePair{
		{"SORT GET #", fsmtest.Join("SORT list BY nosort", times(20_000, "GET", "#")), fsmtest.Join("SORT list BY nosort", times(15, "GET", "#"))},
		{"SORT GET", fsmtest.Join("SORT list BY nosort LIMIT 0 10000", times(500, "GET", "a*")), fsmtest.Join("SORT list BY nosort LIMIT 0 10000", times(20, "GET", "a*"))},
		{"SORT GET long", fsmtest.Join("SORT list BY nosort LIMIT 0 1000 GET", []string{strings.Repeat("x", 1<<20) + "*"}), fsmtest.Join("SORT list BY nosort LIMIT 0 9 GET", []string{strings.Repeat("x", 1<<20) + "*"})},
		{"SORT STORE", fsmtest.Join("SORT list BY nosort STORE out", times(1_000, "GET", "#")), fsmtest.Join("SORT list BY nosort STORE out", times(10, "GET", "#"))},
		{"SORT BY", fsmtest.Join("SORT list ALPHA BY", []string{strings.Repeat("x", 1000) + "*"}), fsmtest.Join("SORT list ALPHA BY weight:*")},
		{"SUNIONSTORE", fsmtest.Join("SUNIONSTORE out", times(1_000, "set")), fsmtest.Join("SUNIONSTORE out", times(3, "set"))},
		{"SUNION", fsmtest.Join("SUNION", times(1_000, "set")), fsmtest.Join("SUNION", times(3, "set"))},
		{"SINTER", fsmtest.Join("SINTER", times(1_000, "set")), fsmtest.Join("SINTER", times(5, "set"))},
		{"SINTERCARD", fsmtest.Join("SINTERCARD 1000", times(1_000, "set")), fsmtest.Join("SINTERCARD 1000", times(1_000, "set"), "LIMIT 100")},
		{"SDIFFSTORE", fsmtest.Join("SDIFFSTORE out set", times(1_000, "none")), fsmtest.Join("SDIFFSTORE out set", times(50, "none"))},
		{"ZUNIONSTORE", fsmtest.Join("ZUNIONSTORE out 1000", times(1_000, "zset")), fsmtest.Join("ZUNIONSTORE out 1 zset")},
		{"ZUNION", fsmtest.Join("ZUNION 1000", times(1_000, "set")), fsmtest.Join("ZUNION 2", times(2, "set"))},
		{"ZINTER", fsmtest.Join("ZINTER 1000", times(1_000, "zset")), fsmtest.Join("ZINTER 3", times(3, "zset"))},
		{"ZINTERCARD", fsmtest.Join("ZINTERCARD 1000", times(1_000, "zset")), fsmtest.Join("ZINTERCARD 1000", times(1_000, "zset"), "LIMIT 100")},
		{"ZDIFF", fsmtest.Join("ZDIFF 10000 zset", times(9_999, "none")), fsmtest.Join("ZDIFF 5 zset", times(4, "none"))},
		{"SRANDMEMBER", fsmtest.Join("SRANDMEMBER set -1000000"), fsmtest.Join("SRANDMEMBER set -500000")},
		{"HRANDFIELD", fsmtest.Join("HRANDFIELD hash -1000000 WITHVALUES"), fsmtest.Join("HRANDFIELD hash 100000 WITHVALUES")},
		{"ZRANDMEMBER", fsmtest.Join("ZRANDMEMBER zset -1000000"), fsmtest.Join("ZRANDMEMBER zset 100000 WITHSCORES")},
		{"SADD", fsmtest.Join("SADD new", fsmtest.Numbered(450_000)), fsmtest.Join("SADD new", fsmtest.Numbered(200_000))},
		{"HSET", fsmtest.Join("HSET newhash", fsmtest.Numbered(450_000, "v")), fsmtest.Join("HSET newhash", fsmtest.Numbered(100_000, "v"))},
		{"ZADD", fsmtest.Join("ZADD newzset", times(200_000, "1", "m")), fsmtest.Join("ZADD newzset", times(100_000, "1", "m"))},
		{"EXISTS", fsmtest.Join("EXISTS", times(1_010_000, "set")), fsmtest.Join("EXISTS", times(100_000, "set"))},
		{"HMGET", fsmtest.Join("HMGET hash", times(1_000_000, "member 7")), fsmtest.Join("HMGET hash", times(500_000, "member 7"))},
		{"LRANGE", nil, fsmtest.Join("LRANGE list 0 -1")},
		{"SCAN MATCH", fsmtest.Join("SSCAN set 0 COUNT 100000 MATCH", []string{strings.Repeat("*[a-z0-9 ]", 500)}), fsmtest.Join("SSCAN set 0 COUNT 100000 MATCH *9*1*")},
		{"XRANGE", nil, fsmtest.Join("XRANGE stream - +")},
		{"XREAD", fsmtest.Join("XREAD STREAMS", times(500, "stream"), times(500, "0")), fsmtest.Join("XREAD STREAMS", times(2, "stream"), times(2, "0"))},
		{"XDEL", fsmtest.Join("XDEL stream", times(400_000, "7-7")), fsmtest.Join("XDEL stream", times(100_000, "7-7"))},
		{"GEOSEARCH", nil, fsmtest.Join("GEOSEARCH zset FROMLONLAT 0 0 BYRADIUS 99999 km ASC")},
		{"ACL", fsmtest.Join("ACL|SETUSER", "SETUSER", "u", numberedPatterns(10_000)), fsmtest.Join("ACL|SETUSER", "SETUSER", "u", numberedPatterns(2_000))},
		{"ACL in one", fsmtest.Join("ACL|SETUSER", "SETUSER", "u", []string{"(" + strings.Join(numberedPatterns(10_000), " ") + ")"}), fsmtest.Join("ACL|SETUSER SETUSER u (~a ~b) (+get -set)")},
		{"LPOS", nil, fsmtest.Join("LPOS list none COUNT 0 RANK -3")},
		{"LINSERT", nil, fsmtest.Join("LINSERT list BEFORE none x")},
		{"LREM", nil, fsmtest.Join("LREM list 0 none")},
		{"LTRIM", nil, fsmtest.Join("LTRIM list 0 9")},
		{"XTRIM", nil, fsmtest.Join("XTRIM stream MAXLEN 0")},
		{"SPOP", nil, fsmtest.Join("SPOP set 99999")},
		{"LPOP", nil, fsmtest.Join("LPOP list 99999")},
		{"ZPOPMIN", nil, fsmtest.Join("ZPOPMIN zset 99999")},
		{"ZREMRANGEBYRANK", nil, fsmtest.Join("ZREMRANGEBYRANK zset 0 -1")},
		{"ZRANGESTORE", nil, fsmtest.Join("ZRANGESTORE out zset -inf +inf BYSCORE LIMIT 5 9223372036854775807")},
		{"KEYS", nil, fsmtest.Join("KEYS *s*t*")},
	}
}

func numberedPatterns(n int) (patterns []string) {
	for i := range n {
		patterns = append(patterns, fmt.Sprintf("~pattern:%d:*", i))
	}
	return patterns
}

// What would take more than a command may is refused, without taking memory for
// it; what is like it, and smaller, is not.
func TestHostileCommands(t *testing.T) {
	const most = 300 << 20 // bytes, whatever is asked for
	st := large(100_000)
	// Each takes all the work that a command may, so the usual run draws some of them.
	pairs := hostilePairs()
	drawn := random.New(t).Perm(len(pairs))[:random.Size(len(pairs)/3, len(pairs))]
	for i, tt := range pairs {
		if !slices.Contains(drawn, i) {
			continue
		}
		t.Run(tt.name, func(t *testing.T) {
			if tt.refuse != nil {
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				v := bounded(st, tt.refuse...)
				runtime.ReadMemStats(&after)
				if v.Str != limits.ErrWork.Str && v.Str != limits.ErrReply.Str {
					t.Errorf("a command that takes too much answers %.200q and %d elements", v.Str, len(v.Elems))
				}
				if taken := after.TotalAlloc - before.TotalAlloc; taken > most {
					t.Errorf("it took %d MB", taken>>20)
				}
			}
			if v := bounded(st, tt.perform...); v.IsError() {
				t.Errorf("a command of moderate size: %s", v.Str)
			}
		})
	}
}

// The replies of a transaction count together: one that passes the bound has no effect, and what is too large by what
// went before it is not built.
func TestRepliesAddUp(t *testing.T) {
	m := fsmtest.New(t)
	const size = 16 << 20
	m.Big("SET", "big", strings.Repeat("x", size))
	transaction := func(gets int) resp.Value {
		group := fsm.Group{Atomic: true}
		group.Add(fsm.Lookup("INCR"), fsmtest.Bulks("INCR", "counter"), nil)
		for range gets {
			group.Add(fsm.Lookup("GET"), fsmtest.Bulks("GET", "big"), nil)
		}
		m.Seq++
		replies := m.Entry(m.State.Now(), fsm.Batch{Origin: fsmtest.Origin, Seq: m.Seq, Body: group.Append(nil, 0)})[0].Replies
		return replies[len(replies)-1]
	}
	if v := transaction(fsm.MaxReply/size - 1); len(v.Str) != size {
		t.Errorf("replies within the bound: the last is %.100q", v.Str)
	}
	if v := transaction(fsm.MaxReply / size); !strings.HasPrefix(v.Str, fsm.ExecAbort) {
		t.Errorf("replies past the bound: the last has %d bytes", len(v.Str))
	}
	if v := m.Do(0, "GET", "counter"); v.Str != "1" {
		t.Errorf("the transaction that was ended has an effect: %s", v.Str)
	}
	tx := fsmtest.TxOn(m.State, cost.New(cost.Limit))
	tx.Replied = fsm.MaxReply - size
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	v := fsm.RunRead(tx, fsm.Lookup("DUMP"), fsmtest.Bulks("DUMP", "big"), nil)
	runtime.ReadMemStats(&after)
	if taken := after.TotalAlloc - before.TotalAlloc; v.Str != limits.ErrReply.Str || taken > size/2 {
		t.Errorf("DUMP past the bound answers %.100q, and took %d bytes", v.Str, taken)
	}
}
