//go:build faults

package faults

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A fault is a way to break something.
type fault struct {
	name string
	of   part
	long bool // left out of a short run
	// do breaks it and mends it.
	do func(h *hit) error
}

// A part is what a fault breaks. Two faults at once break different parts.
type part int

const (
	most    part = iota // of the cluster, or its membership: nothing else breaks meanwhile
	process             // of one node
	wires               // to that node
	clocks              // of that node
	disks               // of that node
	work                // of clients: what they ask is hard
)

// A schedule draws faults from a seed. Each comes once before any comes again.
type schedule struct {
	seed   uint64
	rand   *rand.Rand
	faults []fault
	deck   []fault
	steps  int
}

// A step is one fault or two, and what they draw from.
type step struct {
	number int
	faults []fault
	seed   uint64
}

func newSchedule(seed uint64, only *regexp.Regexp, short bool) *schedule {
	s := &schedule{seed: seed, rand: rand.New(rand.NewPCG(seed, 0))}
	for _, f := range slices.Concat(ofProcesses, ofWires, ofClocks, ofDisks, ofMembers, ofClients, ofBacklogs) {
		if only.MatchString(f.name) && !(short && f.long) {
			s.faults = append(s.faults, f)
		}
	}
	return s
}

// next draws a step. One in four has two faults, if two are left that go together.
func (s *schedule) next() step {
	if len(s.deck) == 0 {
		s.deck = slices.Clone(s.faults)
		s.rand.Shuffle(len(s.deck), func(i, j int) { s.deck[i], s.deck[j] = s.deck[j], s.deck[i] })
	}
	s.steps++
	first := s.deck[0]
	s.deck = s.deck[1:]
	next := step{s.steps, []fault{first}, s.rand.Uint64()}
	if s.rand.IntN(4) == 0 && first.of != most {
		other := slices.IndexFunc(s.deck, func(f fault) bool { return f.of != most && f.of != first.of })
		if other >= 0 {
			next.faults = append(next.faults, s.deck[other])
			s.deck = slices.Delete(s.deck, other, other+1)
		}
	}
	return next
}

func (s step) name() string {
	var names []string
	for _, f := range s.faults {
		names = append(names, f.name)
	}
	return strings.Join(names, " + ")
}

// TestSchedule draws twice from a seed: the steps are the same, each fault comes once before any comes again, and two at
// once break different parts.
func TestSchedule(t *testing.T) {
	all := regexp.MustCompile("")
	one, two := newSchedule(7, all, false), newSchedule(7, all, false)
	count, pairs := map[string]int{}, 0
	for one.steps < 200 {
		a, b := one.next(), two.next()
		if a.name() != b.name() || a.seed != b.seed {
			t.Fatalf("step %d is %s, and the second time %s", a.number, a.name(), b.name())
		}
		for _, f := range a.faults {
			count[f.name]++
		}
		if len(a.faults) == 2 {
			pairs++
			if a.faults[0].of == most || a.faults[1].of == most || a.faults[0].of == a.faults[1].of {
				t.Errorf("at once: %s", a.name())
			}
		}
	}
	if pairs < 10 {
		t.Errorf("only %d steps have two faults", pairs)
	}
	for _, f := range one.faults {
		if n := count[f.name]; n < count[one.faults[0].name]-1 || n > count[one.faults[0].name]+1 {
			t.Errorf("%s came %d times, %s %d times", f.name, n, one.faults[0].name, count[one.faults[0].name])
		}
	}
}
