// Package restore copies jobs and keys from an earlier state of a server into the present one.
package restore

import (
	"context"
	"fmt"

	"github.com/trivetdb/trivet/node/queues/internal/libraries/plain"
	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A Restore copies jobs and keys from an earlier state of a server into the present one. It only adds.
type Restore struct {
	Then    wire.Do // reads the earlier state, which must not change
	DB      int
	Queues  []string // their names or keys; with none, the keys that Match
	Library string   // of Queues, if that is ambiguous
	Match   string   // a pattern as in SCAN
	Again   bool     // also restore what an earlier Restore has

	// Incomplete is set by Plan. It has a sentence for each chord or flow that does not come back whole.
	Incomplete []string
	Chords     int // that get parts back

	queues  []*queueRestore
	lists   map[string]*queueRestore // plain ones among the keys
	handled map[uint64]bool          // the keys and members that belong to queues; nil unless keys are restored
	ledger  ledger
	later   map[string]model.Entry // the queues that Arrivals has found only after that state, by the names in Queues
}

// A Count says what a Restore does with the jobs of a queue, or with the other keys.
type Count struct {
	Queue   string                // with its library; "" for the other keys
	Added   map[model.State]int64 // by their earlier state; under "" for keys and members
	Renamed int64                 // of those, jobs whose ID has been reused
	Present int64
	Before  int64 // an earlier Restore has added them
	Expired int64
	Hollow  int64 // were listed, but had no data any more
	// Conflicts are left as they are. Examples describes some of them.
	Conflicts int64
	Examples  []string
	Limit     *model.Limit // that the queue has now; only in a plan
}

const maxExamples = 10

// Plan changes nothing. A job that it finds in its queue is not restored by Run, even if it has finished by then.
// Call it again after a pause, to find more such jobs.
func (r *Restore) Plan(ctx context.Context, now wire.Conn) ([]*Count, error) {
	p := r.newPass(ctx, now)
	defer p.leave()
	p.flows = newFlowCheck()
	if err := r.findQueues(p.Then); err != nil {
		r.queues, r.handled = nil, nil
		return nil, err
	}
	p.Handled = r.handled
	if err := r.ledger.load(p.Now, p.Then); err != nil {
		return nil, err
	}
	r.ledger.planned = r.ledger.batches
	for _, q := range r.queues {
		if err := q.survey(p); err != nil {
			return nil, err
		}
		if len(r.Queues) > 0 && (q.Lib == plain.List || q.Lib == plain.Leased) {
			q.references = newReferenceCheck(q.Key)
		}
	}
	if err := p.run(); err != nil {
		return nil, err
	}
	for i, q := range r.queues {
		if n := p.counts[i]; q.unknown != nil && len(n.Added) == 0 && n.Present+n.Before == 0 {
			return nil, q.unknown
		}
		if err := q.references.check(&p.Pass); err != nil {
			return nil, err
		}
		if err := q.MeasureLimit(p.Now); err != nil {
			return nil, err
		}
		p.counts[i].Limit = q.Limit
	}
	var err error
	r.Chords = len(p.flows.chords)
	r.Incomplete, err = p.flows.incomplete()
	return p.counts, err
}

// Run carries out the plan in small atomic batches. After an error it can be called again, and then counts all calls together.
func (r *Restore) Run(ctx context.Context, now wire.Conn) ([]*Count, error) {
	p := r.newPass(ctx, now)
	defer p.leave()
	p.Writes = true
	if err := r.ledger.load(p.Now, p.Then); err != nil {
		return nil, err
	}
	for _, q := range r.queues {
		if err := q.prepare(p); err != nil {
			return nil, err
		}
	}
	err := p.run()
	return p.counts, err
}

// A restorePass goes through all that is to be restored, to count it or to write it.
type restorePass struct {
	model.Pass
	restore *Restore
	counts  []*Count   // one for each queue, and one for the other keys
	flows   *flowCheck // nil except in a plan
	batch   []item
	read    int // by then, when the batch began
}

func (r *Restore) newPass(ctx context.Context, now wire.Conn) *restorePass {
	then := &wire.Client{Conn: wire.Conn{Do: r.Then}, Context: ctx, DB: r.DB}
	return &restorePass{restore: r, Pass: model.Pass{Then: then, Now: &wire.Client{Conn: now, Context: ctx, DB: r.DB}, DB: r.DB, Handled: r.handled}}
}

func (p *restorePass) leave() {
	p.Then.Leave()
	p.Now.Leave()
}

// restoreOrder has jobs be there before those that they wait for can finish. A running job may be in another state, too.
var restoreOrder = []model.State{model.Completed, model.Deferred, model.Failed, model.Delayed, model.Waiting, model.Running}

func (p *restorePass) run() error {
	for _, q := range p.restore.queues {
		q.begin(p.count(fmt.Sprintf("%s (%s)", message.Printable(q.Name), q.Library)))
	}
	for _, state := range restoreOrder {
		for _, q := range p.restore.queues {
			if err := q.restore(p, state); err != nil {
				return err
			}
		}
	}
	if err := p.flush(); err != nil || p.Handled == nil {
		return err
	}
	if err := (keyRestore{p, p.count("")}).run(); err != nil {
		return err
	}
	return p.flush()
}

func (p *restorePass) count(queue string) *Count {
	p.counts = append(p.counts, &Count{Queue: queue, Added: map[model.State]int64{}})
	return p.counts[len(p.counts)-1]
}
