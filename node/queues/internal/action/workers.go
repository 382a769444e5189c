package action

import (
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A workerReview finds out which running jobs of a plan may have a live worker.
type workerReview struct {
	draft *model.Draft
	alive map[uint64]bool // the plan's jobs that may, by the hashes of their refs
}

func (w *workerReview) admit(c *wire.Client, batch []place.Element) (admitted []place.Element, _ error) {
	gone, err := w.draft.Queue.FindAbandoned(c, batch)
	if err != nil {
		return nil, err
	}
	for i, e := range batch {
		if !gone[i] && w.draft.Request.Abandoned {
			w.draft.Held++
			continue
		}
		if !gone[i] {
			w.alive[place.RefOf(e).Hash] = true
		}
		admitted = append(admitted, e)
	}
	return admitted, nil
}

func (w *workerReview) conclude(c *wire.Client, p *model.Draft) error {
	p.WarnOf(p.Held, "running job", "This leaves alone %s whose worker may be alive.")
	if c.Restricted && p.Held > 0 {
		p.Warn("To tell, trivet needs rights that this user lacks: access to all keys of the library, +client|list and +pubsub|numsub.")
	}
	effect := "A live worker goes on, so its job can run twice."
	if p.Request.Action == model.Delete {
		effect = "A live worker is not stopped."
	}
	p.WarnOf(int64(len(w.alive)), "job", "This includes %s whose worker may be alive. %s", effect)
	return nil
}

// forces reports whether the user has been warned that a job's worker may be alive. The review may be nil.
func (w *workerReview) forces(e place.Element) bool {
	return w != nil && w.alive[place.RefOf(e).Hash]
}
