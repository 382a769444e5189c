package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/resp"
)

// popping returns commands, each wrapped under the next number if it pops.
func popping(first uint64, lines ...string) []byte {
	var g Group
	for i, line := range lines {
		words := bulks(strings.Fields(line)...)
		c := Lookup(string(words[0]))
		if c.Pops {
			g.AddPop(first+uint64(i), c, words, nil)
		} else {
			g.Add(c, words, nil)
		}
	}
	return g.Append(nil, 0)
}

// TestUndelivered returns what each command has popped, after a snapshot, and compares the
// keys with what they were.
func TestUndelivered(t *testing.T) {
	for _, line := range []string{
		"LPOP l", "RPOP l", "LPOP l 3", "RPOP l 9", "LMPOP 2 none l LEFT COUNT 2", "LMPOP 1 l RIGHT COUNT 2",
		"BLPOP none l 0", "BRPOP l 0", "BLMPOP 0 1 l LEFT COUNT 3", "BRPOP one 0",
		"ZPOPMIN z", "ZPOPMAX z 2", "ZMPOP 1 z MAX COUNT 9", "BZPOPMIN z 0", "BZPOPMAX z 0", "BZMPOP 0 1 z MIN COUNT 2",
	} {
		s := newSender(t)
		look := func() string {
			return fmt.Sprint(s.do("LRANGE", "l", "0", "-1"), s.do("LRANGE", "one", "0", "-1"), s.do("ZRANGE", "z", "0", "-1", "WITHSCORES"))
		}
		s.do("RPUSH", "l", "a", "b", "c", "d")
		s.do("RPUSH", "one", "x")
		s.do("ZADD", "z", "1", "a", "-2", "b", "inf", "c", "1", "d")
		before := look()
		for _, back := range []string{"TX|UNDELIVERED 7", "TX|UNDELIVERED 6 8", "TX|DELIVERED 7"} {
			got := s.batch(popping(7, line)).Replies[0]
			if got.IsError() || look() == before {
				t.Fatalf("%s: got %v, and nothing has gone", line, got)
			}
			s.do(strings.Fields(back)...)
			if returned := look() == before; returned != (back == "TX|UNDELIVERED 7") {
				t.Errorf("%s, then %s: %v", line, back, look())
			}
			s.do("TX|UNDELIVERED", "7") // again, or too late
			if back == "TX|UNDELIVERED 7" && look() != before {
				t.Errorf("%s: returned twice: %v", line, look())
			}
			s.do("DEL", "l", "one", "z")
			s.do("RPUSH", "l", "a", "b", "c", "d")
			s.do("RPUSH", "one", "x")
			s.do("ZADD", "z", "1", "a", "-2", "b", "inf", "c", "1", "d")
		}
	}
}

// TestUndeliveredOrder returns many pops at once, in the order in which they stood.
func TestUndeliveredOrder(t *testing.T) {
	s := newSender(t)
	s.do("SETTINGS|SET", "notify-keyspace-events", "KEA")
	s.do("RPUSH", "l", "1", "2", "3", "4", "5", "6", "7", "8")
	s.batch(popping(1, "LPOP l", "RPOP l 2", "LPOP l 2", "RPOP l"))
	s.ms[0].st.TakeMessages()
	if v := s.do("TX|UNDELIVERED", "4", "2", "1", "3"); v.Elems[0].Int != 6 || v.Elems[1].Int != 0 {
		t.Errorf("got %v", v)
	}
	if got := texts(s.ms[0].st.TakeMessages()); !slices.Contains(got, "__keyevent@0__:rpush l") || !slices.Contains(got, "__keyevent@0__:lpush l") {
		t.Errorf("no pushes were notified, but %q", got)
	}
	if got := fmt.Sprint(s.do("LRANGE", "l", "0", "-1")); got != fmt.Sprint(resp.Strs("1", "2", "3", "4", "5", "6", "7", "8")) {
		t.Errorf("got %v", got)
	}
}

// TestLostOrigin loses a node between a pop and its reply. The elements return once, and the
// node does not deliver them if it comes back and asks for the reply.
func TestLostOrigin(t *testing.T) {
	s := newSender(t)
	s.do("RPUSH", "l", "a", "b", "c")
	lost := *s
	lost.origin = Origin{ID: 1 << 63, Life: 3}
	lost.seq = 0
	lost.batch(popping(1, "LPOP l"))
	lost.batch(popping(2, "SET k v", "LPOP l", "INCR n"))
	if got := fmt.Sprint(s.ms[0].st.Undelivered()); got != fmt.Sprint([]Origin{lost.origin}) {
		t.Errorf("undelivered of %v", got)
	}
	for _, c := range []struct {
		life string
		want int64
	}{{"2", 0}, {"3", 2}, {"3", 0}} {
		if v := s.do("TX|LOST", fmt.Sprint(lost.origin.ID), c.life); v.Elems[0].Int != c.want {
			t.Errorf("life %s: got %v, want %d", c.life, v, c.want)
		}
	}
	if got := fmt.Sprint(s.do("LRANGE", "l", "0", "-1")); got != fmt.Sprint(resp.Strs("a", "b", "c")) {
		t.Errorf("got %v", got)
	}
	lost.seq--
	expect(t, lost.batch(popping(2, "SET k v", "LPOP l", "INCR n")), Replayed, resp.OK, ErrReturned, resp.Int(1))
	lost.do("TX|UNDELIVERED", "3")
	if n := s.ms[0].st.store.Deliveries; len(n.List) != 0 || n.Bytes != 0 {
		t.Errorf("left: %v", n)
	}
}

// TestUndeliveredElsewhere returns elements to keys that have changed meanwhile.
func TestUndeliveredElsewhere(t *testing.T) {
	s := newSender(t)
	s.do("RPUSH", "l", "a", "b")
	s.do("ZADD", "z", "1", "a")
	s.batch(popping(1, "LPOP l", "LPOP l", "ZPOPMIN z"))
	s.do("SET", "l", "text")
	s.do("ZADD", "z", "5", "a")
	if v := s.do("TX|UNDELIVERED", "1", "3"); v.Elems[0].Int != 1 || v.Elems[1].Int != 1 {
		t.Errorf("got %v", v)
	}
	if v := s.do("ZSCORE", "z", "a"); fmt.Sprint(v) != fmt.Sprint(resp.Float(5)) {
		t.Errorf("the newer score was lost: %v", v)
	}
	s.do("FLUSHALL")
	if v := s.do("TX|UNDELIVERED", "2"); v.Elems[0].Int != 0 {
		t.Errorf("returned after a flush: %v", v)
	}
}

// TestScriptPops keeps what a script has popped only if it is as a pop: it removes elements, does
// nothing else, and replies with them.
func TestScriptPops(t *testing.T) {
	for _, c := range []struct {
		name, script string
		kept         bool
	}{
		{"Sidekiq's poller", "local jobs = redis.call('zrangebyscore', KEYS[1], '-inf', 2, 'limit', 0, 1) if jobs[1] then redis.call('zrem', KEYS[1], jobs[1]) return jobs[1] end", true},
		{"huey's schedule", "local res = redis.call('zrangebyscore', KEYS[1], '-inf', 2) if #res and redis.call('zremrangebyscore', KEYS[1], '-inf', 2) == #res then return res end", true},
		{"a pop", "return redis.call('zpopmin', KEYS[1], 2)", true},
		{"other writes", "redis.call('set', 'mark', 1) return redis.call('zpopmin', KEYS[1])", false},
		{"a limit of requests", "redis.call('zremrangebyscore', KEYS[1], '-inf', 2) return redis.call('zcard', KEYS[1])", false},
		{"nothing", "return {'a', 'b'}", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newSender(t)
			s.do("ZADD", "z", "1", "a", "2", "b", "3", "c")
			before := fmt.Sprint(s.do("ZRANGE", "z", "0", "-1", "WITHSCORES"))
			plain := newSender(t)
			plain.do("ZADD", "z", "1", "a", "2", "b", "3", "c")
			want := plain.do("EVAL", c.script, "1", "z")
			for _, wrap := range []func(*Command, [][]byte) (*Command, [][]byte){
				func(c *Command, args [][]byte) (*Command, [][]byte) { return c, args },
				func(c *Command, args [][]byte) (*Command, [][]byte) { return As("default", c, args) },
			} {
				command, args := wrap(Lookup("EVAL"), bulks("", c.script, "1", "z"))
				var g Group
				g.AddPop(5, command, args, nil)
				got, kept := OfScript(s.batch(g.Append(nil, 0)).Replies[0])
				if fmt.Sprint(got) != fmt.Sprint(want) || kept != c.kept {
					t.Errorf("got %v, kept: %v; want %v", got, kept, want)
				}
				s.do("TX|UNDELIVERED", "5")
				if after := fmt.Sprint(s.do("ZRANGE", "z", "0", "-1", "WITHSCORES")); c.kept && after != before {
					t.Errorf("afterwards there is %v, and there was %v", after, before)
				}
				s.do("DEL", "z")
				s.do("ZADD", "z", "1", "a", "2", "b", "3", "c")
			}
		})
	}
}

// TestUndeliveredLives tells a node of what its earlier process has popped, also while its clients
// go on popping.
func TestUndeliveredLives(t *testing.T) {
	s := newSender(t)
	s.do("RPUSH", "l", "a", "b")
	first := s.origin
	s.batch(popping(1, "LPOP l"))
	s.origin.Life++
	s.batch(popping(1, "LPOP l"))
	if got := fmt.Sprint(s.ms[0].st.Undelivered()); got != fmt.Sprint([]Origin{first, s.origin}) {
		t.Errorf("undelivered of %v", got)
	}
	if v := s.do("TX|LOST", fmt.Sprint(first.ID), fmt.Sprint(first.Life)); v.Elems[0].Int != 1 {
		t.Errorf("got %v", v)
	}
}

// TestUndeliveredKeepsDeadline returns elements to keys that had a TTL when they were popped.
func TestUndeliveredKeepsDeadline(t *testing.T) {
	const all = "LPOP l 2"
	for _, c := range []struct {
		name     string
		level    uint64
		lines    []string // the first is the pop that returns
		now      int64    // of the return
		key      string
		returned int64
		expireAt int64 // as PEXPIRETIME gives it
	}{
		{"list", LevelBacklog, []string{all}, 2, "l", 2, 5000},
		{"sorted set", LevelBacklog, []string{"ZPOPMIN z 2"}, 2, "z", 2, 5000},
		{"ZREM in a script", LevelBacklog, []string{"EVAL redis.call('ZREM','z','a','b');return{'a','b'} 0"}, 2, "z", 2, 5000},
		{"emptied by a later pop", LevelBacklog, []string{"LPOP l", "LPOP l"}, 2, "l", 1, 5000},
		{"expired meanwhile", LevelBacklog, []string{all}, 5000, "l", 0, -2},
		{"made persistent meanwhile", LevelBacklog, []string{"LPOP l", "PERSIST l"}, 5000, "l", 1, -1},
		{"created again meanwhile", LevelBacklog, []string{all, "RPUSH l c", "PEXPIREAT l 9000"}, 2, "l", 2, 9000},
		{"level 3 forgets the deadline", LevelAnswers, []string{all}, 5000, "l", 2, -1},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newSender(t)
			for _, m := range s.ms {
				m.st = NewStateAt(c.level)
			}
			s.batch(popping(0, "RPUSH l a b", "ZADD z 1 a 2 b", "PEXPIREAT l 5000", "PEXPIREAT z 5000"))
			var g Group
			words := bulks(strings.Fields(c.lines[0])...)
			g.AddPop(7, Lookup(string(words[0])), words, nil)
			s.batch(g.Append(nil, 0))
			for _, line := range c.lines[1:] {
				s.do(strings.Fields(line)...)
			}
			s.now = c.now
			if v := s.do("TX|UNDELIVERED", "7"); v.Elems[0].Int != c.returned || v.Elems[1].Int != 0 {
				t.Errorf("got %v, want %d returned", v, c.returned)
			}
			if v := s.do("PEXPIRETIME", c.key); v.Int != c.expireAt {
				t.Errorf("the key expires at %v, want %d", v, c.expireAt)
			}
		})
	}
}
