package value

import (
	"bytes"
	"math"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/trivetdb/trivet/test/random"
)

// A Past restores its version after any changes, clones and spills, however often it has caught up. That
// leaves the present version and the original as they are.
func TestPast(t *testing.T) {
	t.Parallel()
	g, members := random.New(t), names(t)
	for i := range 2000 {
		members = append(members, "m"+strconv.Itoa(i))
	}
	for range random.Size(40, 1000) {
		store, epoch := &cachingStore{cache: map[Stub]any{}}, uint64(1)
		old := []Container{NewHash(1), NewMixedSet(1), NewSortedSet(1), NewExpiringHash(NewHash(1))}[g.IntN(4)]
		spill := func(c Container) {
			(&Spiller{Store: store, Resident: true, Left: []int{20_000, math.MaxInt}[g.IntN(2)]}).Spill(c, 0)
		}
		for size := 2*MaxSmall + g.IntN(1500); old.Size() < size; {
			changeElement(g, old, members[g.IntN(len(members))], true)
		}
		spill(old)
		want := bytesOfContainer(old)

		epoch++
		now, every, caughtUp := old.Clone(epoch), 1+g.IntN(200), 0
		var past *Past
		past = NewPast(now, func() {
			if g.IntN(every) == 0 {
				past.CatchUp()
				epoch, caughtUp = epoch+1, caughtUp+1
				Renew(now, epoch)
			}
		})
		for grows := g.Float64(); caughtUp < 5 && now.Size() > 0 || g.IntN(500) > 0; {
			switch changeElement(g, now, members[g.IntN(len(members))], g.Float64() < grows); g.IntN(200) {
			case 0:
				spill(now)
			case 1:
				epoch++
				clone := now.Clone(epoch)
				Follow(now, clone)
				now = clone
			}
		}
		present := bytesOfContainer(now)
		back := past.Restore(epoch + 1)
		if err := back.Check(); err != nil || !bytes.Equal(bytesOfContainer(back), want) {
			t.Fatalf("%T is not restored: %v", back, err)
		}
		if !bytes.Equal(bytesOfContainer(old), want) || !bytes.Equal(bytesOfContainer(now), present) {
			t.Fatalf("another version of %T has changed", back)
		}
	}
}

func changeElement(g *rand.Rand, c Container, name string, put bool) {
	text, score := filler[:g.IntN(3*MinColdString)], float64(1+g.IntN(4))
	switch c := c.(type) {
	case *SortedSet:
		if was, ok := c.Score(name); put {
			c.Put(name, score)
		} else if from := g.IntN(c.Size() + 1); !ok {
			c.RemoveRanks(from, min(from+2, c.Size()))
		} else {
			c.Remove(Item{was, name})
		}
	case interface{ Remove(string) bool }:
		if !put {
			c.Remove(name)
		} else if h, ok := c.(interface{ Put(string, string) bool }); ok {
			h.Put(name, text)
		} else {
			c.(*Set).Add(name)
		}
		if h, ok := c.(*ExpiringHash); ok && put && (len(name) < MinColdString || h.Due.Size() == 0) {
			h.Due.Put(name, score)
		}
	}
}
