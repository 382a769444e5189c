package fsm_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/test/random"
)

// evictAll leaves nothing resident that can be cold.
func evictAll(s *fsm.State) {
	e := &fsmtest.StoreOf(s).Keys.Eviction
	memory := e.Memory
	e.Memory = 0
	finish(s, s.NewPass(true, nil))
	e.Memory = memory
}

// What concerns a key and not its contents neither reads nor writes a cold value, of any type or size.
func TestKeysMoveWithoutTheirValues(t *testing.T) {
	t.Parallel()
	for name, add := range shapes {
		for _, size := range []int{1 << 10, 2 << 20} {
			m, store := coldMachine(t, 4<<20)
			words := add(0, payloadOf(0, size))
			if name == "delayed" {
				continue // which has no key
			}
			m.Do(1, words...)
			evictAll(m.State)
			keys := &fsmtest.StoreOf(m.State).Keys
			traffic, counted := store.valueTraffic(), keys.Written()
			for _, line := range []string{"EXPIRE K 100", "PERSIST K", "PEXPIREAT K 5000", "RENAME K to", "RENAMENX to K", "MOVE K 1", "SWAPDB 0 1", "DEL K"} {
				if v := m.Do(1, strings.Fields(strings.ReplaceAll(line, " K", " "+words[1]))...); v.IsError() || v.Str == "" && v.Int == 0 {
					t.Fatalf("%s: %s: %+v", name, line, v)
				}
				if evictAll(m.State); store.valueTraffic() != traffic || keys.Written() != counted {
					t.Fatalf("%s of %d bytes: %s has raised the reads and writes from %v to %v, and counted %d", name, size, line, traffic, store.valueTraffic(), keys.Written()-counted)
				}
			}
		}
	}
}

// A change of a long cold string rewrites one page. Below level 5, images have no stubs for pages.
func TestLongStringsAreColdByPage(t *testing.T) {
	t.Parallel()
	const size = 5*value.PageSize + 1000
	for _, level := range []uint64{4, fsm.NewestLevel} {
		r, cold, warm := random.New(t), fsmtest.New(t), fsmtest.New(t)
		var store *memoryStore
		cold.State, store = evicting(level, 0)
		cold.Checks, warm.Checks = false, false
		warm.State = fsm.NewStateAt(level)
		both := func(words ...string) {
			t.Helper()
			if v, w := cold.Do(1, words...), warm.Do(1, words...); !sameValue(v, w) {
				t.Fatalf("level %d: %.40q: %.40v, and with resident data %.40v", level, words, v, w)
			}
		}
		both("SET", "s", strings.Repeat(random.Bytes(r, 1013), size/1013+1))
		both("APPEND", "s", "x")
		for range random.Size(3, 8) {
			at, written := r.IntN(size), store.written
			both("SETBIT", "s", fmt.Sprint(8*at), "1")
			if both("GETRANGE", "s", fmt.Sprint(at-9), fmt.Sprint(at+value.PageSize)); store.written-written > value.PageSize {
				t.Errorf("level %d: SETBIT has written %d bytes", level, store.written-written)
			}
		}
		both("APPEND", "s", strings.Repeat("x", value.PageSize))
		both("BITCOUNT", "s")
		finish(cold.State, cold.State.NewPass(false, func(*value.Segment) bool { return true }))
		written := store.written
		restarted := throughImage(t, cold.State)
		if (store.written == written) != (level > 4) {
			t.Errorf("level %d: a restart has written %d bytes", level, store.written-written)
		}
		if err := errors.Join(cold.State.Check(), restarted.Check()); err != nil || !bytes.Equal(fsmtest.Encoded(t, restarted), fsmtest.Encoded(t, warm.State)) {
			t.Errorf("level %d: the string differs after a restart: %v", level, err)
		}
	}
}

// A pipeline of commands that each read much of a backlog does not keep other clients waiting for all of them.
func TestEntryEndsBetweenColdReads(t *testing.T) {
	t.Parallel()
	m, job := backlogMachine(t, "16mb"), payloadOf(0, 100_000)
	for range 100 {
		m.Do(1, "RPUSH", "q", job)
	}
	for line, cut := range map[string]bool{"LREM q 0 none": true, "LINSERT q BEFORE none x": true, "COPY q copy REPLACE": true, "LLEN q": false, "RPUSH q x": false} {
		g, words := &fsm.Group{}, strings.Fields(line)
		for range 200 {
			g.Add(fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
		}
		m.Seq++
		if n := len(m.Entry(1, fsm.Batch{Origin: fsmtest.Origin, Seq: m.Seq, Body: g.Append(nil, 0)})[0].Replies); n < g.Len() != cut {
			t.Errorf("%s: the entry has run %d of %d", line, n, g.Len())
		}
	}
}
