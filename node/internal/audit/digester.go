package audit

import (
	"context"
	"errors"
	"hash"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/internal/task"
)

// A plan tells the members to compute a digest of the first state at or past an index.
type plan struct {
	// Round is random. An idle cluster stays at one index, so the index alone would let a
	// digest from before a corruption count as a present one.
	Round uint64
	Index uint64
	// Keep is the ID of the member whose copy an operator chose, or "". In such a round its
	// digest counts instead of the majority's.
	Keep string `json:",omitempty"`
	// Part is the keys that the digest covers.
	Part fsm.Part `json:",omitzero"`
}

// A digest is the hash of a state.
type digest struct {
	plan  plan
	index uint64 // of the state, which is past the plan's if that entry was raft's own
	value uint64
	mark  mark
	work  time.Duration // spent on it, without the pauses
	stale uint64        // fsm.State.Changes from which on much has changed since
}

// staleShare is the share of a digest's keys that counts as much.
const staleShare = 8

// A round is a plan that this node has accepted and not yet carried out.
type round struct {
	plan     plan
	accepted time.Time
	frozen   *fsm.Frozen // nil until the state reaches the index
	mark     mark        // of frozen
	changes  uint64      // likewise; see fsm.State.Changes
	hashing  bool        // run has taken frozen, and releases it
}

// abandon releases the view of a round that is replaced. It accepts nil.
func (r *round) abandon() {
	if r != nil && r.frozen != nil && !r.hashing {
		r.frozen.Release()
	}
}

// keptDigests is how many digests a node remembers for members that finish later.
const keptDigests = 4

// A digester freezes the state at the planned index and hashes it in the background. It works
// on one round at a time; a new plan cancels the previous one.
type digester struct {
	ledger *ledger
	views  *pressure.Views
	frozen chan struct{} // tells run that there is a state to hash
	done   chan struct{} // tells the Auditor that there is a new digest

	mu      sync.Mutex
	round   *round
	digests []digest  // the newest last
	changes uint64    // the latest fsm.State.Changes
	failed  time.Time // when the node last gave up a round
}

func newDigester(l *ledger, views *pressure.Views) *digester {
	return &digester{ledger: l, views: views, frozen: make(chan struct{}, 1), done: make(chan struct{}, 1)}
}

// accept begins a round, unless the state is past its index. The caller has locked the state.
func (d *digester) accept(p plan, s *fsm.State) bool {
	if s.Index() > p.Index {
		return false
	}
	d.mu.Lock()
	d.round.abandon()
	d.round = &round{plan: p, accepted: time.Now()}
	d.mu.Unlock()
	d.reached(s)
	return true
}

// reached freezes the state if the round waits for it. The caller has locked the state.
func (d *digester) reached(s *fsm.State) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.changes = s.Changes()
	if r := d.round; r != nil && r.frozen == nil && s.Index() >= r.plan.Index {
		r.frozen, r.changes = s.Freeze(), d.changes
		r.mark, _ = d.ledger.now()
		task.Signal(d.frozen)
	}
}

// reset drops the round and all digests, when they no longer describe this node's copy.
func (d *digester) reset() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.round.abandon()
	d.round, d.digests = nil, nil
}

// current returns the round in progress, if there is one.
func (d *digester) current() (round, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.round == nil {
		return round{}, false
	}
	return *d.round, true
}

// failedWithin reports whether this node has given up a round within so much time.
func (d *digester) failedWithin(span time.Duration) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return !d.failed.IsZero() && time.Since(d.failed) < span
}

// newest returns the last digest that was finished, if there is one.
func (d *digester) newest() (digest, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.digests) == 0 {
		return digest{}, false
	}
	return d.digests[len(d.digests)-1], true
}

// quiet reports whether little has changed since the last digest.
func (d *digester) quiet() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.digests) > 0 && d.changes < d.digests[len(d.digests)-1].stale
}

// find returns the digest of a round, or else whether it is still to come.
func (d *digester) find(id uint64) (found *digest, pending bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if i := slices.IndexFunc(d.digests, func(g digest) bool { return g.plan.Round == id }); i >= 0 {
		return new(d.digests[i]), false
	}
	return nil, d.round != nil && d.round.plan.Round == id
}

// take returns the round if its state is frozen and not being hashed yet.
func (d *digester) take() (round, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.round == nil || d.round.frozen == nil || d.round.hashing {
		return round{}, false
	}
	d.round.hashing = true
	return *d.round, true
}

// run hashes frozen states until ctx ends.
func (d *digester) run(ctx context.Context) {
	for task.Wait(ctx, d.frozen) == nil {
		if r, ok := d.take(); ok {
			d.hash(ctx, r)
		}
	}
}

// hash releases the view.
func (d *digester) hash(ctx context.Context, r round) {
	w := &throttledHash{hash: xxh3.New(), began: time.Now(), pause: func(pause time.Duration) bool {
		_, pending := d.find(r.plan.Round)
		return pending && task.Sleep(ctx, pause) == nil
	}}
	sum, encode := w.hash.Sum64, r.frozen.Encode
	if fsm.FeatureFingerprints.On(r.frozen.Level()) {
		var fingerprint uint64
		sum = func() uint64 { return fingerprint }
		encode = func(w io.Writer) (err error) {
			fingerprint, err = r.frozen.Fingerprint(w, r.plan.Part)
			return err
		}
	}
	keys := r.frozen.Keys() / max(r.plan.Part.Of, 1)
	err := d.views.Stream(pressure.Digest, w, encode, r.frozen.Release)
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.round == nil || d.round.plan != r.plan {
		return // replaced
	}
	if d.round = nil; err != nil {
		d.failed = time.Now() // to the others this node has missed the round, which is no evidence
		return
	}
	d.digests = append(d.digests[max(0, len(d.digests)+1-keptDigests):], digest{
		plan: r.plan, index: r.frozen.Index(), value: sum(), mark: r.mark, work: w.work + w.slice(),
		stale: r.changes + uint64(keys/staleShare),
	})
	task.Signal(d.done)
}

const (
	// After each sliceBytes the hashing pauses for pauseFactor times as long as they took, so
	// it uses a quarter of a core while it runs.
	sliceBytes  = 1 << 20
	pauseFactor = 3
	// maxSlice limits the time that a slice counts for. Otherwise a process that was
	// suspended would put off its next digest for a hundred times as long.
	maxSlice = 50 * time.Millisecond
)

var errCancelled = errors.New("the round was cancelled")

// A throttledHash is a hash that leaves most of the CPU to clients.
type throttledHash struct {
	hash  hash.Hash64
	pause func(time.Duration) (goOn bool)
	work  time.Duration // of the finished slices
	began time.Time     // the present slice
	bytes int           // of the present slice
}

func (w *throttledHash) slice() time.Duration { return min(time.Since(w.began), maxSlice) }

// Write implements io.Writer.
func (w *throttledHash) Write(b []byte) (int, error) {
	n, err := w.hash.Write(b)
	if w.bytes += n; w.bytes < sliceBytes {
		return n, err
	}
	took := w.slice()
	if !w.pause(pauseFactor * took) {
		return n, errCancelled
	}
	w.work, w.began, w.bytes = w.work+took, time.Now(), 0
	return n, err
}
