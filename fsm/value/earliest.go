package value

import (
	"container/heap"
	"iter"
)

// Earliest yields the deadlines of several sets in the order of time, key and set, each with the index of its set.
// A deadline may stand for a list of later ones, so behind returns the next of that list, or nil. The work grows
// with how many are taken. The sets must not change meanwhile.
func Earliest(sets []*Deadlines, behind func(set int, d *Deadline) *Deadline) iter.Seq2[int, *Deadline] {
	return func(yield func(int, *Deadline) bool) {
		var next frontier
		visit := func(set, at int) {
			if h := sets[set].heap; at < len(h) {
				heap.Push(&next, placed{set, h[at]})
			}
		}
		for set := range sets {
			visit(set, 0)
		}
		for len(next) > 0 {
			first := heap.Pop(&next).(placed)
			if !yield(first.set, first.Deadline) {
				return
			}
			if d := behind(first.set, first.Deadline); d != nil {
				heap.Push(&next, placed{first.set, d})
			}
			if sets[first.set].Has(first.Deadline) {
				visit(first.set, 2*first.index+1)
				visit(first.set, 2*first.index+2)
			}
		}
	}
}

type placed struct {
	set int
	*Deadline
}

// A frontier has the deadlines whose parents were yielded. It implements heap.Interface.
type frontier []placed

func (f frontier) Len() int      { return len(f) }
func (f frontier) Swap(i, j int) { f[i], f[j] = f[j], f[i] }
func (f *frontier) Push(x any)   { *f = append(*f, x.(placed)) }

func (f frontier) Less(i, j int) bool {
	a, b := f[i], f[j]
	return a.before(b.Deadline) || a.set < b.set && !b.before(a.Deadline)
}

func (f *frontier) Pop() any {
	last := (*f)[len(*f)-1]
	*f = (*f)[:len(*f)-1]
	return last
}
