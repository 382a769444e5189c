package exec_test

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// Changes to a twentieth of the elements touch most leaves of a container. The undo log must not keep them all, and
// must still undo the changes.
func TestScatteredChanges(t *testing.T) {
	const elements, changed = 100_000, 5000
	r := random.New(t)
	for _, c := range []struct{ fill, changes string }{
		{"HSET k @ 1", "HDEL k @; HSET k @ 2; HGETDEL k FIELDS # @"},
		{"HSETEX k EX 999 FIELDS # @ 1", "HDEL k @; HSET k @ 2; HPERSIST k FIELDS # @; HEXPIRE k 5000 FIELDS # @"},
		{"SADD k @", "SREM k @; SPOP k #"},
		{"ZADD k @ @", "ZREM k @; ZADD k INCR 0.5 @; ZREMRANGEBYRANK k 0 #; ZPOPMIN k #"},
	} {
		m := fsmtest.New(t)
		m.Checks = false
		empty := liveHeap()
		m.State.SetEviction(fsm.Eviction{Memory: 8 << 20})
		for from := 0; from < elements; from += 1000 {
			fill := &fsm.Group{}
			scatter(fill, c.fill, numbers(from, 1000), 1000)
			apply(m, fill)
		}
		m.State.Freeze()
		size, before := liveHeap()-empty, fsmtest.WithoutOrigins(t, m.State)
		for change := range strings.SplitSeq(c.changes, "; ") {
			first, each := oneOf(r, "PERSIST k", "EXPIRE k 99999", "RENAME k o; RENAME o k"), oneOf(r, 1, changed)
			if strings.Contains(change, "INCR") {
				each = 1
			}
			g := &fsm.Group{Atomic: true}
			for line := range strings.SplitSeq(first, "; ") {
				scatter(g, line, []int{0}, 1)
			}
			scatter(g, change, r.Perm(elements)[:changed], each)
			grown := -1
			g.Add(fsmtest.Endings["TEST|OVERRUN"], [][]byte{nil}, nil)
			rest, calls := liveHeap(), 0
			m.State.SetEviction(fsm.Eviction{Memory: 8 << 20, Copied: func() {
				if calls++; calls%64 == 0 {
					grown = max(grown, liveHeap()-rest, 0)
				}
			}})
			apply(m, g)
			doing := fmt.Sprintf("%s, %s, %d at a time", first, change, each)
			if grown < 0 || grown > size/8+changed*200 {
				t.Errorf("%s: a heap of %d KiB has grown by %d", doing, size>>10, grown>>10)
			}
			if m.Verify(); !bytes.Equal(fsmtest.WithoutOrigins(t, m.State), before) {
				t.Fatalf("%s: it is not undone", doing)
			}
			runtime.KeepAlive(g)
		}
	}
}

// Random commands on large containers have the same effect if the undo log catches up at each change, also beside
// transactions that are undone.
func TestCatchingUp(t *testing.T) {
	r := random.New(t)
	for range random.Size(8, 400) {
		s := shape{group: oneOf(r, spec.Hash, spec.Set, spec.SortedSet, spec.Queue), keys: 2, elements: 1500, size: oneOf(r, 20, 200)}
		eager, plain := fsmtest.New(t), fsmtest.New(t)
		eager.State.SetEviction(fsm.Eviction{Memory: 64})
		eager.Checks, plain.Checks = false, false
		g := &fsm.Group{}
		for step := range s.keys * s.elements {
			g.Add(fsm.Lookup(s.add()[0].text), s.at(s.add(), step), nil)
		}
		for range 30 {
			apply(eager, g)
			apply(plain, g)
			g = &fsm.Group{Atomic: true}
			for range 1 + r.IntN(8) {
				c := s.drawCommand(r, oneOf(r, s.group, s.group, s.group, spec.Generic), spec.Write, false)
				for range oneOf(r, 1, 20) {
					g.Add(fsm.Lookup(c[0].text), s.at(c, r.IntN(3*s.elements)), nil)
				}
			}
			if r.IntN(3) > 0 {
				g.Add(fsmtest.Endings["TEST|OVERRUN"], [][]byte{nil}, nil)
			}
		}
		if eager.Verify(); !bytes.Equal(fsmtest.Encoded(t, eager.State), fsmtest.Encoded(t, plain.State)) {
			t.Fatalf("%+v: the states differ", s)
		}
	}
}

// A transaction that replaces elements again and again is charged for the records that undo that.
func TestReplacedElementsCount(t *testing.T) {
	m := fsmtest.New(t)
	m.Checks = false
	fill := &fsm.Group{}
	scatter(fill, "ZADD k 0 @", numbers(0, 2000), 2000)
	apply(m, fill)
	m.Set("work-memory", strconv.Itoa(16<<20))
	for rounds, refused := range map[int]bool{20: false, 200: true} {
		g := &fsm.Group{Atomic: true}
		for round := range rounds {
			scatter(g, fmt.Sprint("ZADD k ", round+1, " @"), numbers(0, 2000), 2000)
		}
		if v := apply(m, g); v.IsError() != refused || refused && !strings.Contains(v.Str, "work-memory") {
			t.Errorf("%d rounds: %s", rounds, v.Str)
		}
	}
}

func numbers(from, n int) (all []int) {
	for i := range n {
		all = append(all, from+i)
	}
	return all
}

// scatter adds commands for so many of the elements each. # is their number, and the words from the first @ on are
// repeated for each. The score of ZADD counts as one of those.
func scatter(g *fsm.Group, line string, elements []int, each int) {
	words := strings.Fields(strings.ReplaceAll(line, "#", strconv.Itoa(each)))
	from := slices.Index(words, "@")
	if from < 0 {
		from = len(words)
	} else if words[0] == "ZADD" {
		from = len(words) - 2
	}
	for some := range slices.Chunk(elements, each) {
		args := slices.Clone(words[:from])
		for _, e := range some {
			for _, w := range words[from:] {
				args = append(args, strings.ReplaceAll(w, "@", strconv.Itoa(e)))
			}
		}
		g.Add(fsm.Lookup(words[0]), fsmtest.Bulks(args...), nil)
	}
}

func apply(m *fsmtest.Machine, g *fsm.Group) resp.Value {
	m.Seq++
	return m.Entry(1, fsm.Batch{Origin: fsmtest.Origin, Seq: m.Seq, Body: g.Append(nil, 0)})[0].Replies[0]
}
