package sim

import (
	"bytes"
	"context"
	"sync"
	"time"

	"github.com/trivetdb/trivet/node/internal/sim/virtual"
)

// longEntry sends a command that takes long on all machines, up to three times as long on some, and
// again when a node replays it. Only one is under way at a time.
func (f *fault) longEntry() {
	if !f.computing.TryLock() {
		return
	}
	defer f.computing.Unlock()
	c := &client{cluster: f.cluster, name: "long", rand: f.rand}
	defer c.close()
	work := &longWork{ctx: f.ctx, marker: "long-" + f.trace.now().String()}
	lasts := between(f.rand, 200*time.Millisecond, 15*time.Second)
	for _, m := range f.members() {
		own := between(f.rand, lasts, 3*lasts)
		f.trace.add(kindFault, m.Name, "needs %v for %s", own, work.marker)
		m.OnCompute(func(entry []byte, progress func(int)) { work.compute(entry, own, progress) })
	}
	c.doWithin(time.Minute, command{"SET", "long", work.marker})
	sleep(f.ctx, 2*lasts)
}

// A longWork is the CPU time of one command.
type longWork struct {
	ctx    context.Context // ends it early
	marker string

	once  sync.Once
	entry []byte // the first with the marker; a later one only has its batch answered again
}

func (w *longWork) compute(entry []byte, d time.Duration, progress func(int)) {
	if !bytes.Contains(entry, []byte(w.marker)) {
		return
	}
	w.once.Do(func() { w.entry = bytes.Clone(entry) })
	for ; d > 0 && w.ctx.Err() == nil && bytes.Equal(entry, w.entry); d -= time.Second {
		virtual.Work(min(d, time.Second), progress)
	}
}

// undisturbed checks, until ctx ends, that no node changes its term, restarts or fails a probe.
func (r *run) undisturbed(ctx context.Context) {
	term := r.leader().running().Status().Term
	for sleep(ctx, statusEvery) {
		for _, m := range r.members() {
			if n := m.running(); n == nil || !n.Serves() || n.Status().Term != term {
				r.trace.violate("a harmless fault disturbs the cluster: %s is down, is not ready, or has left term %d", m.Name, term)
				return
			}
		}
	}
}
