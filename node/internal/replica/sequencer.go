package replica

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/task"
)

// errFull means that an entry was not proposed because the disk is full.
var errFull = fmt.Errorf("no disk space for the log: %w", consensus.ErrNotProposed)

// maxEntry is how many bytes of batches share a log entry. Smaller entries cost throughput, and
// larger ones gain nothing.
const maxEntry = 256 << 10

// An entry that finds no room in the log waits for a running snapshot up to roomPatience.
const roomPatience, roomPoll = 5 * time.Second, 50 * time.Millisecond

// A sequencer puts the batches of all nodes into the log, on the leader. One entry is in flight at
// a time, and batches that arrive meanwhile share the next. On real disks that is faster than
// several in flight. It runs on every node, and its proposals are refused on followers.
type sequencer struct {
	sequencerConfig
	wake    chan struct{} // full when the queue has something
	closed  chan struct{} // closed when run has ended
	refused atomic.Bool   // this node leads, and Raft refuses its proposals

	ownFrame  *atomic.Pointer[fsm.Frame] // the proposer's; set before run
	proposals sync.Pool                  // that were answered

	// Only run's goroutine uses these.
	taken []*proposal // for the entry in flight
	entry fsm.Entry
	bytes int                    // of its encoding
	build func() ([]byte, error) // encode, kept so that no entry allocates it

	mu       task.HotMutex   // guards what follows
	syncing  []*proposal     // of the entry in flight, that may be answered early; nil for each that was
	queue    []*proposal     // not in an entry yet
	deferred map[uint64]bool // origins whose last batch found no room in its entry
}

type sequencerConfig struct {
	log      proposalLog
	clock    stamper
	inFlight *inFlight
	room     func(bytes int) error                 // whether the disk has space for an entry
	cutting  func() bool                           // whether space is being reclaimed, which may make room; may be nil
	proposed func(batches, bytes int)              // called for each entry that was applied
	vouch    func(origin, term, index uint64) bool // see consensus.Group.Vouch
}

// A proposalLog is a consensus.Group.
type proposalLog interface {
	Propose(build func() ([]byte, error)) (index uint64, result any, err error)
	Leads() bool
}

// A stamper is a clock.Sync.
type stamper interface {
	Stamp() (now int64, ok bool)
	Committed()
}

// An inFlight lets the clock know that the leader's entry is committed before it is applied. Until
// then readers get the entry's time, so during a long entry no key would expire for them.
type inFlight struct{ entry atomic.Pointer[stampedEntry] }

type stampedEntry struct {
	seed  uint64 // random, so it identifies the entry
	clock stamper
}

// committed is called for each entry that is about to be applied.
func (f *inFlight) committed(seed uint64) {
	if e := f.entry.Load(); e != nil && e.seed == seed && f.entry.CompareAndSwap(e, nil) {
		e.clock.Committed()
	}
}

// A proposal is a batch on its way into the log. Without a batch it asks for an empty entry, which
// lets keys expire or opens a term.
type proposal struct {
	batch *fsm.Batch
	early bool // its origin can find the result in its own state
	done  chan outcome
}

type outcome struct {
	index  uint64
	synced uint64 // the entry's term, if this is an early answer without a result
	result fsm.Result
	err    error // wraps consensus.ErrNotProposed or consensus.ErrUnknown
}

func newSequencer(cfg sequencerConfig) *sequencer {
	s := &sequencer{
		sequencerConfig: cfg, deferred: map[uint64]bool{}, wake: make(chan struct{}, 1), closed: make(chan struct{}),
		ownFrame:  new(atomic.Pointer[fsm.Frame]),
		proposals: sync.Pool{New: func() any { return &proposal{done: make(chan outcome, 1)} }},
	}
	s.build = s.encode
	return s
}

// submit has a batch, which may be nil, applied and returns its result. If ctx ends first the
// outcome is unknown, since the batch may still go into the log.
func (s *sequencer) submit(ctx context.Context, b *fsm.Batch) (uint64, fsm.Result, error) {
	o := s.await(ctx, b, false)
	return o.index, o.result, o.err
}

// await is submit. If early is set, it may return as soon as this node has synced the entry.
func (s *sequencer) await(ctx context.Context, b *fsm.Batch, early bool) outcome {
	p := s.proposals.Get().(*proposal)
	p.batch, p.early = b, early
	s.mu.Lock()
	s.queue = append(s.queue, p)
	s.mu.Unlock()
	task.Signal(s.wake)
	select {
	case o := <-p.done:
		p.batch = nil
		s.proposals.Put(p)
		return o
	case <-ctx.Done():
	case <-s.closed:
	}
	return outcome{err: consensus.ErrUnknown}
}

// synced hears of each entry that this node has synced as the leader, and answers the proposals that want no more.
// A sync that outlasts its proposal can name the wrong entry, and an origin that misses its batch there asks again.
func (s *sequencer) synced(term, index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, p := range s.syncing {
		if p != nil && p.early && s.vouch(p.batch.Origin.ID, term, index) {
			s.syncing[i] = nil
			p.done <- outcome{index: index, synced: term}
		}
	}
}

// setSyncing hands the proposals of an entry to synced, or with nil takes them back.
func (s *sequencer) setSyncing(ps []*proposal) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.syncing = ps
}

// run proposes entries until ctx ends.
func (s *sequencer) run(ctx context.Context) {
	defer close(s.closed)
	for {
		select {
		case <-s.wake:
		case <-ctx.Done():
			return
		}
		for entry := s.nextEntry(); len(entry) > 0; entry = s.nextEntry() {
			s.propose(ctx, entry)
		}
	}
}

// nextEntry removes the proposals of the next entry from the queue. Origins whose last batch was
// deferred come first, so that others cannot starve them.
func (s *sequencer) nextEntry() []*proposal {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.deferred) > 0 {
		rank := func(p *proposal) int {
			if p.batch != nil && s.deferred[p.batch.Origin.ID] {
				return 0
			}
			return 1
		}
		slices.SortStableFunc(s.queue, func(a, b *proposal) int { return rank(a) - rank(b) })
	}
	n, bytes := 0, 0
	for ; n < len(s.queue); n++ {
		if b := s.queue[n].batch; b != nil {
			if bytes += len(b.Body); bytes > maxEntry && n > 0 {
				break
			}
		}
	}
	clear(s.taken)
	s.taken = append(s.taken[:0], s.queue[:n]...)
	s.queue = slices.Delete(s.queue, 0, n)
	return s.taken
}

// record remembers whether a batch was deferred.
func (s *sequencer) record(b *fsm.Batch, r fsm.Result) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.Outcome == fsm.Deferred {
		s.deferred[b.Origin.ID] = true
	} else if len(s.deferred) > 0 {
		delete(s.deferred, b.Origin.ID)
	}
}

// encode stamps the entry with the time, and returns its data.
func (s *sequencer) encode() ([]byte, error) {
	now, ok := s.clock.Stamp()
	if !ok {
		return nil, consensus.ErrNotProposed
	}
	e := &s.entry
	e.Time, e.Seed = now, rand.Uint64()
	s.inFlight.entry.Store(&stampedEntry{e.Seed, s.clock})
	data := s.ownFrame.Load().Encode(e)
	// Empty entries are let through, since a new leader needs one.
	if s.bytes = len(data); len(e.Batches) > 0 && s.room(len(data)) != nil {
		return nil, errFull
	}
	return data, nil
}

// propose puts proposals into one entry, and answers them once it is applied here.
func (s *sequencer) propose(ctx context.Context, ps []*proposal) {
	e := &s.entry
	defer func() { e.Batches = slices.Delete(e.Batches, 0, len(e.Batches)) }()
	slices.SortStableFunc(ps, func(a, b *proposal) int { return a.rank() - b.rank() })
	for _, p := range ps {
		if p.batch != nil {
			e.Batches = append(e.Batches, *p.batch)
		}
	}
	s.setSyncing(ps)
	index, response, err := s.log.Propose(s.build)
	for left := roomPatience; err == errFull && left > 0 && s.cutting != nil && s.cutting() && task.Sleep(ctx, roomPoll) == nil; left -= roomPoll {
		index, response, err = s.log.Propose(s.build)
	}
	s.setSyncing(nil)
	s.inFlight.entry.Store(nil)
	if err != errFull {
		s.refused.Store(errors.Is(err, consensus.ErrNotProposed) && s.log.Leads())
	}
	var results []fsm.Result // one for each batch, in order
	if err == nil {
		s.clock.Committed()
		s.proposed(len(e.Batches), s.bytes)
		results = response.([]fsm.Result)
	}
	for i, p := range ps {
		o := outcome{index: index, err: err}
		if i < len(results) {
			o.result = results[i]
			s.record(&e.Batches[i], o.result)
		}
		if p != nil {
			p.done <- o
		}
	}
}

// rank puts the proposals without a batch last, so that the others have the places of their results.
func (p *proposal) rank() int {
	if p.batch == nil {
		return 1
	}
	return 0
}
