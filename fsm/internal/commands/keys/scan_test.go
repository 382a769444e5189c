package keys_test

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/commands/elements"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/num"
)

// TestScanGuarantee: a key that is there from the first call of a scan to the
// last is returned, and once, whatever comes and goes meanwhile. Each call may
// be answered by another node, restored or not.
func TestScanGuarantee(t *testing.T) {
	g := fsmtest.NewGenerator(t)
	for round := range 20 {
		m := fsmtest.New(t)
		m.Checks = false
		const stay = 300
		for i := range stay {
			m.Do(0, "SET", fmt.Sprint("stay:", i), "v")
		}
		seen := map[string]int{}
		cursor := "0"
		for calls := 0; ; calls++ {
			if calls > 10000 {
				t.Fatalf("round %d: the scan does not end", round)
			}
			reply := m.Do(0, "SCAN", cursor, "COUNT", num.Format(int64(1+g.IntN(20))))
			for _, key := range reply.Elems[1].Elems {
				seen[key.Str]++
			}
			if cursor = reply.Elems[0].Str; cursor == "0" {
				break
			}
			for range 10 {
				m.Do(0, "SET", fmt.Sprint("guest:", g.IntN(500)), "v")
				m.Do(0, "DEL", fmt.Sprint("guest:", g.IntN(500)))
			}
			if g.IntN(10) == 0 {
				m.State = fsmtest.Restored(t, m.State)
			}
		}
		for i := range stay {
			if n := seen[fmt.Sprint("stay:", i)]; n != 1 {
				t.Fatalf("round %d: stay:%d was seen %d times", round, i, n)
			}
		}
	}
}

// A page holds what COUNT asks for, and a scan of an idle database each key
// once.
func TestScanPages(t *testing.T) {
	m := fsmtest.New(t)
	m.Checks = false
	const n = 1000
	for i := range n {
		m.Do(0, "SET", fmt.Sprint(i), "v")
	}
	for _, count := range []int{1, 7, 10, 999, 1000, 5000} {
		seen := map[string]bool{}
		cursor, calls := "0", 0
		for {
			reply := m.Do(0, "SCAN", cursor, "COUNT", num.Format(int64(count)))
			keys := reply.Elems[1].Elems
			for _, key := range keys {
				seen[key.Str] = true
			}
			calls++
			if cursor = reply.Elems[0].Str; cursor == "0" {
				break
			}
			if len(keys) != count {
				t.Fatalf("COUNT %d: a page of %d", count, len(keys))
			}
		}
		if len(seen) != n || calls != (n+count-1)/count {
			t.Errorf("COUNT %d: %d keys in %d calls", count, len(seen), calls)
		}
	}
}

// TestElementScanGuarantee: an element that is there from the first call of HSCAN, SSCAN
// or ZSCAN to the last is returned, whatever comes and goes meanwhile, and makes another
// encoding of what holds it. It is returned once where Redis would keep a hash table all
// the time.
func TestElementScanGuarantee(t *testing.T) {
	g := fsmtest.NewGenerator(t)
	long := strings.Repeat("long", 20)
	for _, add := range [][]string{{"HSET", "HSCAN", "HDEL"}, {"SADD", "SSCAN", "SREM"}, {"ZADD", "ZSCAN", "ZREM"}} {
		for round := range 20 {
			m := fsmtest.New(t)
			m.Checks = false
			put := func(name string) {
				switch add[0] {
				case "HSET":
					m.Do(0, "HSET", "c", name, "v")
				case "SADD":
					m.Do(0, "SADD", "c", name)
				case "ZADD":
					m.Do(0, "ZADD", "c", num.Format(int64(g.IntN(9))), name)
				}
			}
			stay := []int{3, 50, 125, 200}[g.IntN(4)]
			for i := range stay {
				put(fmt.Sprint("stay:", i))
			}
			table := g.IntN(2) == 0 // all the time
			if table {
				put(long)
			}
			seen := map[string]int{}
			cursor := "0"
			for calls := 0; ; calls++ {
				if calls > 1000 {
					t.Fatalf("%s, round %d: the scan does not end", add[1], round)
				}
				reply := m.Do(0, add[1], "c", cursor, "COUNT", num.Format(int64(1+g.IntN(20))))
				for _, e := range reply.Elems[1].Elems {
					seen[e.Str]++
				}
				if cursor = reply.Elems[0].Str; cursor == "0" {
					break
				}
				for range g.IntN(30) {
					put(fmt.Sprint("guest:", g.IntN(200)))
					m.Do(0, add[2], "c", fmt.Sprint("guest:", g.IntN(200)))
				}
				if guest := long + "er"; g.IntN(2) == 0 {
					put(guest)
				} else {
					m.Do(0, add[2], "c", guest)
				}
				if g.IntN(10) == 0 {
					m.State = fsmtest.Restored(t, m.State)
				}
			}
			for i := range stay {
				if n := seen[fmt.Sprint("stay:", i)]; n == 0 || table && n > 1 {
					t.Fatalf("%s, round %d: stay:%d of %d was seen %d times", add[1], round, i, stay, n)
				}
			}
		}
	}
}

// What Redis keeps as a hash table is listed in pages, however few elements it has, and
// what it keeps in one piece at once.
func TestElementScanPages(t *testing.T) {
	m := fsmtest.New(t)
	long := strings.Repeat("x", elements.MaxPacked+1)
	for i := range 72 {
		name := fmt.Sprint(i)
		m.Do(0, "HSET", "hash", name, long+name)
		m.Do(0, "SADD", "set", long+name)
		m.Do(0, "ZADD", "zset", "1", long+name)
		m.Do(0, "HSET", "small hash", name, long[1:])
		m.Do(0, "SADD", "small set", name+"x")
		m.Do(0, "ZADD", "small zset", "1", name)
	}
	for i := range 300 {
		m.Do(0, "HSET", "packed", fmt.Sprint(i), "v")
	}
	for key, want := range map[string][]int{
		"hash": {50, 22}, "set": {50, 22}, "zset": {50, 22},
		"small hash": {72}, "small set": {72}, "small zset": {72}, "packed": {300},
	} {
		name := "HSCAN"
		switch {
		case strings.HasSuffix(key, "zset"):
			name = "ZSCAN"
		case strings.HasSuffix(key, "set"):
			name = "SSCAN"
		}
		var got []int
		for cursor := ""; cursor != "0"; {
			reply := m.Do(0, name, key, cmp.Or(cursor, "0"), "COUNT", "50")
			n := len(reply.Elems[1].Elems)
			if name != "SSCAN" {
				n /= 2
			}
			got = append(got, n)
			cursor = reply.Elems[0].Str
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: pages of %v, want %v", key, got, want)
		}
	}
}

// Each node scans all keys for queues in the background, so a page must not allocate for each key.
func TestScanAllocations(t *testing.T) {
	s := fsmtest.Filled(10_000)
	for _, line := range []string{"SCAN 0 COUNT 1000", "SCAN 0 COUNT 1000 TYPE list"} {
		r := fsm.Request{Command: fsm.Lookup("SCAN"), Args: bytes.Fields([]byte(line))}
		if reply := s.Read(r); len(reply.Elems) != 2 || reply.Elems[0].Str == "0" {
			t.Fatalf("%s: %v", line, reply)
		}
		if n := testing.AllocsPerRun(3, func() { s.Read(r) }); n > 50 {
			t.Errorf("%s allocates %v times", line, n)
		}
	}
}
