package queues

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// A Restore copies jobs and keys from an earlier state of a server into the present one. It only adds.
type Restore struct {
	Then    Do // reads the earlier state, which must not change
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
	later   map[string]entry // the queues that Arrivals has found only after that state, by the names in Queues
}

// A RestoreCount says what a Restore does with the jobs of a queue, or with the other keys.
type RestoreCount struct {
	Queue   string          // with its library; "" for the other keys
	Added   map[State]int64 // by their earlier state; under "" for keys and members
	Renamed int64           // of those, jobs whose ID has been reused
	Present int64
	Before  int64 // an earlier Restore has added them
	Expired int64
	Hollow  int64 // were listed, but had no data any more
	// Conflicts are left as they are. Examples describes some of them.
	Conflicts int64
	Examples  []string
	Limit     *Limit // that the queue has now; only in a plan
}

const maxExamples = 10

// Plan changes nothing. A job that it finds in its queue is not restored by Run, even if it has finished by then.
// Call it again after a pause, to find more such jobs.
func (r *Restore) Plan(ctx context.Context, now Conn) ([]*RestoreCount, error) {
	p := r.newPass(ctx, now)
	defer p.leave()
	p.flows = newFlowCheck()
	if err := r.findQueues(p.then); err != nil {
		r.queues, r.handled = nil, nil
		return nil, err
	}
	if err := r.ledger.load(p.now, p.then); err != nil {
		return nil, err
	}
	r.ledger.planned = r.ledger.batches
	for _, q := range r.queues {
		if err := q.survey(p); err != nil {
			return nil, err
		}
	}
	if err := p.run(); err != nil {
		return nil, err
	}
	for i, q := range r.queues {
		if n := p.counts[i]; q.unknown != nil && len(n.Added) == 0 && n.Present+n.Before == 0 {
			return nil, q.unknown
		}
		if err := q.measureLimit(p.now); err != nil {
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
func (r *Restore) Run(ctx context.Context, now Conn) ([]*RestoreCount, error) {
	p := r.newPass(ctx, now)
	defer p.leave()
	p.writes = true
	if err := r.ledger.load(p.now, p.then); err != nil {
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

func (r *Restore) findQueues(then *client) error {
	if r.queues != nil || r.handled != nil {
		return nil
	}
	var f Finder
	defer func() { then.db = r.DB }()
	if len(r.Queues) == 0 {
		return r.findMatching(&f, then)
	}
	if r.Library != "" && libraryCalled(r.Library) == nil {
		return errorf(ErrInvalid, "no library is called %s", printable(r.Library))
	}
	for _, name := range r.Queues {
		q, err := r.findNamed(&f, then, name)
		switch {
		case err != nil:
			return err
		case q.isAll():
			return errorf(ErrInvalid, "name one queue, or restore the whole database with --db")
		case q.library.restorer == nil || q.library.restorer.byKeys:
			return errorf(ErrUnsupported, "%s is a queue of the kind %s, which trivet restores only by its keys: use %s", printable(name), q.Library, q.byKeysAdvice())
		case !slices.ContainsFunc(r.queues, func(other *queueRestore) bool { return other.Key == q.Key }):
			r.queues = append(r.queues, q)
		}
	}
	return nil
}

func (r *Restore) findNamed(f *Finder, then *client, name string) (*queueRestore, error) {
	if e, ok := r.later[name]; ok {
		return &queueRestore{Queue: e.queue()}, nil
	}
	found, err := f.askOwn(then, like(r.DB, name))
	if err != nil {
		return nil, err
	}
	known := found.queues()
	same := matching(known, r.DB, r.Library, name)
	certain := slices.ContainsFunc(same, func(q Queue) bool { return !q.plain() && !q.unbound() })
	if !certain && (r.Library == "" || r.Library == celery.name) {
		if e, found, err := findUnbound(then, r.DB, name); found || err != nil {
			return &queueRestore{Queue: e.queue()}, err
		}
	}
	if len(same) > 0 {
		q, err := only(same, name)
		if err == nil && q.library == &plainList { // it may have dead jobs, and no lease at the moment
			then.db = r.DB
			if dead, _ := then.has("list", name+deadSuffix); dead {
				q = leases.make(r.DB, name)
			}
		}
		return &queueRestore{Queue: q}, err
	}
	l := sidekiq // it schedules jobs for queues that it has not listed yet
	if r.Library != "" {
		l = libraryCalled(r.Library)
	}
	q := l.make(r.DB, name)
	if namespace := name[:strings.LastIndexByte(name, ':')+1]; l == sidekiq && namespace != "" {
		then.db = r.DB
		if found, _ := then.has("zset", namespace+"schedule"); found {
			q = entry{l, r.DB, name, inNamespace(namespace)}.queue()
		}
	}
	return &queueRestore{Queue: q, unknown: errorf(ErrNotFound, "no queue was called %s then in database %d (it may have been deleted already: try an earlier moment)%s", printable(name), r.DB, suggest(known, r.DB, name))}, nil
}

// A restorePass goes through all that is to be restored, to count it or to write it.
type restorePass struct {
	*Restore
	then, now *client
	writes    bool
	counts    []*RestoreCount // one for each queue, and one for the other keys
	chords    chordRestore
	forgotten map[uint64]bool // parts of huey's chords
	flows     *flowCheck      // nil except in a plan
	batch     []item
	read      int // by then, when the batch began
}

func (r *Restore) newPass(ctx context.Context, now Conn) *restorePass {
	return &restorePass{Restore: r, forgotten: map[uint64]bool{}, then: &client{Conn: Conn{Do: r.Then}, ctx: ctx, db: r.DB}, now: &client{Conn: now, ctx: ctx, db: r.DB}}
}

func (p *restorePass) leave() {
	p.then.leave()
	p.now.leave()
}

// restoreOrder has jobs be there before those that they wait for can finish. A running job may be in another state, too.
var restoreOrder = []State{Completed, Deferred, Failed, Delayed, Waiting, Running}

func (p *restorePass) run() error {
	for _, q := range p.queues {
		q.begin(p.count(fmt.Sprintf("%s (%s)", printable(q.Name), q.Library)))
	}
	for _, state := range restoreOrder {
		for _, q := range p.queues {
			if err := q.restore(p, state); err != nil {
				return err
			}
		}
	}
	if err := p.flush(); err != nil || p.handled == nil {
		return err
	}
	if err := (keyRestore{p, p.count("")}).run(); err != nil {
		return err
	}
	return p.flush()
}

func (p *restorePass) count(queue string) *RestoreCount {
	p.counts = append(p.counts, &RestoreCount{Queue: queue, Added: map[State]int64{}})
	return p.counts[len(p.counts)-1]
}

// handle notes a key, or a key and a member, as a queue's.
func (p *restorePass) handle(words ...string) {
	if p.handled != nil {
		p.handled[fingerprint(words...)] = true
	}
}
