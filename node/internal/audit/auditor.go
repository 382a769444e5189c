package audit

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/internal/tick"
)

// An Auditor compares one node's replica with the others. All methods may be called
// concurrently.
type Auditor struct {
	cfg       Config
	ledger    *ledger
	digester  *digester
	planner   planner
	rotation  rotation
	releases  releases
	convicted chan struct{} // wakes avoidLeading
	damaged   bool          // the node has started without its state

	diverged atomic.Bool
	disputed atomic.Bool
	sampled  atomic.Uint64 // the last copy of the state that went through a round of digests
	verified atomic.Uint64 // likewise through one over all keys
	decided  atomic.Uint64 // the last round whose inquiry had its result
	agreed   atomic.Int64  // Unix seconds of the last digest that a majority shared
	evidence atomic.Int64  // Unix seconds of the evidence on disk

	// turn is held during a step of Run and during Keep, and guards the fields below.
	turn     task.Mutex
	compared map[string]uint64    // for each voter, the index up to which checksums were compared
	onSpan   *inquiry             // the open inquiry about a checksum, or nil
	onDigest *inquiry             // likewise about a digest
	judged   uint64               // the last round that had an inquiry
	doubt    uint64               // an index that the next digest should cover soon, or 0
	rival    string               // what Cluster.Rival said a period ago
	verdict  *verdict             // nil unless this node has diverged
	lastDone map[string]time.Time // see due
}

// New returns an Auditor. If an earlier process left a verdict, or the state is damaged, the replica is quarantined
// before New returns. The Cluster and the Replica's other methods are not used until Run or
// Serve is called.
func New(cfg Config) (*Auditor, error) {
	cfg.Period, cfg.Interval = cmp.Or(cfg.Period, time.Second), cmp.Or(cfg.Interval, time.Minute)
	cfg.PartKeys = cmp.Or(cfg.PartKeys, defaultPartKeys)
	a := &Auditor{cfg: cfg, ledger: &ledger{}, turn: task.NewMutex(), convicted: make(chan struct{}, 1), lastDone: map[string]time.Time{}}
	a.digester = newDigester(a.ledger, cfg.Views)
	a.rotation.startAnywhere()
	a.noteEvidence()
	if damage := cfg.Store.StateDamage(); damage != nil {
		a.quarantineDamaged(damage)
	}
	stored, err := cfg.Store.Verdict()
	if err != nil {
		return nil, fmt.Errorf("read whether this node has diverged: %w", err)
	}
	if stored != nil {
		v := &verdict{recorded: true}
		if json.Unmarshal(stored, v) != nil { // that there is one is all that matters
			v.Reason = "it had diverged before the restart, and the recorded reason cannot be read"
		}
		a.quarantine(v)
	}
	return a, nil
}

// Applied must be called after each entry, while the state is still locked. Entry is its bytes
// in the log; for a change of the configuration it is nil, and so are the results.
func (a *Auditor) Applied(index uint64, entry []byte, results []fsm.Result, s *fsm.State) {
	var c checksum
	if entry != nil {
		c = checksumOf(index, entry, results, s)
	}
	if a.ledger.add(index, c, s) {
		a.digester.reset()
	}
	a.digester.reached(s)
}

// Restored must be called after a snapshot has replaced the state, while that is still locked.
func (a *Auditor) Restored(s *fsm.State) { a.Applied(s.Index(), nil, nil, s) }

// A Status is what an Auditor has found.
type Status struct {
	Diverged bool  // this node differs from the majority, and is being replaced
	Disputed bool  // it differs from another voter, and no copy has a majority
	Agreed   int64 // when a majority last shared its digest, in Unix seconds; 0 if not since the start
	Evidence int64 // when it diverged, if the evidence is still on its disk; otherwise 0
}

// Status returns the present findings.
func (a *Auditor) Status() Status {
	return Status{Diverged: a.Diverged(), Disputed: a.disputed.Load(), Agreed: a.agreed.Load(), Evidence: a.evidence.Load()}
}

// Diverged reports whether this node's replica is quarantined because it differs from the others.
func (a *Auditor) Diverged() bool { return a.diverged.Load() }

func (a *Auditor) quarantined() bool { return a.damaged || a.Diverged() }

// retryPause is the least time between two tries of something urgent.
const retryPause = 50 * time.Millisecond

// Run audits until ctx ends.
func (a *Auditor) Run(ctx context.Context) {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	tasks.Go(func() { a.digester.run(ctx) })
	tasks.Go(func() { a.avoidLeading(ctx) })
	period := time.NewTimer(tick.Until(a.cfg.Period))
	defer period.Stop()
	var retry <-chan time.Time
	for {
		routine := false
		select {
		case <-period.C:
			routine = true
			period.Reset(tick.Until(a.cfg.Period))
		case <-retry:
		case <-a.digester.done:
		case <-ctx.Done():
			return
		}
		if a.turn.LockContext(ctx) != nil {
			return
		}
		a.step(ctx, routine)
		retry = nil
		if q := cmp.Or(a.onSpan, a.onDigest); q != nil {
			retry = time.After(max(retryPause, time.Since(q.began)/2))
		}
		a.turn.Unlock()
	}
}

// step does what is due. Routine is set once a period.
func (a *Auditor) step(ctx context.Context, routine bool) {
	if routine {
		a.checkEvidence()
	}
	if a.damaged && a.verdict == nil {
		a.repair(ctx)
		return
	}
	if routine && a.verdict == nil {
		a.compareLeaders(ctx)
	}
	if a.verdict == nil {
		a.compareDigest()
		if routine {
			a.compareChecksums(ctx)
		}
		if !a.pursue(ctx, a.onSpan) {
			a.onSpan = nil
		}
		if !a.pursue(ctx, a.onDigest) {
			a.onDigest = nil
		}
	}
	switch {
	case a.verdict != nil:
		a.heal(ctx)
	case routine:
		a.arrangeRound(ctx)
	}
}

// isPresentCopy reports whether a field such as verified names the present copy of the state.
func (a *Auditor) isPresentCopy(field *atomic.Uint64) bool {
	now, _ := a.ledger.now()
	return field.Load() == now.copy
}

func (a *Auditor) leads() bool { return a.cfg.Cluster.Leader() == a.cfg.Self }

// peers returns the other members that pass a filter, which may be nil.
func (a *Auditor) peers(filter func(peer.Member) bool) []peer.Member {
	return slices.DeleteFunc(slices.Clone(a.cfg.Cluster.Members()), func(m peer.Member) bool {
		return m.ID == a.cfg.Self || filter != nil && !filter(m)
	})
}

func isVoter(m peer.Member) bool { return m.Voter }

// due reports whether something that is repeated at most once an interval may be done again.
func (a *Auditor) due(what string) bool {
	if at, ok := a.lastDone[what]; ok && time.Since(at) < a.cfg.Interval {
		return false
	}
	a.lastDone[what] = time.Now()
	return true
}
