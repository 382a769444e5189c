package audit

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/test/random"
)

const (
	manyKeys = 200
	parts    = 8
)

// inLargeCluster is inCluster with so many keys that a routine round covers one of several parts.
func inLargeCluster(t *testing.T, names string, test func(*cluster)) {
	inCluster(t, names, func(c *cluster) {
		for i := range manyKeys {
			c.write("SET", fmt.Sprint(i), "value")
		}
		c.do(func() { c.partKeys = manyKeys/parts + 1 })
		for _, name := range names {
			c.start(c.node(string(name)))
		}
		time.Sleep(settle)
		test(c)
	})
}

func (c *cluster) planned(name string) (all []fsm.Part) {
	for _, p := range locked(c, func() []plan { return c.plans[name] }) {
		all = append(all, p.Part)
	}
	return all
}

func TestRoutineRoundsTakeTurns(t *testing.T) {
	inLargeCluster(t, "abc", func(c *cluster) {
		c.start(c.node("c"))
		time.Sleep(parts * routine)
		planned := c.planned("b")
		for i := range parts {
			if !slices.Contains(planned, fsm.Part{Number: i, Of: parts}) || slices.ContainsFunc(planned, fsm.Part.Whole) {
				t.Fatalf("the rounds cover %v", planned)
			}
		}
	})
}

// The leader's copy replaces the wrong one only after a round over all keys.
func TestDifferenceInAnyPartIsFound(t *testing.T) {
	r := random.New(t)
	for range 5 {
		inLargeCluster(t, "abc", func(c *cluster) {
			c.corrupt("b", fmt.Sprint(r.IntN(manyKeys)), "valuf")
			time.Sleep((parts + 1) * routine)
			c.expect("b", "value")
			if planned := c.planned("c"); !slices.ContainsFunc(planned, fsm.Part.Whole) {
				t.Errorf("the rounds cover %v", planned)
			}
		})
	}
}

func TestOtherSizeIsFoundInAnyPart(t *testing.T) {
	inLargeCluster(t, "abc", func(c *cluster) {
		c.corrupt("b", "key", "longer")
		time.Sleep(routine)
		c.expect("b", "value")
	})
}

func TestEqualPartsEndNoDispute(t *testing.T) {
	inLargeCluster(t, "ab", func(c *cluster) {
		c.corrupt("b", "key", "valuf")
		time.Sleep((parts + 1) * routine)
		for range parts {
			c.expectDispute("ab")
			time.Sleep(routine)
		}
		c.write("SET", "key", "again")
		time.Sleep(routine)
		c.expect("", "again")
	})
}

// An older version would hash all keys, and so differ.
func TestNoPartsBesideOlderVersions(t *testing.T) {
	inLargeCluster(t, "abc", func(c *cluster) {
		for _, name := range []string{"a", "b", "c"} {
			n := c.node(name)
			c.do(func() {
				n.state = fsm.NewStateAt(fsm.RollingLevel)
				n.auditor.Restored(n.state)
				n.catchUp()
				clear(c.plans)
			})
		}
		time.Sleep(2 * routine)
		if planned := c.planned("b"); len(planned) == 0 || slices.ContainsFunc(planned, func(p fsm.Part) bool { return !p.Whole() }) {
			t.Errorf("the rounds cover %v", planned)
		}
	})
}
