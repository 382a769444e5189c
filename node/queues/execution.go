package queues

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// Progress says what has become of the jobs of a plan.
type Progress struct {
	Done     int64            `json:"done"`
	Gone     int64            `json:"gone"`              // had left the state since they were counted
	Refused  map[string]int64 `json:"refused,omitempty"` // were left alone, by reason
	Finished bool             `json:"finished"`
	Relatives
}

// The most that one script is given, so that it does not hold up other clients.
const (
	stepJobs  = 500
	stepBytes = 4 * batchBytes // unless it is one job
	stepDepth = 2_000_000      // list elements that LREM may have to pass
)

// An execution carries out a plan. A small plan keeps its elements. A large one keeps only their
// tally, and its steps walk the place again to find them.
type execution struct {
	repeats rqRepeats

	queue   Queue
	request Request
	place   place
	turn    chan struct{} // held during a step; a waiting step can be cancelled

	// What the reviews have found.
	move     *move
	edited   string // see library.edit
	parents  Parents
	children map[string][]string // keys of the finished descendants that go with a job, by its ID

	rehearsal bool           // the scripts leave out their writes
	freed     map[string]int // children that a rehearsal would have taken off a parent, by its key

	tally    tally
	kept     []element
	keptSize int
	large    bool

	last      []element       // jobs of a large plan that follow its walk, in this order
	postponed map[string]bool // their texts, which the walk passes over

	walker   walker
	open     int64 // jobs that no step has dealt with
	progress Progress
}

func newExecution(q Queue, r Request) *execution {
	x := &execution{queue: q, request: r, place: slices.Clone(q.places[r.State]), turn: make(chan struct{}, 1)}
	if q.shares(r.State) {
		x.place = slices.Clone(q.shared[r.State])
	}
	for i, s := range x.place {
		if s.held && r.Action == RunNow {
			x.place[i].read = nil
		}
	}
	x.walker = walker{place: x.place, oldest: true}
	return x
}

// count adds a job to the plan.
func (x *execution) count(e element) {
	x.tally.hashes = append(x.tally.hashes, refOf(e).hash)
	if x.keptSize += len(e.text); x.large || len(x.kept) == stepJobs || x.keptSize > batchBytes && len(x.kept) > 0 {
		x.kept, x.large = nil, true
		return
	}
	x.kept = append(x.kept, e)
}

// seal ends the counting, and returns the number of jobs.
func (x *execution) seal() int64 {
	// Only a list of whole jobs or of RQ's IDs can have the same element twice.
	repeats := (x.queue.Whole() || x.queue.library == rq) && x.request.State != Delayed && x.place[0].kind != "zset" && !x.place.uncounted()
	x.tally.seal(!repeats)
	if x.place[0].newest {
		slices.Reverse(x.kept) // jobs run again in the order in which they failed
	}
	x.open = int64(len(x.tally.hashes))
	return x.open
}

// postpone makes some jobs of a sealed plan its last ones, in the given order.
func (x *execution) postpone(jobs []element) {
	postponed := map[string]bool{}
	for _, e := range jobs {
		postponed[e.text] = true
	}
	if x.large {
		x.last, x.postponed = jobs, postponed
		return
	}
	x.kept = append(slices.DeleteFunc(x.kept, func(e element) bool { return postponed[e.text] }), jobs...)
}

func (x *execution) step(ctx context.Context, conn Conn) (Progress, error) {
	select {
	case x.turn <- struct{}{}:
		defer func() { <-x.turn }()
	case <-ctx.Done():
		return Progress{}, ctx.Err()
	}
	c := x.queue.open(ctx, conn)
	defer c.leave()
	var err error
	switch action := x.request.Action; {
	case x.progress.Finished:
	case action == Pause || action == Resume:
		err = x.setPaused(c, action == Pause)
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
func (x *execution) setPaused(c *client, paused bool) error {
	if _, err := x.evaluate(c, nil); err != nil || x.rehearsal {
		return err
	}
	q := x.queue
	if err := q.library.inspect(c, &q); err != nil {
		return fmt.Errorf("%w; the %s was accepted, but its result could not be read", err, x.request.Action)
	}
	if *q.Paused != paused {
		return fmt.Errorf("another client has undone the %s of %s", x.request.Action, printable(q.Name))
	}
	return nil
}

// finish counts the jobs that were not found again as gone.
func (x *execution) finish() {
	x.progress.Gone += x.open
	x.progress.Finished = true
	x.open, x.tally, x.kept = 0, tally{}, nil
}

func (x *execution) stepKept(c *client) error {
	handled, _, err := x.apply(c, x.kept[:min(len(x.kept), stepJobs)])
	if x.kept = x.kept[handled:]; len(x.kept) == 0 {
		x.finish()
	}
	return err
}

// stepWalking reads on until it has found jobs of the plan, and acts on them.
func (x *execution) stepWalking(c *client) error {
	w := &x.walker
	w.c = c
	defer func() { w.c, w.received = nil, w.received-c.received }() // the next client counts from 0
	for scanned, open := 0, x.open; scanned < maxScanned && c.received < maxScannedBytes && x.open == open; {
		from := w.at
		batch, err := w.next(stepJobs)
		if err != nil {
			return err
		}
		if len(batch) == 0 {
			x.large, x.kept, x.last, x.postponed = false, x.last, nil, nil
			return x.stepKept(c)
		}
		scanned += len(batch)
		handled, removed, err := x.apply(c, batch)
		if x.open != open || err != nil {
			w.moveTo(resumeAfter(from, batch[:handled], removed))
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
func resumeAfter(from position, batch []element, removed []bool) position {
	var shift int64
	for i, e := range batch {
		if removed[i] {
			shift++
			continue
		}
		from = e.after
		from.index = max(from.index-shift, 0)
	}
	return from
}

// apply acts on those elements of a batch that belong to the plan. It returns how many elements
// at the start of the batch need no further look, and which ones have left their source.
func (x *execution) apply(c *client, batch []element) (handled int, removed []bool, _ error) {
	var chosen []element
	var indexes []int
	var depth int64
	for children, size := 0, 0; handled < len(batch) && depth < stepDepth && children < maxChildren; {
		e := batch[handled]
		if size > 0 && size+len(e.text) > stepBytes {
			break
		}
		if !x.postponed[e.text] && x.tally.claim(e) {
			chosen, indexes, size = append(chosen, e), append(indexes, handled), size+len(e.text)
			children += len(x.children[e.text])
			if (e.holder == fromFront || e.holder == fromBack) && !x.rehearsal {
				depth += e.after.index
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
		err = errorf(errNoReply, "%v; the outcome for %s is unknown", err, plural(int64(len(chosen)), "job"))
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
