package replica

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/node/internal/clock"
	"github.com/trivetdb/trivet/node/internal/cold"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/internal/store"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/internal/waiting"
)

// A machine guards the state, and implements consensus.StateMachine.
type machine struct {
	machineConfig
	blocked    *waiting.Clients
	panicked   func(fsm.Panic) // events.Panicked, kept so that no read allocates it
	reported   func(steps int) // readProgress, likewise
	allocating func(bytes int) // see fsm.State.OnAllocation
	actors     actors          // of this node's writes

	mu       stateLock // guards what follows
	state    *fsm.State
	broken   bool          // nothing more may be applied or read
	settings *fsm.Settings // as last published
	users    *acl.Users    // as last published
	loads    uint64        // as last published; see fsm.State.Loads
	session  int64         // of the link, as last published

	// These can be read while an entry is applied, which may take long.
	applied   watermark
	level     atomic.Uint64
	time      atomic.Int64                // see fsm.State.LogTime
	bytes     atomic.Int64                // see fsm.State.Bytes
	setback   atomic.Pointer[fsm.Setback] // nil for none
	skipped   atomic.Pointer[[]uint64]
	entries   atomic.Uint64
	saved     atomic.Uint64 // how many of the state's changes the newest snapshot holds
	activity  activity
	running   atomic.Bool           // the state is applying an entry
	abandoned atomic.Pointer[error] // why no entry may go on: the node stops, or is out of memory
	restoring atomic.Bool
	summaryMu sync.Mutex
	summary   Summary
	usage     []fsm.DatabaseUsage

	applyTime atomic.Int64 // nanoseconds of the entries since the last snapshot

	governor  governor
	evictor   evictor
	urgent    atomic.Bool // entries have to wait for the evictor
	reclaimer *reclaimer  // nil leaves the disk without a budget

	lowAllowance atomic.Int64  // what is left of it when the grantor wants to be told; 0 for never
	allowanceLow chan struct{} // tells it

	// Only the goroutine that applies entries uses these.
	newest     *snapshot // see abandonSnapshot
	levelSaved uint64    // see persistLevel
	levelRetry time.Time
}

// A machineConfig is what a machine needs. Only events is required.
type machineConfig struct {
	self     fsm.Origin
	clock    *clock.Clock
	events   StateEvents
	observer Observer
	log      *slog.Logger
	stop     <-chan struct{} // closed when the node stops
	// replayed is the last index that the log had at the start. What entries up to there publish
	// is old.
	replayed uint64
	skip     []uint // see Config.SkipEntries
	// inProgress records which entry is being applied, in case that ends the process.
	inProgress *store.Applying
	// saveLevel makes the cluster's level durable, so that older versions refuse the directory.
	saveLevel func(level uint64) error
	// committed hears the seed of each entry before it is applied.
	committed func(seed uint64)
	compute   func(input []byte, progress func(steps int)) // see Config.Compute
	cold      *cold.Store                                  // nil keeps everything in memory
	memory    int64                                        // see Config.Memory
	views     *pressure.Views                              // may be nil
	filter    fsm.KeyFilter                                // see Config.KeyFilter
}

func newMachine(cfg machineConfig) *machine {
	m := &machine{machineConfig: cfg, mu: newStateLock(), state: fsm.NewState(), panicked: cfg.events.Panicked}
	m.activity.base, m.reported = time.Now(), m.readProgress
	m.allocating = func(bytes int) { m.governor.relief.Prepare(int64(bytes)) }
	m.observe(m.state)
	m.state.SetEviction(m.eviction())
	m.evictor = evictor{m: m, due: make(chan struct{}, 1)}
	m.views = cmp.Or(m.views, new(pressure.Views))
	m.governor = governor{m: m, relief: pressure.Relief{Views: m.views, Stop: cfg.stop, Busy: m.activity.expect}}
	if m.cold != nil {
		m.cold.Observe(&m.governor)
	}
	m.applied.stop, m.allowanceLow = cfg.stop, make(chan struct{}, 1)
	if m.log == nil {
		m.log = slog.New(slog.DiscardHandler)
	}
	if m.observer == nil {
		m.observer = noObserver{}
	}
	m.blocked = waiting.NewClients(m.view, func() int64 { return m.clock.Local() })
	return m
}

// observe has a state tell the governor what it is doing.
func (m *machine) observe(s *fsm.State) {
	s.OnProgress(m.progress)
	s.OnAllocation(m.allocating)
	s.OnDisplacement(m.governor.vacate)
	s.LimitEffects(m.governor.hasRoom)
}

// stampTime returns the log's time, as this node would stamp it.
func (m *machine) stampTime() int64 { return m.clock.Now(m.time.Load()) }

// Level implements consensus.StateMachine.
func (m *machine) Level() uint64 { return m.level.Load() }

var errBroken = errors.New("this node's data is unusable after an earlier error; see its log")

// Fail implements consensus.StateMachine.
func (m *machine) Fail(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.fail(err)
}

// fail ends the use of the state. The caller holds mu.
func (m *machine) fail(err error) {
	if !m.broken {
		m.broken = true
		m.events.Fail(err)
	}
}

// MakeRoom implements consensus.StateMachine.
func (m *machine) MakeRoom(index uint64, checkpoint func() error) {
	if m.reclaimer != nil {
		m.reclaimer.makeRoom(index, checkpoint)
	}
}

// Apply implements consensus.StateMachine. It returns a []fsm.Result, or an error if the node
// cannot go on.
func (m *machine) Apply(index uint64, data []byte) any {
	m.activity.begin()
	m.governor.beforeEntry(index)
	e, err := fsm.DecodeEntry(data)
	if err == nil && m.committed != nil {
		m.committed(e.Seed)
	}
	result, signals := m.apply(index, data, e, err)
	took := m.activity.end()
	if _, failed := result.(error); failed {
		return result
	}
	m.events.Applied(took)
	if m.applyTime.Add(int64(took)); took >= LongEntry {
		m.view(func(*fsm.State) {
			m.log.Warn("applied a long log entry, which kept clients waiting; split such requests if you can", "index", index, "took", took, "commands", m.names(e))
		})
	}
	if len(signals) > 0 {
		m.blocked.Applied(signals)
	}
	return result
}

// apply changes the state and publishes the change, both before any read can see it. Err is why
// the entry cannot be decoded. After an error the state is never used again, since it may lack an
// entry that other nodes have.
func (m *machine) apply(index uint64, data []byte, e fsm.Entry, err error) (any, []fsm.Signal) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.broken {
		return errBroken, nil
	}
	// Waiters are counted before they look at the state, so either that look or this entry finds
	// what there is for them.
	m.state.Listen(m.blocked.Watching())
	tracks := m.events.Tracks()
	if m.state.Track(tracks); tracks {
		m.state.TrackWriters(m.actors.client)
	}
	m.state.TrackReads(m.events.TrackedReads())
	m.state.Flow(true)
	m.state.Watch(m.events.Watcher())
	m.state.Count(m.self)
	var results []fsm.Result
	if err == nil && m.abandoned.Load() == nil {
		results, err = m.execute(index, data, e)
	}
	if why := m.abandoned.Load(); why != nil {
		err = *why
	}
	if err == nil && m.cold != nil { // a script of an old level may have caught the fault
		err = m.cold.Err()
		m.cold.DropOversized()
	}
	if errors.Is(err, errStopping) {
		m.broken = true
		return errStopping, nil
	}
	if err == nil {
		err = m.persistLevel(m.state)
	}
	if err != nil {
		m.fail(fmt.Errorf("log entry %d: %w", index, err))
		return err, nil
	}
	m.observer.Applied(index, data, results, m.state)
	m.publish(index > m.replayed)
	m.publishActions(index, e, results)
	if notices := m.state.TakeNotices(); notices != nil {
		m.blocked.Tell(index, m.state.Now(), notices)
	}
	m.entries.Add(1)
	m.applied.advance(index)
	return results, m.state.TakeSignals()
}

// errCrashLoop is the error for an entry that has ended the process twice.
var errCrashLoop = errors.New("this process has crashed twice while applying this entry, and will not try again")

// execute applies an entry, or skips it.
func (m *machine) execute(index uint64, data []byte, e fsm.Entry) ([]fsm.Result, error) {
	if slices.Contains(m.skip, uint(index)) {
		return m.state.Skip(index, e)
	}
	if m.inProgress == nil {
		return m.run(index, data, e)
	}
	if m.inProgress.Suspect(index) {
		m.log.Error("this node has died more than once while applying a long log entry, and is trying again; if it was not killed from outside, "+
			"and all nodes die there, give them more memory, or start ALL of them with --skip-entry", "index", index, "commands", m.names(e))
	}
	if !m.inProgress.Begin(index) {
		return nil, fmt.Errorf("%w; its commands are %s. It will crash every node that applies it. Start ALL nodes of the cluster with --skip-entry %d: "+
			"they skip it, its clients get an error, and nothing else is lost", errCrashLoop, m.names(e), index)
	}
	results, err := m.run(index, data, e)
	if why := m.abandoned.Load(); why != nil && *why != errStopping {
		m.inProgress.Long() // to the next process this is a death, after which it may try again
	} else {
		m.inProgress.End(index)
	}
	return results, err
}

// run has the state apply an entry. The results mean nothing if the entry was abandoned.
func (m *machine) run(index uint64, data []byte, e fsm.Entry) ([]fsm.Result, error) {
	m.running.Store(true)
	defer func() {
		if m.running.Store(false); m.abandoned.Load() != nil {
			_ = recover() // progress's panic, unless the state has caught it
		}
	}()
	if m.compute != nil {
		m.compute(data, m.progress)
	}
	return m.state.Apply(index, e)
}

// progress is called by long commands, under mu.
func (m *machine) progress(steps int) {
	if m.inProgress != nil {
		m.inProgress.Long()
	}
	m.governor.inEntry()
	m.activity.report(steps)
}

// readProgress is called by long reads.
func (m *machine) readProgress(steps int) {
	m.governor.relief.PaceWork()
	m.activity.report(steps)
}

// abandon has the running entry end. The state is never used again, and the next process replays the entry.
func (m *machine) abandon(why error) { m.abandoned.CompareAndSwap(nil, &why) }

// endIfAbandoned panics if the entry has to end. A node that stops does not wait for it.
func (m *machine) endIfAbandoned() {
	if m.stopping() {
		m.abandon(errStopping)
	}
	if why := m.abandoned.Load(); why != nil {
		panic(value.StorageFault{Err: *why})
	}
}

func (m *machine) stopping() bool {
	select {
	case <-m.stop:
		return true
	default:
		return false
	}
}

// names lists an entry's commands, for operators. The caller holds mu.
func (m *machine) names(e fsm.Entry) string {
	var names []string
	for i := range e.Batches {
		names = append(names, m.state.Names(&e.Batches[i])...)
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ", ")
}

// persistLevel makes the level of a state durable before anybody sees that state.
//
// If the disk is full it tries again with a later entry. The node has to start and to serve pops all
// the same, and an older version still stops at the entry or snapshot that has the level.
func (m *machine) persistLevel(s *fsm.State) error {
	if m.saveLevel == nil || s.Level() == m.levelSaved || time.Now().Before(m.levelRetry) {
		return nil
	}
	switch err := m.saveLevel(s.Level()); {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		m.levelRetry = time.Now().Add(time.Second)
	case err != nil:
		return fmt.Errorf("save the cluster's level: %w", err)
	default:
		m.levelSaved = s.Level()
	}
	return nil
}

// copyFacts copies what can be read without the lock. The caller holds mu.
func (m *machine) copyFacts() {
	m.level.Store(m.state.Level())
	m.time.Store(m.state.LogTime())
	m.publishSetback()
	summary := summarize(m.state)
	m.bytes.Store(summary.Bytes)
	m.summaryMu.Lock()
	m.summary = summary
	m.usage = m.state.AppendUsage(m.usage[:0])
	m.summaryMu.Unlock()
	if low := m.lowAllowance.Load(); low > 0 && summary.allowance.left < low && m.lowAllowance.CompareAndSwap(low, 0) {
		task.Signal(m.allowanceLow)
	}
	m.evictor.observe(summary.Footprint)
	if skipped := m.state.Skipped(); skipped != nil {
		m.skipped.Store(new(skipped))
	}
}

// SetMembers implements consensus.StateMachine.
func (m *machine) SetMembers(index uint64, members []peer.Member) {
	var origins []uint64
	for _, member := range members {
		if member.Name != "" {
			origins = append(origins, member.Origin)
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.broken {
		return
	}
	m.state.SetMembers(index, origins)
	m.observer.Applied(index, nil, nil, m.state)
	m.applied.advance(index)
}

// freeze returns a view of the state as it is, which the caller must release.
func (m *machine) freeze() (*fsm.Frozen, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.broken {
		return nil, errBroken
	}
	return m.state.Freeze(), nil
}

// view calls f with the state, which f must neither change nor keep. If cold data cannot be read, f ends
// there and the node restarts. So what f finds in values may wake clients, and must not be a reply.
func (m *machine) view(f func(*fsm.State)) {
	defer onStorageFault(func(error) {})
	m.mu.RLock()
	defer m.mu.RUnlock()
	f(m.state)
}
