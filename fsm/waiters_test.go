package fsm_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// groupOf makes a group of lines. One like "3 TAKE BRPOP q 0" waits under that number.
func groupOf(lines ...string) *fsm.Group {
	g := new(fsm.Group)
	for _, line := range lines {
		words := strings.Fields(line)
		var number uint64
		if _, err := fmt.Sscan(words[0], &number); err == nil {
			g.AddWait(number, fsm.WaitMode(words[1]))
			words = words[2:]
		}
		g.Add(fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
	}
	return g
}

// applyGroup returns the replies to a group, which may be errors.
func applyGroup(m *fsmtest.Machine, at int64, g *fsm.Group) []resp.Value {
	m.Seq++
	return m.Entry(at, fsm.Batch{Origin: fsmtest.Origin, Seq: m.Seq, Body: g.Append(nil, 0)})[0].Replies
}

func flatText(v resp.Value) string {
	switch {
	case v.Kind == resp.Integer:
		return fmt.Sprint(v.Int)
	case v.Kind == resp.Null, v.Kind == resp.NullArray:
		return "nil"
	case len(v.Str) > 20:
		return v.Str[:9]
	}
	words := []string{v.Str}
	for _, e := range v.Elems {
		words = append(words, flatText(e))
	}
	return strings.TrimSpace(strings.Join(words, " "))
}

// TestWaiters has steps of commands, each followed by its last reply and the notices. The state goes through a snapshot after each.
func TestWaiters(t *testing.T) {
	large := strings.Repeat("x", 70_000)
	for name, steps := range map[string][][2]string{
		"the oldest first, before the next command": {
			{"1 TAKE BLPOP a q 0; 2 TAKE BRPOP q q 0; 3 TAKE BLPOP q 0", "nil"},
			{"RPUSH q x y; LLEN q", "0; 1 gets q x; 2 gets q y"},
			{"TX|UNWAIT 2", "0"}, {"TX|UNWAIT 3", "1"}, {"RPUSH q z; LLEN q", "1"},
		},
		"a pause": {
			{"1 TAKE BLPOP q other 0; 2 TAKE BZPOPMIN z 0; QUEUE|PAUSE PAUSE q z", "OK"},
			{"RPUSH q x; ZADD z 1 m; 3 TAKE BLPOP q 0", "nil"},
			{"RPUSH other y", "1; 1 gets other y"},
			{"QUEUE|RESUME RESUME q; LLEN q", "0; 3 gets q x"},
			{"FLUSHDB; ZADD z 1 n", "1"},
			{"QUEUE|RESUME RESUME z; ZCARD z", "0; 2 gets z n"},
		},
		"not within a transaction": {
			{"1 TAKE BLPOP q 0", "nil"},
			{"TX|ATOMIC 2; RPUSH q x; LPOP q", "x"},
			{"TX|ATOMIC 2; RPUSH q y; LLEN q", "1; 1 gets q y"},
		},
		"a chain of moves": {
			{"1 TAKE BLPOP c 0; 2 TAKE BLMOVE b c LEFT LEFT 0; 3 TAKE BRPOPLPUSH a b 0", "nil"},
			{"RPUSH a x", "1; 3 gets x; 2 gets x; 1 gets c x"},
		},
		"an undelivered move is undone": {
			{"RPUSH to x other; 1 TAKE BLMOVE q to LEFT RIGHT 0", "nil"},
			{"RPUSH q x y", "2; 1 gets x"},
			{"TX|UNDELIVERED 1; LRANGE q 0 -1", "x y"}, {"LRANGE to 0 -1", "x other"},
		},
		"unless somebody has taken its element": {
			{"1 TAKE BLMOVE q to LEFT RIGHT 0; RPUSH q x; LPOP to", "x; 1 gets x"},
			{"TX|UNDELIVERED 1; LLEN q", "0"},
		},
		"an undelivered number ends its wait": {
			{"1 TAKE BLPOP q 0; 2 TAKE BLPOP q 0; 3 TAKE BLPOP q 0; RPUSH q x", "1; 1 gets q x"},
			{"TX|UNDELIVERED 1 2", "1 0; 3 gets q x"},
			{"1 AGAIN BLPOP q 0", "nil"}, {"RPUSH q y; LLEN q", "1"},
		},
		"a turn sets its element aside": {
			{"1 TURN BLPOP q 0; 2 TAKE BLPOP q 0; 3 TAKE BLPOP q 0", "nil"},
			{"RPUSH q x", "1; 1 may try"},
			{"RPUSH q y", "2; 2 gets q x"},
			{"LPOP q; 1 AGAIN BLPOP q 0", "nil"},
			{"RPUSH q z", "1; 1 may try"},
			{"TX|UNWAIT 1", "1; 3 gets q z"},
		},
		"a large element is not handed over": {
			{"1 TAKE BLPOP q 0; RPUSH q " + large, "1; 1 may try"},
			{"1 AGAIN BLPOP q 0", "q xxxxxxxxx"},
			{"2 TAKE BLPOP q 0; RPUSH q " + large + " a b c d", "5; 2 may try"}, {"LLEN q", "5"},
		},
		"an error is the waiter's to fetch": {
			{"1 TAKE BLMOVE q to LEFT LEFT 0; 2 TAKE BLPOP q 0; SET to v; RPUSH q x", "1; 1 may try"},
			{"1 AGAIN BLMOVE q to LEFT LEFT 0", "WRONGTYPE"},
			{"TX|UNWAIT 1", "1; 2 gets q x"},
		},
		"groups": {
			{"XGROUP|CREATE s s g $ MKSTREAM", "OK"},
			{"1 TAKE XREADGROUP GROUP g c COUNT 2 BLOCK 0 STREAMS s >; 2 TURN XREADGROUP GROUP g d BLOCK 0 STREAMS s >", "nil"},
			{"XADD s 1 f v; XADD s 2 f v", "2-0; 1 may try"},
			{"XADD s 3 f v", "3-0; 2 may try"},
			{"2 AGAIN XREADGROUP GROUP g d BLOCK 0 STREAMS s >; 1 AGAIN XREADGROUP GROUP g c COUNT 2 BLOCK 0 STREAMS s >", "nil"},
			{"FLUSHALL", "OK; 1 may try"},
		},
		"a swapped database": {
			{"1 TAKE BLPOP b 0; 2 TAKE BLPOP a 0; TX|SELECT 1; RPUSH a x; RPUSH b y; SWAPDB 0 1", "OK; 2 gets a x; 1 gets b y"},
		},
		"a lost node": {
			{"1 TAKE BLPOP q 0; 2 TAKE BLPOP q 0; RPUSH q x", "1; 1 gets q x"},
			{"TX|DISMISS 7 0", "0"},
			{"TX|LOST 7 1; LLEN q", "1; 2 may try; 1 is returned"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := fsmtest.New(t)
			for _, step := range steps {
				m.State = fsmtest.Restored(t, m.State)
				m.State.Count(fsmtest.Origin)
				replies := applyGroup(m, 1, groupOf(strings.Split(step[0], "; ")...))
				got := flatText(replies[len(replies)-1])
				for _, n := range m.State.TakeNotices() {
					switch {
					case n.Served:
						got += fmt.Sprint("; ", n.Number, " gets ", flatText(n.Reply))
					case n.Returned:
						got += fmt.Sprint("; ", n.Number, " is returned")
					default:
						got += fmt.Sprint("; ", n.Number, " may try")
					}
				}
				if got != step[1] {
					t.Fatalf("%.100s: got %q, want %q", step[0], got, step[1])
				}
			}
		})
	}
}

// Waiters have a share of memory. Beyond it a command finds nothing, and does not wait.
func TestWaitersAreBounded(t *testing.T) {
	m := fsmtest.New(t)
	m.Checks = false
	for n := 1; ; n++ {
		keys := ""
		for i := range 500 {
			keys += fmt.Sprintf(" queue:%d:%d", n, i)
		}
		if m.Pipeline(1, 0, groupOf(fmt.Sprint(n, " TAKE BRPOP", keys, " 0")))[0].Int == 0 {
			if n < 100 || m.State.Waiting() != n-1 {
				t.Errorf("waiter %d is refused beside %d", n, m.State.Waiting())
			}
			return
		}
		if n > 1000 {
			t.Fatal("there is no limit")
		}
	}
}

// TestRandomWaiters has replicas agree that take snapshots at different times, and roll entries back from different savepoints.
// No element may be lost or doubled.
func TestRandomWaiters(t *testing.T) {
	r := random.New(t)
	replicas := []*fsmtest.Machine{fsmtest.New(t), fsmtest.New(t), fsmtest.New(t)}
	key := func() string { return string(rune('a' + r.IntN(3))) }
	var waits []string
	pushed := 0
	push := func() string {
		pushed++
		return fmt.Sprint("RPUSH ", key(), " ", pushed, strings.Repeat("x", 70_000*(r.IntN(10)/9)), " small")
	}
	draw := func() []string {
		switch n := r.IntN(10); {
		case n < 4 || waits == nil:
			command := []string{"BLPOP " + key() + " " + key() + " 0", "BLMOVE " + key() + " " + key() + " LEFT RIGHT 0"}[r.IntN(2)]
			waits = append(waits, command)
			return []string{fmt.Sprint(len(waits), " TAKE ", command)}
		case n < 6:
			return []string{push()}
		case n < 7:
			return []string{"TX|ATOMIC 2", push(), push()}
		case n < 9:
			at := max(len(waits)-1-r.IntN(8), 0)
			return []string{fmt.Sprint(at+1, " AGAIN ", waits[at])}
		}
		return []string{fmt.Sprint("TX|UNDELIVERED ", 1+r.IntN(len(waits)))}
	}
	for range random.Size(300, 3000) {
		g := groupOf(slices.Concat(draw(), draw(), draw())...)
		var first string
		for i, m := range replicas {
			if r.IntN(1+20*i) == 0 {
				m.State = fsmtest.Restored(t, m.State)
			}
			m.State.Count(fsmtest.Origin)
			replies := m.Pipeline(1, 0, g)
			hash, steps := m.State.Checksum([]fsm.Result{{Replies: replies}})
			got := fmt.Sprint(hash, steps)
			for _, n := range m.State.TakeNotices() {
				got += fmt.Sprint(n.Number, flatText(n.Reply))
			}
			if i == 0 {
				first = got
			} else if got != first {
				t.Fatalf("replica %d has %s, and the first %s", i, got, first)
			}
		}
	}
	for _, m := range replicas[1:] {
		if !bytes.Equal(fsmtest.Encoded(t, m.State), fsmtest.Encoded(t, replicas[0].State)) {
			t.Error("the replicas differ")
		}
	}
	replicas[0].Pipeline(1, 0, groupOf("TX|LOST 7 1")) // may use up an entry's work
	stored := int64(0)
	for _, v := range replicas[0].Pipeline(1, 0, groupOf("LLEN a", "LLEN b", "LLEN c")) {
		stored += v.Int
	}
	if stored != int64(2*pushed) {
		t.Errorf("of %d elements, %d are there once all pops have returned", 2*pushed, stored)
	}
}

// A backup does not know whether a job in transit has arrived, so a restore puts it back.
func TestRestoreReturnsJobsInTransit(t *testing.T) {
	from := fsmtest.New(t)
	applyGroup(from, 1, groupOf("1 TAKE BLPOP q 0", "2 TAKE BLMOVE q taken LEFT LEFT 0", "3 TAKE BZPOPMIN z 0", "4 TAKE BLPOP q 0"))
	applyGroup(from, 1, groupOf("RPUSH q a b delivered c", "ZADD z 1 m", "TX|DELIVERED 4"))
	backup := string(fsmtest.Encoded(t, from.State))

	to := fsmtest.New(t)
	to.Do(2, "LOAD|BEGIN", "id", "force")
	to.Do(2, "LOAD|PART", "id", "0", backup)
	to.Do(2, "LOAD|END", "id", "force")
	got := applyGroup(to, 2, groupOf("LRANGE q 0 -1", "LLEN taken", "ZCARD z"))
	if text := flatText(resp.List(got...)); text != "a b c 0 1" {
		t.Errorf("got %q", text)
	}
}
