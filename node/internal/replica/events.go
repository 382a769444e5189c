package replica

import (
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/resp"
)

// Events hears what a Replica does. No method may block.
type Events interface {
	StateEvents
	Proposed(batches, bytes int) // an entry of this node's was applied
	Snapshotted(ok bool)         // a snapshot was taken, or has failed
	Returned(reply resp.Value)   // undelivered pops went back to their lists; the reply of TX|LOST
}

// StateEvents hears what the state machine does, in the order of the log and mostly under its
// lock. What an entry has changed is published before the entry counts as applied, and so before
// any client gets its reply.
type StateEvents interface {
	Fail(error)                      // the replica cannot go on
	Panicked(fsm.Panic)              // a bug has ended a command
	Applied(time.Duration)           // how long an entry took
	Deliver([]fsm.Message)           // what was published
	Missed()                         // a snapshot has replaced entries, with their messages
	Tracks() bool                    // whether Changed is wanted
	TrackedReads() func(uint64) bool // see fsm.State.TrackReads
	Changed([]fsm.Signal)            // keys, before anybody can read their new values
	Watcher() fsm.Watcher            // may be nil
	Flowed(int64, []fsm.Flow)        // how queues grew and shrank, and at what time
	Called(fsm.Calls)                // what scripts of this node's clients have called
	Fed(fsm.Effects)                 // what an entry has added to the feed, also during a replay
	ShortOfMemory()                  // after each collection that leaves the heap large; on any goroutine
	Linked(fsm.Link)                 // the link has another session
	Acted(Action)                    // not during a replay
	Configure(*fsm.Settings)
	ReplacingUsers() // the next SetUsers has those of a snapshot, a backup or a full sync
	SetUsers(users *acl.Users, deleted []string)
	Refused([]acl.Refusal) // what was denied to scripts of this node's clients
}

// An Observer sees the state after each change, while it is still locked. Its methods must be quick.
type Observer interface {
	// Applied follows an entry. For a change of the members, entry and results are nil.
	Applied(index uint64, entry []byte, results []fsm.Result, s *fsm.State)
	// Restored follows a snapshot that has replaced the state.
	Restored(s *fsm.State)
}

type noObserver struct{}

func (noObserver) Applied(uint64, []byte, []fsm.Result, *fsm.State) {}
func (noObserver) Restored(*fsm.State)                              {}

// noEvents ignores everything but Fail.
type noEvents struct{ onFail func(error) }

func (e noEvents) Fail(err error)                { e.onFail(err) }
func (noEvents) Panicked(fsm.Panic)              {}
func (noEvents) Applied(time.Duration)           {}
func (noEvents) Deliver([]fsm.Message)           {}
func (noEvents) Missed()                         {}
func (noEvents) Tracks() bool                    { return false }
func (noEvents) TrackedReads() func(uint64) bool { return nil }
func (noEvents) Changed([]fsm.Signal)            {}
func (noEvents) Watcher() fsm.Watcher            { return nil }
func (noEvents) Flowed(int64, []fsm.Flow)        {}
func (noEvents) Called(fsm.Calls)                {}
func (noEvents) Fed(fsm.Effects)                 {}
func (noEvents) ShortOfMemory()                  {}
func (noEvents) Linked(fsm.Link)                 {}
func (noEvents) Acted(Action)                    {}
func (noEvents) Configure(*fsm.Settings)         {}
func (noEvents) ReplacingUsers()                 {}
func (noEvents) SetUsers(*acl.Users, []string)   {}
func (noEvents) Refused([]acl.Refusal)           {}

// publish reports what an entry has changed, before anybody can read it. Live is false for
// entries that were in the log at the start. The caller holds mu.
func (m *machine) publish(live bool) {
	for _, p := range m.state.TakePanics() {
		m.events.Panicked(p)
	}
	if messages := m.state.TakeMessages(); messages != nil && live {
		m.events.Deliver(messages)
	}
	if touched := m.state.TakeTouched(); touched != nil {
		m.events.Changed(touched)
	}
	if flows := m.state.TakeFlows(); len(flows) > 0 {
		m.events.Flowed(m.state.LogTime(), flows)
	}
	if calls := m.state.TakeCalls(); calls.Any() {
		m.events.Called(calls)
	}
	m.events.Fed(m.state.Effects())
	m.publishSettings()
	m.copyFacts()
	m.publishLink()
	m.publishUsers(live)
}

// publishLink reports a new session, once the summary has it. The caller holds mu.
func (m *machine) publishLink() {
	if l := m.state.Link(); l.Session != m.session {
		m.session = l.Session
		m.events.Linked(l)
	}
}

// publishSettings applies new settings before a command that depends on them is answered. The
// caller holds mu.
func (m *machine) publishSettings() {
	if s := m.state.Settings(); s != m.settings {
		m.settings = s
		m.events.Configure(s)
	}
}

// publishUsers reports the users if they have changed and, if live is set, what was denied to
// scripts of this node's clients. The caller holds mu.
func (m *machine) publishUsers(live bool) {
	if loads := m.state.Loads(); loads != m.loads {
		m.loads = loads
		m.events.ReplacingUsers()
	}
	deleted := m.state.TakeDeleted()
	if users := m.state.Users(); users != m.users {
		m.users = users
		m.events.SetUsers(users, deleted)
	}
	var own []acl.Refusal
	for _, r := range m.state.TakeRefusals() {
		if r.Origin == m.self.ID {
			own = append(own, r.Refusal)
		}
	}
	if own != nil && live {
		m.events.Refused(own)
	}
}

// publishRestoredUsers reports the users of a snapshot. A user with another password counts as
// deleted, since the entries that the snapshot replaces may have deleted that user and created
// another of the same name. The caller holds mu.
func (m *machine) publishRestoredUsers() {
	m.loads = m.state.Loads()
	m.events.ReplacingUsers() // the entries that the snapshot replaces may have restored a backup
	users := m.state.Users()
	if m.users == nil || users == m.users {
		m.publishUsers(false)
		return
	}
	var replaced []string
	for _, name := range m.users.Names() {
		if now := users.Get(name); name != acl.Default && now != nil && !now.SameCredentials(m.users.Get(name)) {
			replaced = append(replaced, name)
		}
	}
	m.users = users
	m.events.SetUsers(users, replaced)
}
