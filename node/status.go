package node

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/audit"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/consensus/lead"
	"github.com/trivetdb/trivet/node/internal/health"
	"github.com/trivetdb/trivet/node/internal/membership"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/peerauth"
	"github.com/trivetdb/trivet/node/internal/replica"
	"github.com/trivetdb/trivet/node/internal/store"
	"github.com/trivetdb/trivet/node/internal/web"
	"github.com/trivetdb/trivet/node/server"
)

// A reporter describes this node and its cluster, for operators, probes and other nodes. It reads
// from all parts and changes none.
type reporter struct {
	cfg        *Config
	addresses  addresses
	stopping   *atomic.Bool
	dir        *store.Dir
	disk       *health.Disk
	links      *links
	replica    *replica.Replica
	group      *consensus.Group
	membership *membership.Membership
	health     *health.Monitor
	backups    *backups
	external   *external
	firstVoter *firstVoter
	users      *userSync
	passwords  *passwordMonitor
	keyring    *peerauth.Keyring // may be nil
	auditor    *audit.Auditor
	admission  interface {
		HoldsJobs() bool
		SharedHosts() []string
		UnlistedHosts() []string
	}
	paused     func() string // see server.Member
	fullQueues fullQueues

	lastLeader atomic.Pointer[knownLeader]
}

// A knownLeader is the leader's description. It is valid until the leader changes.
type knownLeader struct {
	member  server.Member
	changes uint64 // see lead.Tracker.Changes
}

// self describes this node to others.
func (r *reporter) self() peer.Status {
	p := r.group.Progress()
	listed, _ := r.group.Self()
	found := r.auditor.Status()
	lag, _ := r.health.Lag()
	dropped := ""
	if paths := r.dir.Dropped(); len(paths) > 0 {
		dropped = paths[0]
	}
	return peer.Status{
		Member: server.Member{
			Name: r.cfg.Name, ID: r.group.ID(), Role: p.Role, Voter: listed.Voter, Alive: true, Term: p.Term, Applied: r.replica.Applied(),
			Peer: r.addresses.peer, Redis: r.addresses.redis, Classic: r.addresses.classic, HTTP: r.addresses.http, Ports: r.addresses.ports,
			Version: r.cfg.Version, Machine: cmp.Or(r.cfg.Machine, thisMachine()), Level: r.replica.Level(), NewestLevel: r.membership.ClaimedLevel(),
			DiskFull: r.disk.Full(), JobsHeld: r.admission.HoldsJobs(), SharedHosts: strings.Join(r.admission.SharedHosts(), ", "),
			UnlistedHosts: strings.Join(r.admission.UnlistedHosts(), ", "), BusyMillis: r.replica.Busy().Milliseconds(), Usage: r.usage(),
			Stranded: r.group.Stranded(r.replica.Applied()), Behind: !r.replica.Current() || lag > health.MaxLag && !r.health.CaughtUp(),
			SnapshotTime: snapshotTime(r.dir.NewestSnapshot().ID), BackupTime: r.backups.last.Load(),
			Diverged: found.Diverged, Disputed: found.Disputed, AuditTime: found.Agreed, EvidenceTime: found.Evidence,
			Damaged: r.dir.StateDamage() != nil, Dropped: dropped, Restored: r.firstVoter.waits(), Configuration: r.cfg.configuration, Paused: r.paused(),
		},
		Skipped: r.replica.Skipped(), Applying: r.replica.Applying(), Delayed: r.replica.Delayed(),
		LastIndex: p.LastIndex, LastTerm: p.LastTerm, Contact: p.Contact, Waits: p.Timeout, Watching: p.Watching,
		Sync: r.disk.SyncTime(), Busy: r.dir.Busy(), Short: r.health.ShortOfSpace(), Memory: r.cfg.memory, DiskLimit: r.replica.DiskLimit(),
	}
}

// usage adds where the data is to what was last measured of the machine.
func (r *reporter) usage() server.Usage {
	u, f := r.disk.Usage(), r.replica.Summary().Footprint
	u.Resident, u.Cold, u.Pinned, u.PinnedLimit = f.Resident, f.Cold, f.Pinned, f.PinnedLimit
	return u
}

// serve answers peer.CallStatus.
func (r *reporter) serve(context.Context, []byte) ([]byte, error) { return json.Marshal(r.self()) }

// snapshotTime returns when a snapshot was taken, in Unix seconds, or 0. Raft puts that into its ID.
func snapshotTime(id string) int64 {
	milliseconds, _ := strconv.ParseInt(id[strings.LastIndexByte(id, '-')+1:], 10, 64)
	return milliseconds / 1000
}

// local describes this node to operators, without asking others.
func (r *reporter) local() server.Status {
	self, counters := r.self(), r.replica.Counters()
	to, _ := r.group.Leaders().Current()
	leader, _ := r.cachedLeader(to)
	if r.group.Leads() {
		leader = self.Member
	}
	first, _ := r.dir.Log().FirstIndex()
	self.Lag, _ = r.health.Lag()
	s := server.Status{
		Member: self.Member, Removed: r.membership.Removed(), Cluster: r.dir.Identity().Cluster, Strangers: r.membership.Strangers(), Rejection: r.membership.Rejection(),
		LeaderID: string(to.ID), LeaderRedis: leader.Redis, LeaderPorts: leader.Ports, LeaderChange: r.group.Leaders().Changes(),
		CommitIndex: r.group.CommitIndex(), LastIndex: self.LastIndex, LastTerm: self.LastTerm, FirstIndex: first,
		SnapshotAt: r.group.Progress().SnapshotIndex, LogBytes: r.dir.LogBytes(), Unsaved: r.replica.Unsaved(),
		LastContact: self.Contact, Peers: max(0, len(r.group.Members())-1),
		Keys: map[int][2]int{}, Batches: counters.Batches, Entries: counters.Entries, Resent: counters.Resent,
	}
	sum := r.replica.Summary()
	s.Databases, s.Overridden = describeDatabases(r.replica), r.overridden()
	for _, d := range s.Databases {
		if d.Keys > 0 {
			s.Keys[d.DB] = [2]int{d.Keys, d.Expiring}
		}
	}
	s.Link, s.Feed = r.external.status()
	clock := r.replica.TimeStatus()
	s.Time = backend.TimeStatus{AheadMillis: clock.Ahead.Milliseconds(), SetBackMillis: clock.LastStep.Milliseconds(), SetBackAge: clock.Since.Milliseconds()}
	s.IgnoredPrimary = r.external.standby.ignored()
	s.ExpiredKeys, s.EvictedKeys, s.DataBytes = sum.Expired, sum.Evicted, sum.Bytes
	s.ExpiredFields, s.PopsInTransit = sum.ExpiredFields, sum.PopsInTransit
	if sum.Fullness.MaxMemory {
		s.Refused = append(s.Refused, backend.RefusedMaxMemory)
	}
	if sum.Fullness.Pinned {
		s.Refused = append(s.Refused, backend.RefusedPinned)
	}
	if sum.Fullness.Disk || self.Short {
		s.Refused = append(s.Refused, backend.RefusedDisk)
	}
	return s
}

// overridden returns the settings of this node's configuration that CONFIG SET has given another value.
func (r *reporter) overridden() []string {
	return r.cfg.settings.Overridden(r.replica.Summary().Settings)
}

// report describes this node and all members, and says what is wrong.
func (r *reporter) report(ctx context.Context) server.ClusterStatus {
	return r.reportWith(r.members(ctx))
}

// reportWith is report, given the members.
func (r *reporter) reportWith(members []server.Member) server.ClusterStatus {
	s := server.ClusterStatus{Node: r.local(), Members: members}
	s.Node.FullQueues = r.fullQueues.find()
	if len(s.Node.FullQueues) > 0 {
		s.Node.Refused = append(s.Node.Refused, backend.RefusedQueueLimit)
	}
	s.Problems = s.Diagnose()
	return s
}

// leader describes the leader, and waits a short time for one.
func (r *reporter) leader(ctx context.Context) (server.Member, error) {
	ctx, cancel := context.WithTimeout(ctx, r.cfg.Timing.Hold)
	defer cancel()
	for {
		to, _, err := r.group.Leaders().Wait(ctx)
		if err != nil {
			return server.Member{}, server.ErrNoLeader
		}
		if m, ok := r.cachedLeader(to); ok {
			return m, nil
		}
		if s, err := r.statusOf(ctx, consensus.MemberOf(to)); err == nil {
			r.lastLeader.Store(&knownLeader{s.Member, r.group.Leaders().Changes()})
			return s.Member, nil
		}
		if lead.Retry(ctx) != nil {
			return server.Member{}, server.ErrNoLeader
		}
	}
}

// cachedLeader returns the last description of a leader, and whether that is of this one.
func (r *reporter) cachedLeader(to lead.Leader) (server.Member, bool) {
	known := r.lastLeader.Load()
	if known == nil {
		return server.Member{}, false
	}
	return known.member, known.member.ID == string(to.ID) && known.changes == r.group.Leaders().Changes()
}

func (r *reporter) statusOf(ctx context.Context, m peer.Member) (peer.Status, error) {
	if m.ID == r.group.ID() {
		return r.self(), nil
	}
	return r.links.peers.Status(ctx, m)
}

// members asks all members to describe themselves.
func (r *reporter) members(ctx context.Context) []server.Member {
	listed := r.group.Members()
	own := r.self()
	answers := r.links.peers.Survey(ctx, listed)
	answers[own.ID] = own
	var newest uint64
	for _, m := range listed {
		newest = max(newest, answers[m.ID].Applied)
	}
	members := make([]server.Member, len(listed))
	for i, m := range listed {
		if s, alive := answers[m.ID]; alive {
			members[i] = s.Member
			members[i].Lag = newest - s.Applied
		} else {
			members[i] = r.recall(m)
		}
		members[i].Voter = m.Voter
	}
	return members
}

// recall describes a member that does not answer, from what it said last.
func (r *reporter) recall(m peer.Member) server.Member {
	s, _ := r.links.peers.Last(m.ID)
	return server.Member{
		Name: m.Name, ID: m.ID, Peer: m.Addr, Displaced: r.links.peers.Displaced(m.ID),
		Redis: s.Redis, Classic: s.Classic, HTTP: s.HTTP, Ports: s.Ports, Version: s.Version, Machine: s.Machine, NewestLevel: s.NewestLevel,
		SnapshotTime: s.SnapshotTime, BackupTime: s.BackupTime,
	}
}

// remembered describes all members without asking them.
func (r *reporter) remembered() (members []server.Member) {
	for _, m := range r.group.Members() {
		known := r.recall(m)
		if m.ID == r.group.ID() {
			known = r.self().Member
		}
		known.Voter = m.Voter
		members = append(members, known)
	}
	return members
}

// A member counts as connected if it has answered within heardWithin. The leader asks twice a second.
const heardWithin = 3 * time.Second

// connected describes the other members that have answered lately, without asking them.
func (r *reporter) connected() (members []server.Member) {
	for _, m := range r.group.Members() {
		if s, at := r.links.peers.Last(m.ID); time.Since(at) < heardWithin {
			members = append(members, s.Member)
		}
	}
	return members
}

// trouble says in a sentence why commands get server.ErrNoLeader.
func (r *reporter) trouble() string {
	since, vacant := r.group.Leaders().Vacant()
	switch to, _ := r.group.Leaders().Current(); {
	case r.replica.Restoring():
		return spec.ErrorID("node-loading").Text()
	case vacant && !r.membership.Joined():
		return spec.ErrorID("node-not-joined").Text(r.cfg.Name)
	case vacant:
		return spec.ErrorID("no-leader").Text(since.Round(100 * time.Millisecond))
	case !r.replica.Current():
		return spec.ErrorID("node-behind").Text()
	case r.firstVoter.waits():
		return spec.ErrorID("restored-alone").Text()
	case r.external.standby.pending():
		return spec.ErrorID("link-loading").Text()
	default:
		return spec.ErrorID("leader-silent").Text(consensus.MemberOf(to).Name)
	}
}

// conditions are what /readyz asks for.
func (r *reporter) conditions() []web.Condition {
	to, _ := r.group.Leaders().Current()
	entries, known := r.health.Lag()
	lag := fmt.Sprintf("%d entries behind, limit %d", entries, health.MaxLag)
	if !known {
		lag = "the leader has not reported its position"
	} else if entries <= health.MaxLag && !r.replica.Current() {
		lag = "the node is replaying its log"
	}
	problem := r.health.Problem()
	self, listed := r.group.Self()
	conditions := []web.Condition{
		{Name: "running", OK: !r.stopping.Load(), Detail: "the node is stopping"},
		{Name: "member", OK: r.membership.IsMember(), Detail: r.membership.WhyOutside()},
		{Name: "voter", OK: self.Voter || !listed, Detail: "the node is new, and gets its vote once it has caught up"},
		{Name: "leader", OK: to != lead.Leader{}, Detail: "no leader is known"},
		{Name: "replayed", OK: r.health.CaughtUp() && r.replica.Current(), Detail: lag},
		{Name: "progress", OK: problem == "", Detail: problem},
		{Name: "consistent", OK: !r.auditor.Diverged(), Detail: "the node has diverged from the cluster, and is getting a fresh copy of the data"},
		{Name: "intact", OK: r.dir.StateDamage() == nil, Detail: "the node's data is damaged, and it is getting a fresh copy"},
	}
	if r.firstVoter.waits() {
		conditions = append(conditions, web.Condition{Name: "copied", Detail: "the node was restored, and waits for others to copy its data"})
	}
	if r.cfg.StandbyOf != "" {
		conditions = append(conditions, web.Condition{Name: "standby", OK: !r.external.standby.pending(), Detail: "the cluster is not a standby yet, which needs level 4"})
	}
	if r.cfg.UsersFile != "" {
		conditions = append(conditions, web.Condition{Name: "users", OK: r.users.applied.Load(), Detail: "the users file has not been applied yet"})
	}
	return conditions
}
