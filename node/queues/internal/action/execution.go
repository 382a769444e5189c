package action

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/trivetdb/trivet/node/queues/internal/libraries/plain"
	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// Progress says what has become of the jobs of a plan.
type Progress struct {
	Done     int64            `json:"done"`
	Gone     int64            `json:"gone"`              // had left the state since they were counted
	Refused  map[string]int64 `json:"refused,omitempty"` // were left alone, by reason
	Finished bool             `json:"finished"`
	model.Relatives
}

// The most that one script is given, so that it does not hold up other clients.
const (
	stepJobs  = 500
	stepBytes = 4 * place.BatchBytes // unless it is one job
	stepDepth = 2_000_000            // list elements that LREM may have to pass
)

// An execution carries out a plan. A small plan keeps its elements. A large one keeps only their
// tally, and its steps walk the place again to find them.
type execution struct {
	*model.Draft
	turn chan struct{} // held during a step; a waiting step can be cancelled

	move   *move
	edited string // see Editor.Edit

	workers *workerReview // nil unless the jobs are running

	rehearsal bool           // the scripts leave out their writes
	freed     map[string]int // children that a rehearsal would have taken off a parent, by its key

	tally    tally
	kept     []place.Element
	keptSize int
	large    bool

	tail      []place.Element // the draft's last jobs, while a large plan has yet to reach them
	postponed map[string]bool // their texts, which the walk passes over

	walker   place.Walker
	open     int64 // jobs that no step has dealt with
	progress Progress
}

func newPlan(q model.Queue, r model.Request) *Plan {
	p := &Plan{Draft: model.Draft{Queue: &q, Request: r, Place: slices.Clone(q.Places[r.State]), Requeue: q.Lib.Requeue}}
	if revives(&q, r) {
		p.Requeue = plain.Revive
	}
	if q.Shares(r.State) {
		p.Place = slices.Clone(q.Shared[r.State])
	}
	for i, s := range p.Place {
		if s.Held && r.Action == model.RunNow {
			p.Place[i].Read = nil
		}
	}
	p.run = &execution{Draft: &p.Draft, turn: make(chan struct{}, 1), walker: place.Walker{Place: p.Place, Oldest: true}}
	return p
}

// count adds a job to the plan.
func (x *execution) count(e place.Element) {
	x.tally.hashes = append(x.tally.hashes, place.RefOf(e).Hash)
	if x.keptSize += len(e.Text); x.large || len(x.kept) == stepJobs || x.keptSize > place.BatchBytes && len(x.kept) > 0 {
		x.kept, x.large = nil, true
		return
	}
	x.kept = append(x.kept, e)
}

// seal ends the counting, and returns the number of jobs.
func (x *execution) seal() int64 {
	repeats := (x.Queue.Whole() || x.Queue.Lib.Duplicates) && x.Request.State != model.Delayed && x.Place[0].Kind != "zset" && !x.Place.Uncounted()
	x.tally.seal(!repeats)
	if x.Place[0].Newest {
		slices.Reverse(x.kept) // jobs run again in the order in which they failed
	}
	if x.Request.Action == model.Release {
		slices.Reverse(x.kept) // each goes ahead of the one before
	}
	x.open = int64(len(x.tally.hashes))
	return x.open
}

// postpone makes some jobs of a sealed plan its last ones, in the given order.
func (x *execution) postpone(jobs []place.Element) {
	postponed := map[string]bool{}
	for _, e := range jobs {
		postponed[e.Text] = true
	}
	if x.large {
		x.tail, x.postponed = jobs, postponed
		return
	}
	x.kept = append(slices.DeleteFunc(x.kept, func(e place.Element) bool { return postponed[e.Text] }), jobs...)
}

func (x *execution) step(ctx context.Context, conn wire.Conn) (Progress, error) {
	select {
	case x.turn <- struct{}{}:
		defer func() { <-x.turn }()
	case <-ctx.Done():
		return Progress{}, ctx.Err()
	}
	c := x.Queue.Open(ctx, conn)
	defer c.Leave()
	var err error
	switch action := x.Request.Action; {
	case x.progress.Finished:
	case action == model.Pause || action == model.Resume:
		err = x.setPaused(c, action == model.Pause)
		x.progress.Finished = err == nil
	case x.open == 0:
		x.finish()
	case x.large:
		err = x.stepWalking(c)
	default:
		err = x.stepKept(c)
	}
	progress := x.progress
	progress.Refused = maps.Clone(progress.Refused)
	return progress, err
}

// setPaused fails unless the queue is then seen in that state.
func (x *execution) setPaused(c *wire.Client, paused bool) error {
	q := *x.Queue
	var err error
	switch {
	case !q.PausesAtServer():
		_, err = x.evaluate(c, nil)
	case !x.rehearsal:
		err = q.PauseAtServer(c, paused)
	}
	if err != nil || x.rehearsal {
		return err
	}
	if err := q.Inspect(c); err != nil {
		return fmt.Errorf("%w; the %s was accepted, but its result could not be read", err, x.Request.Action)
	}
	if *q.Paused != paused {
		return fmt.Errorf("another client has undone the %s of %s", x.Request.Action, message.Printable(q.Name))
	}
	return nil
}

// finish counts the jobs that were not found again as gone.
func (x *execution) finish() {
	x.progress.Gone += x.open
	x.progress.Finished = true
	x.open, x.tally, x.kept = 0, tally{}, nil
}

// stepSize returns the most jobs of one step. With a rate, that is a tenth of a second's.
func (x *execution) stepSize() int {
	if x.Request.Rate <= 0 || x.rehearsal {
		return stepJobs
	}
	return min(max(x.Request.Rate/10, 1), stepJobs)
}

func (x *execution) stepKept(c *wire.Client) error {
	handled, _, err := x.apply(c, x.kept[:min(len(x.kept), stepJobs)])
	if x.kept = x.kept[handled:]; len(x.kept) == 0 {
		x.finish()
	}
	return err
}

// stepWalking reads on until it has found jobs of the plan, and acts on them.
func (x *execution) stepWalking(c *wire.Client) error {
	w := &x.walker
	w.C = c
	defer func() { w.C, w.Received = nil, w.Received-c.Received }() // the next client counts from 0
	for scanned, open := 0, x.open; scanned < model.MaxScanned && c.Received < model.MaxScannedBytes && x.open == open; {
		from := w.At
		batch, err := w.Next(stepJobs)
		if err != nil {
			return err
		}
		if len(batch) == 0 {
			x.large, x.kept, x.tail, x.postponed = false, x.tail, nil, nil
			return x.stepKept(c)
		}
		scanned += len(batch)
		handled, removed, err := x.apply(c, batch)
		if x.open != open || err != nil {
			w.MoveTo(resumeAfter(from, batch[:handled], removed))
		}
		if err != nil {
			return err
		}
	}
	if x.open == 0 {
		x.finish()
	}
	return nil
}

// resumeAfter returns the position behind the last element of a batch that is still there, or
// from if there is none.
func resumeAfter(from place.Position, batch []place.Element, removed []bool) place.Position {
	var shift int64
	for i, e := range batch {
		if removed[i] {
			shift++
			continue
		}
		from = e.After
		from.Index = max(from.Index-shift, 0)
	}
	return from
}

// apply acts on those elements of a batch that belong to the plan. It returns how many elements
// at the start of the batch need no further look, and which ones have left their source.
func (x *execution) apply(c *wire.Client, batch []place.Element) (handled int, removed []bool, _ error) {
	var chosen []place.Element
	var indexes []int
	var depth int64
	for children, size := 0, 0; handled < len(batch) && len(chosen) < x.stepSize() && depth < stepDepth && children < model.MaxChildren; {
		e := batch[handled]
		if size > 0 && size+len(e.Text) > stepBytes {
			break
		}
		if !x.postponed[e.Text] && x.tally.claim(e) {
			chosen, indexes, size = append(chosen, e), append(indexes, handled), size+len(e.Text)
			children += len(x.Children[e.Text])
			if (e.Holder == place.FromFront || e.Holder == place.FromBack) && !x.rehearsal {
				depth += e.After.Index
			}
		}
		handled++
	}
	removed = make([]bool, len(batch))
	if len(chosen) == 0 {
		return handled, removed, nil
	}
	outcomes, err := x.evaluate(c, chosen)
	if errors.Is(err, errNoReply) && !x.rehearsal {
		// Sending the jobs again could remove equal elements that were not counted.
		outcomes = slices.Repeat([]outcome{{refusal: "the connection failed, so the outcome is unknown"}}, len(chosen))
		err = message.Errorf(errNoReply, "%v; the outcome for %s is unknown", err, message.Plural(int64(len(chosen)), "job"))
	}
	for i, o := range outcomes {
		removed[indexes[i]] = o.refusal == "" && !x.rehearsal
		x.record(o)
	}
	for _, e := range chosen[len(outcomes):] {
		x.tally.release(e)
	}
	if len(outcomes) < len(chosen) {
		handled = indexes[len(outcomes)]
	}
	return handled, removed, err
}

func (x *execution) record(o outcome) {
	x.open--
	switch p := &x.progress; {
	case o.done:
		p.Done++
	case o.refusal == "":
		p.Gone++
	case p.Refused == nil:
		p.Refused = map[string]int64{o.refusal: 1}
	default:
		p.Refused[o.refusal]++
	}
}
