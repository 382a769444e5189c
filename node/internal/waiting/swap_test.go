package waiting

import (
	"testing"
	"testing/synctest"

	"github.com/trivetdb/trivet/fsm"
)

// A swap of databases may bring what clients of both wait for.
func TestWokenAfterASwap(t *testing.T) {
	leading(t, func(d *leader) {
		in := func(db int) func(*change) { return func(w *change) { w.db = db } }
		d.comes(1, 1, "a", in(3))
		d.comes(1, 2, "b none", in(3))
		d.comes(2, 3, "a", in(4))
		d.woken()
		d.mu.Lock()
		d.holds["a"], d.holds["b"] = 1, 2
		d.mu.Unlock()
		d.w.Applied(nil, []fsm.Signal{{DB: 3, All: true}})
		synctest.Wait()
		d.woken("n1:1:a", "n1:2:b")
	})
}
