package node

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/lead"
	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/node/store"
)

// A hello is what a node says of itself to another. It goes as JSON, so field names are the
// protocol between versions.
type hello struct {
	server.Member
	Skipped   []uint64 // indexes of the entries that its state leaves out
	Applying  bool     // an entry is being applied now
	LastIndex uint64   // of its log
	LastTerm  uint64
	Contact   int64         // milliseconds since it heard of its leader; -1 for never
	Sync      time.Duration // how long its log's syncs take, on average
	Busy      time.Duration // for how long the current write to its log has lasted
	Short     bool          // as leader: too few voters have room for the log
	Waits     time.Duration // its heartbeat timeout as it is now
}

// self describes this node.
func (n *Node) self() hello {
	stats := n.raft.Stats()
	// The log may end before the snapshot, whose term is then that of the last entry.
	logTerm, _ := strconv.ParseUint(stats["last_log_term"], 10, 64)
	snapshotTerm, _ := strconv.ParseUint(stats["last_snapshot_term"], 10, 64)
	lastTerm := max(logTerm, snapshotTerm)
	h := hello{
		Member: server.Member{
			Name: n.cfg.Name, ID: string(n.id), Role: strings.ToLower(n.raft.State().String()), Alive: true,
			Term: n.raft.CurrentTerm(), Applied: n.machine.applied.load(),
			Peer: n.addresses.peer, Redis: n.addresses.redis, Classic: n.addresses.classic, HTTP: n.addresses.http,
			Version: n.cfg.Version, DiskFull: n.health.full.Load(), Level: n.Level(), NewestLevel: n.saidLevel(),
			SnapshotTime: savedAt(n.dir.NewestSnapshot().ID), BackupTime: n.health.backedUp.Load(),
		},
		LastIndex: n.raft.LastIndex(), LastTerm: lastTerm, Contact: -1,
		Applying: n.machine.applying.Load(),
		Sync:     n.health.syncs.mean(), Busy: n.dir.Busy(), Short: n.health.short.Load(),
		Waits: n.timeouts.own(),
	}
	if skipped := n.machine.skipped.Load(); skipped != nil {
		h.Skipped = *skipped
	}
	if u := n.health.usage.Load(); u != nil {
		h.Usage = *u
	}
	for _, s := range n.servers() {
		h.Voter = h.Voter || s.ID == n.id && s.Suffrage == raft.Voter
	}
	if n.raft.State() == raft.Leader {
		h.Contact = 0
	} else if at := n.raft.LastContact(); !at.IsZero() {
		h.Contact = time.Since(at).Milliseconds()
	}
	return h
}

// hello asks a member to describe itself. Another node at the address may have answered:
// compare the ID before using the answer.
func (n *Node) hello(ctx context.Context, id raft.ServerID, addr raft.ServerAddress) (hello, error) {
	if id == n.id {
		return n.self(), nil
	}
	ctx, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
	defer cancel()
	h, err := callJSON[hello](ctx, n, addr, callHello, struct{}{})
	said := err == nil && h.ID == string(id)
	n.peers.unseen.note(id, said)
	if said {
		n.peers.known.note(id, h.Member)
	}
	return h, err
}

// A directory keeps what members last said of themselves, so that the leader is not asked
// each time, and the addresses of a member that does not answer are known. The leader's
// description counts for one reign: after a change of the leader it is asked again.
type directory struct {
	mu     sync.Mutex
	leader server.Member
	reign  uint64
	last   map[raft.ServerID]server.Member
	heard  map[raft.ServerID]time.Time // when that was
}

// note keeps what a member said.
func (d *directory) note(id raft.ServerID, m server.Member) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.last == nil {
		d.last = map[raft.ServerID]server.Member{}
		d.heard = map[raft.ServerID]time.Time{}
	}
	d.last[id], d.heard[id] = m, time.Now()
}

// recall describes a member that does not answer, from what it said last.
func (d *directory) recall(s raft.Server) server.Member {
	d.mu.Lock()
	defer d.mu.Unlock()
	m := d.last[s.ID]
	name, _, _ := store.ParseRaftID(s.ID)
	return server.Member{
		Name: name, ID: string(s.ID), Peer: string(s.Address),
		Redis: m.Redis, Classic: m.Classic, HTTP: m.HTTP, Version: m.Version, NewestLevel: m.NewestLevel,
		SnapshotTime: m.SnapshotTime, BackupTime: m.BackupTime,
	}
}

// announce tells subscribers of each new leader, as a Sentinel would.
func (n *Node) announce() {
	ctx, cancel := n.untilStop()
	defer cancel()
	var last server.Member
	for ctx.Err() == nil {
		_, reign := n.leaders.Current()
		m, err := n.Leader(ctx)
		if err != nil {
			continue
		}
		if last.ID != "" && m.ID != last.ID {
			n.front.SwitchMaster(last, m)
		}
		last = m
		select {
		case <-reign.Done():
		case <-ctx.Done():
		}
	}
}

// Leads implements server.Backend.
func (n *Node) Leads() bool { return n.raft.State() == raft.Leader }

// Leader implements server.Backend.
func (n *Node) Leader(ctx context.Context) (server.Member, error) {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.Timing.Hold)
	defer cancel()
	for {
		to, _, err := n.leaders.Wait(ctx)
		if err != nil {
			return server.Member{}, server.ErrNoLeader
		}
		if m, ok := n.lookup(to); ok {
			return m, nil
		}
		h, err := n.hello(ctx, to.ID, to.Addr)
		if err == nil && h.ID == string(to.ID) {
			n.peers.known.mu.Lock()
			n.peers.known.leader, n.peers.known.reign = h.Member, n.leaders.Changes()
			n.peers.known.mu.Unlock()
			return h.Member, nil
		}
		if lead.Retry(ctx) != nil {
			return server.Member{}, server.ErrNoLeader
		}
	}
}

func (n *Node) lookup(to lead.Leader) (server.Member, bool) {
	n.peers.known.mu.Lock()
	defer n.peers.known.mu.Unlock()
	return n.peers.known.leader, n.peers.known.leader.ID == string(to.ID) && n.peers.known.reign == n.leaders.Changes()
}

// Status implements server.Backend.
func (n *Node) Status() server.Status {
	h := n.self()
	to, _ := n.leaders.Current()
	leads, _ := n.lookup(to)
	if n.Leads() {
		leads = h.Member
	}
	stats := n.raft.Stats()
	snapshotAt, _ := strconv.ParseUint(stats["last_snapshot_index"], 10, 64)
	first, _ := n.dir.Log().FirstIndex()
	h.Lag, _ = n.health.lag.get()
	s := server.Status{
		Member: h.Member, Removed: n.membership.removed.Load(), Cluster: n.dir.Identity().Cluster,
		LeaderID: string(to.ID), LeaderRedis: leads.Redis,
		CommitIndex: n.raft.CommitIndex(), LastIndex: h.LastIndex, LastTerm: h.LastTerm, FirstIndex: first, SnapshotAt: snapshotAt,
		LogBytes: n.dir.LogBytes(), LastContact: h.Contact, Peers: max(0, len(n.servers())-1),
		Keys: map[int][2]int{}, Batches: n.proposer.batches.Load(), Entries: n.machine.entries.Load(),
		Resent: n.proposer.resent.Load(), LeaderChange: n.leaders.Changes(), Unsaved: n.machine.unsaved(),
	}
	n.machine.view(func(st *fsm.State) {
		for db := range fsm.Databases {
			if keys := st.Len(db); keys > 0 {
				s.Keys[db] = [2]int{keys, st.Expiring(db)}
			}
		}
		s.ExpiredKeys, s.DataBytes = st.Expired(), st.Bytes()
	})
	return s
}

// Members implements server.Backend.
func (n *Node) Members(ctx context.Context) []server.Member {
	servers := n.servers()
	members := make([]server.Member, len(servers))
	var wait sync.WaitGroup
	for i, s := range servers {
		wait.Go(func() {
			m := &members[i]
			if h, err := n.hello(ctx, s.ID, s.Address); err == nil && h.ID == string(s.ID) {
				*m = h.Member
			} else {
				*m = n.peers.known.recall(s)
			}
			m.Voter = s.Suffrage == raft.Voter
		})
	}
	wait.Wait()
	var newest uint64
	for _, m := range members {
		newest = max(newest, m.Applied)
	}
	for i := range members {
		if members[i].Alive {
			members[i].Lag = newest - members[i].Applied
		}
	}
	return members
}

// Trouble implements server.Backend.
func (n *Node) Trouble() string {
	since, vacant := n.leaders.Vacant()
	switch now, _ := n.leaders.Current(); {
	case n.machine.restoring.Load():
		return "this node is loading the data, and answers soon"
	case vacant && !n.membership.joined.Load():
		return fmt.Sprintf("this node, %s, is in no cluster yet, and looks for one", n.cfg.Name)
	case vacant:
		return fmt.Sprintf("the cluster has had no leader for %v, as this node knows; it elects one as soon as most nodes reach one another", since.Round(100*time.Millisecond))
	case !n.reads.current.Load():
		return "this node is catching up with the cluster, and answers soon"
	default:
		name, _, _ := store.ParseRaftID(now.ID)
		return fmt.Sprintf("the leader, %s, has not answered in time", name)
	}
}

// Digest implements server.Backend.
func (n *Node) Digest() (uint64, string, error) { return n.machine.digest() }

// A lag is how far this node is behind the leader, and when that was learned.
type lag struct {
	entries atomic.Uint64
	at      atomic.Int64 // nanoseconds since 1970; 0 for never
}

// get returns the lag in log entries, and its age.
func (l *lag) get() (entries uint64, age time.Duration) {
	at := l.at.Load()
	if at == 0 {
		return 0, time.Hour
	}
	return l.entries.Load(), time.Since(time.Unix(0, at))
}

// measureLag asks the leader how far it is.
func (n *Node) measureLag() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	at, err := n.leaderPoint(ctx)
	if err != nil {
		return
	}
	n.health.lag.entries.Store(at.index - min(at.index, n.machine.applied.load()))
	n.health.lag.at.Store(time.Now().UnixNano())
}

// leaderWorks reports whether the leader answers, and is applying an entry or has applied
// one since it was last asked. See proposer.works.
func (n *Node) leaderWorks(ctx context.Context, to lead.Leader) bool {
	h, err := n.hello(ctx, to.ID, to.Addr)
	if err != nil || h.ID != string(to.ID) {
		return false
	}
	was := n.health.leaderApplied.Swap(h.Applied)
	return h.Applying || h.Applied != was
}
