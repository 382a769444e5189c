package action

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/trivetdb/trivet/node/queues/internal/libraries"
	"github.com/trivetdb/trivet/node/queues/internal/libraries/plain"
	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/payload"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// reviews returns those that the request needs.
func (x *execution) reviews(c *wire.Client) (all []model.Review, err error) {
	q, r := x.Queue, x.Request
	if revives(q, r) && r.NewData != "" {
		return nil, message.Errorf(message.ErrUnsupported, "a job that was set aside can only be retried as it is")
	}
	if revives(q, r) {
		return nil, nil
	}
	if q.Shares(r.State) {
		all = append(all, reviewOwnJobs(q, r))
	}
	if r.State == model.Running {
		x.workers = &workerReview{draft: x.Draft, alive: map[uint64]bool{}}
		all = append(all, model.Review{Admit: x.workers.admit, Conclude: x.workers.conclude})
	}
	if r.Action == model.Delete && r.State == model.Delayed && r.All {
		all = append(all, reviewHeldJobs(x.Place))
	}
	if r.NewData != "" {
		all = append(all, model.Review{Admit: x.edit, Conclude: func(_ *wire.Client, p *model.Draft) error {
			p.Warn("This replaces the job's data.")
			return nil
		}})
	}
	if r.Action == model.Move {
		x.move, err = newMove(c, q, r.To)
		all = append(all, model.Review{Admit: x.move.admit, Conclude: x.move.conclude})
	} else if newReview := q.Lib.Reviews[r.Action]; newReview != nil {
		own, err := newReview(c, x.Draft)
		return append(all, own), err
	}
	if err == nil && q.Lib == plain.List && r.All {
		if l := libraries.OfFirst(c, q); l != nil && l.Format.CheckList != nil {
			err = l.Format.CheckList(c, q)
		}
	}
	return all, err
}

// admit passes a batch through the reviews, and counts the jobs that are left.
func (x *execution) admit(c *wire.Client, reviews []model.Review, batch []place.Element) (n int, err error) {
	for _, r := range reviews {
		if r.Admit == nil {
			continue
		}
		if batch, err = r.Admit(c, batch); err != nil {
			return 0, err
		}
	}
	for _, e := range batch {
		x.count(e)
		x.foresee(e)
	}
	return len(batch), nil
}

// foresee counts a job that a step will skip, if the job itself tells that.
func (x *execution) foresee(e place.Element) {
	if x.Request.Action == model.Move {
		return
	}
	_, why := x.destination(e)
	if why == "" {
		return
	}
	if x.Refused == nil {
		x.Refused = map[string]int64{}
	}
	x.Refused[why]++
}

// reviewHeldJobs counts the deferred jobs among delayed ones.
func reviewHeldJobs(in place.Place) model.Review {
	var held int64
	return model.Review{
		Admit: func(_ *wire.Client, batch []place.Element) ([]place.Element, error) {
			for _, e := range batch {
				if in[e.After.Source].Held {
					held++
				}
			}
			return batch, nil
		},
		Conclude: func(_ *wire.Client, p *model.Draft) error {
			p.WarnOf(held, "deferred job", "That includes %s, waiting for other jobs.")
			return nil
		},
	}
}

// reviewOwnJobs keeps an action on one queue from the other jobs in a place that all queues of a library share.
func reviewOwnJobs(q *model.Queue, r model.Request) model.Review {
	var others int64
	return model.Review{
		Admit: func(_ *wire.Client, batch []place.Element) ([]place.Element, error) {
			size := len(batch)
			batch = slices.DeleteFunc(batch, func(e place.Element) bool { return q.Lib.QueueOf(q.Entry, e.Text) != q.Local() })
			others += int64(size - len(batch))
			if others > 0 && !r.All {
				return nil, message.Errorf(message.ErrNotFound, "a job that you named does not belong to %s; the queue called %s has the %s jobs of all %s queues",
					message.Printable(q.Name), message.Printable(q.Namespace+model.All), r.State, q.Library)
			}
			return batch, nil
		},
		Conclude: func(_ *wire.Client, p *model.Draft) error {
			p.WarnOf(others, string(r.State)+" job", "This leaves alone %s of other queues. The queue called %s has them all.", message.Printable(q.Namespace+model.All))
			return nil
		},
	}
}

// edit is the review of a Retry with new data.
func (x *execution) edit(c *wire.Client, batch []place.Element) (_ []place.Element, err error) {
	edit, text := x.Queue.Lib.Edit, strings.TrimPrefix(x.Request.NewData, "\ufeff")
	var data bytes.Buffer
	switch err := json.Compact(&data, []byte(text)); {
	case edit == nil:
		return nil, payload.ErrNotJSON
	case !utf8.ValidString(text):
		return nil, message.Errorf(message.ErrInvalid, "the new data is not UTF-8")
	case err != nil:
		return nil, message.Errorf(message.ErrInvalid, "the new data is not JSON: %v", err)
	}
	if len(batch) > 0 {
		x.edited, err = edit(c, x.Queue, batch[0], data.String())
	}
	return batch, err
}
