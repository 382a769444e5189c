package server

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/waiting"
	"github.com/trivetdb/trivet/node/server/internal/clientmem"
	"github.com/trivetdb/trivet/node/server/internal/tracking"
	"github.com/trivetdb/trivet/resp"
)

// alone is a node without a cluster: one state behind a lock. The fields under
// "set by tests" say what else may happen to a node; they are set under the lock.
type alone struct {
	logFull bool // for large writes

	afterRead func() // called before Read returns; may be nil
	mu        sync.Mutex
	state     *fsm.State
	seq       uint64

	// set by tests
	follows   bool          // another node leads
	noLeader  bool          // nobody does
	tooLarge  atomic.Bool   // the state refuses large writes
	unknown   bool          // writes are proposed, and never heard of again
	hold      chan struct{} // writes wait until it is closed
	behind    chan struct{} // until it is closed, this node does not know what others do
	replaying bool          // until the next CatchUp, the level is not known
	peer      *Server       // answers questions; may be nil
	panics    bool          // reads do
	deliver   func([]fsm.Message)
	called    func(fsm.Calls)
	tracked   *tracking.Table
	users     func(*acl.Users, []string)
	refused   func([]acl.Refusal)

	holders   int // followers that hold all writes
	configure func(*fsm.Settings)

	restored *fsm.State // by the last restore
	forced   bool
	usage    Usage

	blocked      *waiting.Clients
	groups       []int    // the number of commands of each group that was written
	linearizable []bool   // of the reads
	caughtUp     bool     // for a linearizable one that is next
	asked        []string // of the cluster
}

func newAlone() *alone {
	a := &alone{state: fsm.NewStateAt(fsm.NewestLevel)}
	view := func(f func(*fsm.State)) { a.set(func() { f(a.state) }) }
	a.blocked = waiting.NewClients(view, func() int64 { return time.Now().UnixMilli() })
	return a
}

func (a *alone) Level() (level uint64) {
	a.set(func() {
		if !a.replaying {
			level = a.state.Level()
		}
	})
	return level
}

func (a *alone) set(change func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	change()
}

func (a *alone) Write(ctx context.Context, db int, g *fsm.Group) ([]resp.Value, uint64, error) {
	replies, index, err := a.writeEntry(ctx, db, g)
	if err != nil || g.Yields || len(replies) == g.Len() {
		return replies, index, err
	}
	rest, index, err := a.Write(ctx, db, g.From(len(replies))) // the entry was full
	return slices.Concat(replies, rest), index, err
}

func (a *alone) writeEntry(ctx context.Context, db int, g *fsm.Group) ([]resp.Value, uint64, error) {
	a.mu.Lock()
	hold := a.hold
	a.mu.Unlock()
	if hold != nil {
		select {
		case <-hold:
		case <-ctx.Done():
			return nil, 0, ErrUnknown
		}
	}
	var signals []fsm.Signal
	defer func() { a.blocked.Applied(signals) }()
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.noLeader:
		return nil, 0, ErrNoLeader
	case a.unknown:
		return nil, 0, ErrUnknown
	case a.logFull && g.Size() > clientmem.SurelyFits:
		return nil, 0, ErrFull
	case a.tooLarge.Load() && g.Size() > clientmem.SurelyFits:
		v := spec.ErrorID("large-memory").Reply(1)
		if g.Atomic {
			v.Str = fsm.ExecAbort + v.Str
		}
		return slices.Repeat([]resp.Value{v}, g.Len()), 0, nil
	}
	a.seq++
	a.state.Count(fsm.Origin{ID: 1, Life: 1})
	a.state.Listen(true)
	a.state.Track(a.tracked.Active() > 0)
	a.state.TrackReads(a.tracked.Expected())
	a.state.TrackWriters(func(uint64, int) int64 { return backend.ActorOf(ctx).Client })
	ofClient := !bytes.Contains(g.Append(nil, db), []byte(fsm.Lookup("SETTINGS|WORKERS").Name))
	if ofClient {
		a.groups = append(a.groups, g.Len())
	}
	results, err := a.state.Apply(a.seq, fsm.Entry{
		Time: time.Now().UnixMilli(), Seed: a.seq,
		Batches: []fsm.Batch{{Origin: fsm.Origin{ID: 1, Life: 1}, Seq: a.seq, Body: g.Append(nil, db)}},
	})
	if err != nil {
		return nil, 0, err
	}
	a.deliver(a.state.TakeMessages())
	if touched := a.state.TakeTouched(); touched != nil {
		a.tracked.Changed(touched)
	}
	a.called(a.state.TakeCalls())
	a.configure(a.state.Settings())
	a.users(a.state.Users(), a.state.TakeDeleted())
	for _, r := range a.state.TakeRefusals() {
		a.refused([]acl.Refusal{r.Refusal})
	}
	a.blocked.Tell(a.seq, a.state.Now(), a.state.TakeNotices())
	signals = a.state.TakeSignals()
	return results[0].Replies, a.seq, nil
}

func (a *alone) Read(_ context.Context, r fsm.Request, linearizable bool) (resp.Value, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.panics {
		panic("a test wants it")
	}
	if a.noLeader && linearizable {
		return resp.Nil, ErrNoLeader
	}
	a.linearizable = append(a.linearizable, linearizable || a.caughtUp)
	a.caughtUp = false
	if r.Seed = 1; r.Now == 0 {
		r.Now = time.Now().UnixMilli()
	}
	var missed []fsm.Message
	r.Notices = &missed
	v := a.state.Read(r)
	if r.Seen != nil {
		r.Seen()
	}
	if a.afterRead != nil {
		a.afterRead()
	}
	a.deliver(missed)
	return v, nil
}

func (a *alone) CatchUp(_ context.Context, linearizable bool) (int64, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.noLeader && linearizable {
		return 0, ErrNoLeader
	}
	a.caughtUp, a.replaying = a.caughtUp || linearizable, false
	return time.Now().UnixMilli(), nil
}

func (a *alone) Settle(ctx context.Context) error {
	a.mu.Lock()
	behind := a.behind
	a.mu.Unlock()
	if behind != nil {
		select {
		case <-behind:
		case <-ctx.Done():
			return ErrNoLeader
		}
	}
	return nil
}

func (a *alone) Leads() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return !a.follows && !a.noLeader
}

var other = Member{Name: "b", ID: "b-1", Role: "leader", Voter: true, Alive: true, Applied: 7, Redis: "10.0.0.2:6379", Classic: "10.0.0.2:31337"}

func (a *alone) Leader(context.Context) (Member, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.noLeader {
		return Member{}, ErrNoLeader
	}
	return other, nil
}

func (a *alone) Status() Status {
	a.mu.Lock()
	defer a.mu.Unlock()
	st := Status{
		Member:  Member{Name: "a", ID: "a-1", Role: "leader", Voter: true, Term: 3, Applied: a.state.Index(), Redis: "127.0.0.1:6379"},
		Cluster: "test", LeaderID: "a-1", Peers: 1, CommitIndex: a.state.Index(), LastIndex: a.state.Index(),
		DataBytes: a.state.Bytes(), Unsaved: a.state.Changes(),
	}
	st.Usage = a.usage
	if a.follows {
		st.Role, st.LeaderID, st.LeaderRedis = "follower", other.ID, other.Redis
	}
	if a.noLeader {
		st.Role, st.LeaderID = "candidate", ""
	}
	for db := range a.state.Settings().Databases() {
		if n := a.state.Len(db); n > 0 {
			if st.Keys == nil {
				st.Keys = map[int][2]int{}
			}
			st.Keys[db] = [2]int{n, a.state.Expiring(db)}
			st.Databases = append(st.Databases, backend.Database{DB: db, Keys: n, Expiring: a.state.Expiring(db)})
		}
	}
	return st
}

func (a *alone) Report(ctx context.Context) ClusterStatus {
	return ClusterStatus{Node: a.Status(), Members: a.Members(ctx)}
}

func (a *alone) Members(context.Context) []Member { return []Member{a.Status().Member, other} }

func (a *alone) ask(what, name string) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.asked = append(a.asked, what+" "+name)
	if name == "nobody" {
		return errors.New("no member is called nobody")
	}
	return nil
}

func (a *alone) Remove(_ context.Context, name string, sure bool) error {
	if !sure {
		return errors.New("not without YES: it leads")
	}
	return a.ask("remove", name)
}
func (a *alone) Keep(_ context.Context, name string) error     { return a.ask("keep", name) }
func (a *alone) Promote(_ context.Context, name string) error  { return a.ask("promote", name) }
func (a *alone) Transfer(_ context.Context, name string) error { return a.ask("transfer", name) }
func (a *alone) Save(context.Context) error                    { return a.ask("save", "") }
func (a *alone) Replicas() []Member                            { return []Member{other} }
func (a *alone) Stop()                                         { a.ask("stop", "") }

// Followers never finds more than there are holders.
func (a *alone) Followers(ctx context.Context, _ uint64, enough int) int {
	for {
		a.mu.Lock()
		n := a.holders
		a.mu.Unlock()
		if n >= enough || ctx.Err() != nil {
			return n
		}
		time.Sleep(time.Millisecond)
	}
}

func (a *alone) Listen(number uint64, db int, w fsm.Wait, wake func()) Place {
	return a.blocked.Add(number, db, w, wake)
}

func (a *alone) HasLeader() (has bool) {
	a.set(func() { has = !a.noLeader })
	return has
}

var _ Backend = (*alone)(nil)

// eventually waits for a condition that other goroutines bring about.
func eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	for deadline := time.Now().Add(hangGuard); !ok(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("never came: %s", what)
		}
	}
}

func (a *alone) Trouble() string { return "this test has no leader" }

func (a *alone) Size() int { return 1 }

func (a *alone) Ask(_ context.Context, question []byte) [][]byte {
	var peer *Server
	if a.set(func() { peer = a.peer }); peer == nil {
		return nil
	}
	answer, _ := peer.Answer(question)
	return [][]byte{answer}
}

func (a *alone) Digest() (uint64, string, error) { return 0, "none", nil }

func (a *alone) BackedUp(time.Time) {}

func (a *alone) Backup(context.Context) (*fsm.Frozen, backup.Header, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.noLeader {
		return nil, backup.Header{}, ErrNoLeader
	}
	return a.state.Freeze(), backup.Header{Cluster: "test", Index: a.state.Index(), Keys: a.state.Keys()}, nil
}

func (a *alone) Scratch() (*os.File, error) { return os.CreateTemp("", "") }

// Restore reads the backup and keeps it for the test.
func (a *alone) Restore(_ context.Context, f io.ReadSeeker, force bool) (backup.Header, error) {
	h, err := backup.Read(f)
	if err != nil {
		return h, err
	}
	state, err := fsm.Decode(f)
	if err != nil {
		return h, err
	}
	a.set(func() { a.restored, a.forced = state, force })
	return h, nil
}

// SaveAs and LoadFrom know one name.
func (a *alone) SaveAs(_ context.Context, name string) error { return a.ask("save as", name) }

func (a *alone) LoadFrom(_ context.Context, name string, merge bool) (bool, error) {
	return name == "there", a.ask(map[bool]string{false: "load from", true: "merge from"}[merge], name)
}
