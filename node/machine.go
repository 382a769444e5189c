package node

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/store"
	"github.com/trivetdb/trivet/node/waiting"
	"github.com/trivetdb/trivet/resp"
)

// A machine lets raft drive the state. It implements raft.FSM and
// raft.ConfigurationStore. Raft calls it from one goroutine at a time, except for
// Persist, which runs beside Apply. The dispatcher and the streams look at the state while
// they hold their own locks. So they must not be called with mu held, except for Len.
type machine struct {
	machineConfig
	dispatcher *waiting.Dispatcher    // of the waiters of all nodes, where this one leads
	streams    *waiting.StreamWaiters // the clients of this node in XREAD
	faulty     func(fsm.Panic)        // events.faulty, kept so that no read has to make one

	mu       sync.RWMutex // guards what follows
	state    *fsm.State
	broken   bool          // nothing more may be applied or read
	settings *fsm.Settings // as events heard of them last
	users    *acl.Users    // likewise

	// These can be read while an entry is applied, which may take long.
	applied   watermark
	level     atomic.Uint64            // the cluster's
	time      atomic.Int64             // the state's, Unix milliseconds
	bytes     atomic.Int64             // what the data take; see fsm.State.Bytes
	skipped   atomic.Pointer[[]uint64] // of the state
	entries   atomic.Uint64
	saved     atomic.Uint64 // the state's changes that the newest snapshot holds
	applying  atomic.Bool
	restoring atomic.Bool // a snapshot is being loaded
}

// A machineConfig is what a machine needs of its node. A function that is nil is not
// called.
type machineConfig struct {
	self   fsm.Origin
	clock  *clock
	events events
	stop   <-chan struct{} // closed when the node stops
	// replayed is the index of the last entry that the log had at the start. What it and
	// earlier ones publish is not news.
	replayed uint64
	// skip has the indexes of entries that an operator has all nodes leave out.
	skip []uint
	// inProgress remembers which entry is being applied, in case that ends the process. It
	// may be nil.
	inProgress *store.Applying
	// durable waits until the log entry at an index is durable on this node; see
	// store.Dir.Durable.
	durable func(index uint64) error
	// keepLevel makes the cluster's level durable, for versions that do not know it.
	keepLevel func(level uint64) error
	// hurry is called when somebody waits for an entry that is not applied yet.
	hurry func()
	// wake sends wakeups to a node.
	wake func(ctx context.Context, addr string, w waiting.Wakeups) error
}

func newMachine(cfg machineConfig) *machine {
	m := &machine{machineConfig: cfg, state: fsm.NewState(), faulty: cfg.events.faulty}
	m.applied.hurry, m.applied.stop = cfg.hurry, cfg.stop
	m.dispatcher = waiting.NewDispatcher(waiting.DispatcherConfig{Self: cfg.self.ID, State: m, Now: m.clusterTime, Send: cfg.wake})
	m.streams = waiting.NewStreamWaiters(m.view, func() int64 { return m.clock.local() })
	return m
}

// clusterTime returns the cluster's time, as this node would stamp it.
func (m *machine) clusterTime() int64 { return m.clock.now(m.time.Load()) }

var errBroken = errors.New("the state cannot be used any more")

// fail ends the use of the state. The caller holds mu.
func (m *machine) fail(err error) {
	if !m.broken {
		m.broken = true
		m.events.fail(err)
	}
}

// Apply implements raft.FSM. It returns a []fsm.Result, or an error if the node cannot go
// on. The entry is durable here before the state has it: a leader's log may still be syncing
// it, see store.Dir.DeferSyncs.
func (m *machine) Apply(l *raft.Log) any {
	var unsynced error
	if m.durable != nil {
		unsynced = m.durable(l.Index)
	}
	began := time.Now()
	m.applying.Store(true)
	defer m.applying.Store(false)
	e, err := fsm.DecodeEntry(l.Data)
	result, signals := m.apply(l.Index, e, cmp.Or(unsynced, err))
	m.events.applied(time.Since(began))
	if m.dispatcher.Len() > 0 {
		m.dispatcher.Applied(e.Batches, signals)
	}
	if len(signals) > 0 {
		m.streams.Applied(signals)
	}
	return result
}

// apply changes the state and publishes the change, both before any read can see it. Err is
// why the entry cannot be applied. After an error the state is never used again, since it may
// lack an entry that other nodes have.
func (m *machine) apply(index uint64, e fsm.Entry, err error) (any, []fsm.Signal) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.broken {
		return errBroken, nil
	}
	// Waiters are counted before they look at the state, so either that look or this entry
	// finds what there is for them.
	m.state.Listen(m.dispatcher.Len() > 0 || m.streams.Len() > 0)
	m.state.Track(m.events.Tracks())
	m.state.Flow(true)
	m.state.Count(m.self)
	var results []fsm.Result
	if err == nil {
		results, err = m.carryOut(index, e)
	}
	if err == nil {
		err = m.saveLevel(m.state)
	}
	if err != nil {
		m.fail(fmt.Errorf("log entry %d: %w", index, err))
		return err, nil
	}
	m.publish(index > m.replayed)
	m.entries.Add(1)
	m.applied.advance(index)
	return results, m.state.TakeSignals()
}

// publish tells events what an entry has changed, before anybody can read it. News is false
// for entries that were in the log at the start. The caller holds mu.
func (m *machine) publish(news bool) {
	for _, p := range m.state.TakePanics() {
		m.events.faulty(p)
	}
	if messages := m.state.TakeMessages(); messages != nil && news {
		m.events.Deliver(messages)
	}
	if touched := m.state.TakeTouched(); touched != nil {
		m.events.Changed(touched)
	}
	if flows := m.state.TakeFlows(); len(flows) > 0 {
		m.events.Flowed(m.state.Now(), flows)
	}
	if calls := m.state.TakeCalls(); calls.Commands != nil {
		m.events.Called(calls)
	}
	m.publishSettings()
	m.copyFacts()
	m.publishUsers(news)
}

// carryOut applies an entry, or skips it.
func (m *machine) carryOut(index uint64, e fsm.Entry) ([]fsm.Result, error) {
	if slices.Contains(m.skip, uint(index)) {
		return m.state.Skip(index, e)
	}
	if m.inProgress == nil {
		return m.state.Apply(index, e)
	}
	if !m.inProgress.Begin(index) {
		var names []string
		for i := range e.Batches {
			names = append(names, m.state.Names(&e.Batches[i])...)
		}
		return nil, fmt.Errorf("%w; its commands are %s. Every node that applies it will end so. Start ALL nodes of the cluster with --skip-entry %d: "+
			"they leave it out, its clients get an error, and nothing else is lost", errDeadly, strings.Join(names, ", "), index)
	}
	results, err := m.state.Apply(index, e)
	m.inProgress.End(index)
	return results, err
}

// saveLevel makes the level of a state durable before anybody sees that state.
func (m *machine) saveLevel(s *fsm.State) error {
	if m.keepLevel == nil || s.Level() == m.level.Load() {
		return nil
	}
	if err := m.keepLevel(s.Level()); err != nil {
		return fmt.Errorf("note the cluster's level: %w", err)
	}
	return nil
}

// errDeadly is the error for an entry that has ended the process twice.
var errDeadly = errors.New("this process has ended twice while it applied this entry, and does not try again")

// copyFacts copies what can be read without the lock. The caller holds mu.
func (m *machine) copyFacts() {
	m.level.Store(m.state.Level())
	m.time.Store(m.state.Now())
	m.bytes.Store(m.state.Bytes())
	if skipped := m.state.Skipped(); skipped != nil {
		m.skipped.Store(&skipped)
	}
}

// Elements implements waiting.State.
func (m *machine) Elements(db int, key string) (kind fsm.WaitKind, n int) {
	m.view(func(s *fsm.State) { kind, n = s.Elements(db, key, m.clock.local()) })
	return kind, n
}

// maxUnread bounds how many unread entries of a consumer group are counted.
const maxUnread = 1000

// Unread implements waiting.State.
func (m *machine) Unread(db int, key, group string) (n int, ok bool) {
	m.view(func(s *fsm.State) { n, ok = s.Unread(db, key, group, m.clock.local(), maxUnread) })
	return n, ok
}

// StoreConfiguration implements raft.ConfigurationStore, so that membership
// entries count as applied.
func (m *machine) StoreConfiguration(index uint64, c raft.Configuration) {
	var ids []uint64
	for _, s := range c.Servers {
		if _, id, ok := store.ParseRaftID(s.ID); ok {
			ids = append(ids, id)
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.broken {
		return
	}
	m.state.SetMembers(index, ids)
	m.applied.advance(index)
}

// Restore implements raft.FSM. Raft calls it at the start, and when the leader sends a
// snapshot since it no longer has the entries that this node lacks.
func (m *machine) Restore(r io.ReadCloser) error {
	defer r.Close()
	m.restoring.Store(true)
	defer m.restoring.Store(false)
	state, err := fsm.Decode(r)
	if err != nil {
		return fmt.Errorf("restore snapshot: %w", err)
	}
	if err := m.saveLevel(state); err != nil {
		return err
	}
	m.mu.Lock()
	m.state = state
	// The count of changes begins anew with a state that was restored.
	m.saved.Store(0)
	m.events.Missed()
	m.publishSettings()
	m.copyFacts()
	m.publishRestoredUsers()
	m.applied.advance(state.Index())
	m.mu.Unlock()
	// After the unlock, since it looks at the state.
	m.streams.Replaced()
	return nil
}

// publishSettings applies new settings before a command that depends on them is answered.
// The caller holds mu.
func (m *machine) publishSettings() {
	if s := m.state.Settings(); s != m.settings {
		m.settings = s
		m.events.Configure(s)
	}
}

// digest returns the index of the state and a digest of its encoding. Only the freezing holds
// up entries, not the encoding.
func (m *machine) digest() (uint64, string, error) {
	m.mu.Lock()
	if m.broken {
		m.mu.Unlock()
		return 0, "", errBroken
	}
	frozen := m.state.Freeze()
	m.mu.Unlock()
	sum := sha256.New()
	if err := frozen.Encode(sum); err != nil {
		return 0, "", err
	}
	return frozen.Index(), hex.EncodeToString(sum.Sum(nil)), nil
}

// read answers a request from the state as it is. Seen runs before the lock is released, so
// CLIENT TRACKING knows of the read before an entry can change the keys.
func (m *machine) read(r fsm.Request) (resp.Value, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.broken {
		return resp.Nil, errBroken
	}
	r.Faulty = m.faulty
	if r.Seen != nil {
		defer r.Seen()
	}
	if !m.state.Settings().Misses() {
		return m.state.Read(r), nil
	}
	var missed []fsm.Message
	r.Notices = &missed
	v := m.state.Read(r)
	m.events.Deliver(missed)
	return v, nil
}

// unsaved returns how many changes the newest snapshot does not hold.
func (m *machine) unsaved() uint64 {
	m.mu.RLock()
	defer m.mu.RUnlock()
	changes := m.state.Changes()
	return changes - min(changes, m.saved.Load()) // the count of a state that the leader sent begins anew
}

// view calls f with the state, which f must neither change nor keep.
func (m *machine) view(f func(*fsm.State)) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	f(m.state)
}
