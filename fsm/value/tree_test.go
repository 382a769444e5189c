package value

import (
	"maps"
	"slices"
	"testing"

	"github.com/trivetdb/trivet/test/random"
)

// A tree does what a map does, in order, and its copies stay as they were.
func TestTreeIsAMap(t *testing.T) {
	g := random.New(t)
	rounds := random.Size(50, 300)
	type frozen struct {
		tree  Tree[StreamID, int]
		model map[StreamID]int
	}
	var tree Tree[StreamID, int]
	model, epoch := map[StreamID]int{}, uint64(1)
	var views []frozen
	same := func(tree *Tree[StreamID, int], model map[StreamID]int, from StreamID) {
		t.Helper()
		if err := editor(tree, epoch).check(); err != nil {
			t.Fatal(err)
		}
		want := slices.SortedFunc(maps.Keys(model), func(a, b StreamID) int {
			if a.Less(b) {
				return -1
			}
			return 1
		})
		if n := len(want); n > 0 && tree.Last() != want[n-1] {
			t.Fatalf("the last is %v, want %v", tree.Last(), want[n-1])
		}
		want = slices.DeleteFunc(want, func(id StreamID) bool { return id.Less(from) })
		var got []StreamID
		tree.Each(from, func(id StreamID, v *int) bool {
			if *v != model[id] {
				t.Fatalf("%v has %d, want %d", id, *v, model[id])
			}
			got = append(got, id)
			return true
		})
		if !slices.Equal(got, want) {
			t.Fatalf("from %v: got %v, want %v", from, got, want)
		}
	}
	for round := range rounds {
		next := StreamID{uint64(g.IntN(3000)), 0}
		for range g.IntN(400) {
			if g.IntN(3) > 0 { // runs, as streams have them
				next.Ms++
			} else {
				next = StreamID{uint64(g.IntN(3000)), 0}
			}
			_, there := model[next]
			switch v := g.IntN(100); {
			case round%4 >= 2:
				if editor(&tree, epoch).remove(next) != there {
					t.Fatalf("removed %v", next)
				}
				delete(model, next)
			case g.IntN(4) == 0:
				if p := editor(&tree, epoch).edit(next); (p != nil) != there {
					t.Fatalf("found %v", next)
				} else if there {
					*p, model[next] = v, v
				}
			default:
				if editor(&tree, epoch).put(next, v) == there {
					t.Fatalf("put %v, which is there: %v", next, there)
				}
				model[next] = v
			}
		}
		same(&tree, model, StreamID{})
		same(&tree, model, StreamID{uint64(g.IntN(3000)), 1})
		if g.IntN(3) == 0 {
			views = append(views, frozen{tree, maps.Clone(model)})
			epoch++
		}
		for i := range views {
			same(&views[i].tree, views[i].model, StreamID{})
		}
		if len(views) > 5 {
			views = views[1:]
		}
	}
	for id := range maps.Clone(model) {
		editor(&tree, epoch).remove(id)
	}
	if tree.root != nil || tree.n != 0 {
		t.Error("an empty tree has nodes")
	}
	if _, _, ok := tree.Seek(StreamID{}); ok || tree.Get(StreamID{}) != nil || editor(&tree, epoch).edit(StreamID{}) != nil {
		t.Error("an empty tree has something")
	}
}
