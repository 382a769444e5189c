package transaction_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// popping returns commands, each wrapped under the next number if it pops.
func popping(first uint64, lines ...string) []byte {
	var g fsm.Group
	for i, line := range lines {
		words := fsmtest.Bulks(strings.Fields(line)...)
		c := fsm.Lookup(string(words[0]))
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
		s := fsmtest.NewSender(t)
		look := func() string {
			return fmt.Sprint(s.Do("LRANGE", "l", "0", "-1"), s.Do("LRANGE", "one", "0", "-1"), s.Do("ZRANGE", "z", "0", "-1", "WITHSCORES"))
		}
		s.Do("RPUSH", "l", "a", "b", "c", "d")
		s.Do("RPUSH", "one", "x")
		s.Do("ZADD", "z", "1", "a", "-2", "b", "inf", "c", "1", "d")
		before := look()
		for _, back := range []string{"TX|UNDELIVERED 7", "TX|UNDELIVERED 6 8", "TX|DELIVERED 7"} {
			got := s.Batch(popping(7, line)).Replies[0]
			if got.IsError() || look() == before {
				t.Fatalf("%s: got %v, and nothing has gone", line, got)
			}
			s.Do(strings.Fields(back)...)
			if returned := look() == before; returned != (back == "TX|UNDELIVERED 7") {
				t.Errorf("%s, then %s: %v", line, back, look())
			}
			s.Do("TX|UNDELIVERED", "7") // again, or too late
			if back == "TX|UNDELIVERED 7" && look() != before {
				t.Errorf("%s: returned twice: %v", line, look())
			}
			s.Do("DEL", "l", "one", "z")
			s.Do("RPUSH", "l", "a", "b", "c", "d")
			s.Do("RPUSH", "one", "x")
			s.Do("ZADD", "z", "1", "a", "-2", "b", "inf", "c", "1", "d")
		}
	}
}

// TestUndeliveredOrder returns many pops at once, in the order in which they stood.
func TestUndeliveredOrder(t *testing.T) {
	s := fsmtest.NewSender(t)
	s.Do("SETTINGS|SET", "notify-keyspace-events", "KEA")
	s.Do("RPUSH", "l", "1", "2", "3", "4", "5", "6", "7", "8")
	s.Batch(popping(1, "LPOP l", "RPOP l 2", "LPOP l 2", "RPOP l"))
	s.Machines[0].State.TakeMessages()
	if v := s.Do("TX|UNDELIVERED", "4", "2", "1", "3"); v.Elems[0].Int != 6 || v.Elems[1].Int != 0 {
		t.Errorf("got %v", v)
	}
	if got := fsmtest.Texts(s.Machines[0].State.TakeMessages()); !slices.Contains(got, "__keyevent@0__:rpush l") || !slices.Contains(got, "__keyevent@0__:lpush l") {
		t.Errorf("no pushes were notified, but %q", got)
	}
	if got := fmt.Sprint(s.Do("LRANGE", "l", "0", "-1")); got != fmt.Sprint(resp.Strs("1", "2", "3", "4", "5", "6", "7", "8")) {
		t.Errorf("got %v", got)
	}
}

// TestLostOrigin loses a node between a pop and its reply. The elements return once, and the
// node does not deliver them if it comes back and asks for the reply.
func TestLostOrigin(t *testing.T) {
	s := fsmtest.NewSender(t)
	s.Do("RPUSH", "l", "a", "b", "c")
	lost := *s
	lost.Origin = fsm.Origin{ID: 1 << 63, Life: 3}
	lost.Seq = 0
	lost.Batch(popping(1, "LPOP l"))
	lost.Batch(popping(2, "SET k v", "LPOP l", "INCR n"))
	if got := fmt.Sprint(s.Machines[0].State.Undelivered()); got != fmt.Sprint([]fsm.Origin{lost.Origin}) {
		t.Errorf("undelivered of %v", got)
	}
	for _, c := range []struct {
		life string
		want int64
	}{{"2", 0}, {"3", 2}, {"3", 0}} {
		if v := s.Do("TX|LOST", fmt.Sprint(lost.Origin.ID), c.life); v.Elems[0].Int != c.want {
			t.Errorf("life %s: got %v, want %d", c.life, v, c.want)
		}
	}
	if got := fmt.Sprint(s.Do("LRANGE", "l", "0", "-1")); got != fmt.Sprint(resp.Strs("a", "b", "c")) {
		t.Errorf("got %v", got)
	}
	lost.Seq--
	fsmtest.Expect(t, lost.Batch(popping(2, "SET k v", "LPOP l", "INCR n")), fsm.Replayed, resp.OK, fsm.ErrReturned, resp.Int(1))
	lost.Do("TX|UNDELIVERED", "3")
	if n := fsmtest.StoreOf(s.Machines[0].State).Deliveries; len(n.List) != 0 || n.Bytes != 0 {
		t.Errorf("left: %v", n)
	}
}

// TestUndeliveredElsewhere returns elements to keys that have changed meanwhile.
func TestUndeliveredElsewhere(t *testing.T) {
	s := fsmtest.NewSender(t)
	s.Do("RPUSH", "l", "a", "b")
	s.Do("ZADD", "z", "1", "a")
	s.Batch(popping(1, "LPOP l", "LPOP l", "ZPOPMIN z"))
	s.Do("SET", "l", "text")
	s.Do("ZADD", "z", "5", "a")
	if v := s.Do("TX|UNDELIVERED", "1", "3"); v.Elems[0].Int != 1 || v.Elems[1].Int != 1 {
		t.Errorf("got %v", v)
	}
	if v := s.Do("ZSCORE", "z", "a"); fmt.Sprint(v) != fmt.Sprint(resp.Float(5)) {
		t.Errorf("the newer score was lost: %v", v)
	}
	s.Do("FLUSHALL")
	if v := s.Do("TX|UNDELIVERED", "2"); v.Elems[0].Int != 0 {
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
			s := fsmtest.NewSender(t)
			s.Do("ZADD", "z", "1", "a", "2", "b", "3", "c")
			before := fmt.Sprint(s.Do("ZRANGE", "z", "0", "-1", "WITHSCORES"))
			plain := fsmtest.NewSender(t)
			plain.Do("ZADD", "z", "1", "a", "2", "b", "3", "c")
			want := plain.Do("EVAL", c.script, "1", "z")
			for _, wrap := range []func(*fsm.Command, [][]byte) (*fsm.Command, [][]byte){
				func(c *fsm.Command, args [][]byte) (*fsm.Command, [][]byte) { return c, args },
				func(c *fsm.Command, args [][]byte) (*fsm.Command, [][]byte) { return fsm.As("default", c, args) },
			} {
				command, args := wrap(fsm.Lookup("EVAL"), fsmtest.Bulks("", c.script, "1", "z"))
				var g fsm.Group
				g.AddPop(5, command, args, nil)
				got, kept := fsm.OfScript(s.Batch(g.Append(nil, 0)).Replies[0])
				if fmt.Sprint(got) != fmt.Sprint(want) || kept != c.kept {
					t.Errorf("got %v, kept: %v; want %v", got, kept, want)
				}
				s.Do("TX|UNDELIVERED", "5")
				if after := fmt.Sprint(s.Do("ZRANGE", "z", "0", "-1", "WITHSCORES")); c.kept && after != before {
					t.Errorf("afterwards there is %v, and there was %v", after, before)
				}
				s.Do("DEL", "z")
				s.Do("ZADD", "z", "1", "a", "2", "b", "3", "c")
			}
		})
	}
}

// TestUndeliveredLives tells a node of what its earlier process has popped, also while its clients
// go on popping.
func TestUndeliveredLives(t *testing.T) {
	s := fsmtest.NewSender(t)
	s.Do("RPUSH", "l", "a", "b")
	first := s.Origin
	s.Batch(popping(1, "LPOP l"))
	s.Origin.Life++
	s.Batch(popping(1, "LPOP l"))
	if got := fmt.Sprint(s.Machines[0].State.Undelivered()); got != fmt.Sprint([]fsm.Origin{first, s.Origin}) {
		t.Errorf("undelivered of %v", got)
	}
	if v := s.Do("TX|LOST", fmt.Sprint(first.ID), fmt.Sprint(first.Life)); v.Elems[0].Int != 1 {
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
		{"list", fsm.LevelBacklog, []string{all}, 2, "l", 2, 5000},
		{"sorted set", fsm.LevelBacklog, []string{"ZPOPMIN z 2"}, 2, "z", 2, 5000},
		{"ZREM in a script", fsm.LevelBacklog, []string{"EVAL redis.call('ZREM','z','a','b');return{'a','b'} 0"}, 2, "z", 2, 5000},
		{"emptied by a later pop", fsm.LevelBacklog, []string{"LPOP l", "LPOP l"}, 2, "l", 1, 5000},
		{"expired meanwhile", fsm.LevelBacklog, []string{all}, 5000, "l", 0, -2},
		{"made persistent meanwhile", fsm.LevelBacklog, []string{"LPOP l", "PERSIST l"}, 5000, "l", 1, -1},
		{"created again meanwhile", fsm.LevelBacklog, []string{all, "RPUSH l c", "PEXPIREAT l 9000"}, 2, "l", 2, 9000},
		{"level 3 forgets the deadline", fsm.LevelAnswers, []string{all}, 5000, "l", 2, -1},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := fsmtest.NewSender(t)
			for _, m := range s.Machines {
				m.State = fsm.NewStateAt(c.level)
			}
			s.Batch(popping(0, "RPUSH l a b", "ZADD z 1 a 2 b", "PEXPIREAT l 5000", "PEXPIREAT z 5000"))
			var g fsm.Group
			words := fsmtest.Bulks(strings.Fields(c.lines[0])...)
			g.AddPop(7, fsm.Lookup(string(words[0])), words, nil)
			s.Batch(g.Append(nil, 0))
			for _, line := range c.lines[1:] {
				s.Do(strings.Fields(line)...)
			}
			s.Now = c.now
			if v := s.Do("TX|UNDELIVERED", "7"); v.Elems[0].Int != c.returned || v.Elems[1].Int != 0 {
				t.Errorf("got %v, want %d returned", v, c.returned)
			}
			if v := s.Do("PEXPIRETIME", c.key); v.Int != c.expireAt {
				t.Errorf("the key expires at %v, want %d", v, c.expireAt)
			}
		})
	}
}

// TestDeliveredRuns returns all pops after some runs of them were delivered. Exactly the others come back.
func TestDeliveredRuns(t *testing.T) {
	rng := random.New(t)
	for range 30 {
		s := fsmtest.NewSender(t)
		var all, want []string
		for i := range 20 {
			all = append(all, fmt.Sprint(i+1))
		}
		s.Do(append([]string{"RPUSH", "l"}, all...)...)
		s.Batch(popping(1, slices.Repeat([]string{"LPOP l"}, len(all))...))
		runs := []string{"TX|DELIVEREDRUNS", "90", "99"}
		for run := range slices.Chunk(all, 1+rng.IntN(5)) {
			if rng.IntN(2) == 0 {
				runs = append(runs, run[0], run[len(run)-1])
			} else {
				want = append(want, run...)
			}
		}
		s.Do(runs...)
		s.Do(append([]string{"TX|UNDELIVERED"}, all...)...)
		if got := s.Do("LRANGE", "l", "0", "-1"); !slices.EqualFunc(got.Elems, want, func(v resp.Value, s string) bool { return v.Str == s }) {
			t.Errorf("after %v, got %v, want %v", runs, got, want)
		}
	}
}
