package consensus

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
	autopilot "github.com/hashicorp/raft-autopilot"

	"github.com/trivetdb/trivet/node/internal/logging"
)

// runAutopilot runs raft-autopilot whenever this node leads. It promotes new members that have
// caught up, and removes members that have long been unreachable if the quorum stays safe.
func (g *Group) runAutopilot(ctx context.Context) {
	pilot := autopilot.New(promoter{g.raft, g}, pilotHooks{g},
		autopilot.WithLogger(logging.HCLog(g.cfg.Log)),
		autopilot.WithUpdateInterval(500*time.Millisecond),
		autopilot.WithReconcileInterval(time.Second))
	g.WhileLeading(ctx, func(ctx context.Context) {
		g.cfg.Peers.ResetFailures()
		pilot.Start(ctx)
		<-ctx.Done()
		pilot.Stop() // or it would consider itself running, and not start in the next term
	})
}

// pilotHooks implements autopilot.ApplicationIntegration.
type pilotHooks struct{ g *Group }

// AutopilotConfig is read at each update. The threshold follows the heartbeat timeout, so members
// that are merely busy stay healthy.
func (p pilotHooks) AutopilotConfig() *autopilot.Config {
	return &autopilot.Config{
		CleanupDeadServers:      true,
		LastContactThreshold:    max(time.Second, 3*p.g.timeouts.now()),
		MaxTrailingLogs:         250,
		MinQuorum:               uint(p.g.cfg.MinVoters),
		ServerStabilizationTime: time.Second,
	}
}

func (pilotHooks) NotifyState(*autopilot.State) {}

// FetchServerStats is called at each update. The same answers tell the leader who is unreachable,
// and how long the voters wait for it.
func (p pilotHooks) FetchServerStats(ctx context.Context, _ map[raft.ServerID]*autopilot.Server) map[raft.ServerID]*autopilot.ServerStats {
	g := p.g
	stats := map[raft.ServerID]*autopilot.ServerStats{}
	var waits []time.Duration
	for id, s := range g.cfg.Peers.Survey(ctx, g.Members()) {
		stats[raft.ServerID(id)] = serverStats(s.Contact, s.LastTerm, s.LastIndex)
		if s.Voter {
			waits = append(waits, s.Waits)
		}
	}
	own := g.Progress()
	stats[raft.ServerID(g.id)] = serverStats(own.Contact, own.LastTerm, own.LastIndex)
	g.timeouts.adopt(g.Voters(), waits)
	return stats
}

func serverStats(contactMillis int64, term, index uint64) *autopilot.ServerStats {
	return &autopilot.ServerStats{LastContact: time.Duration(contactMillis) * time.Millisecond, LastTerm: term, LastIndex: index}
}

// KnownServers calls a member failed only after DeadAfter, since autopilot removes failed members
// as soon as the quorum allows it.
func (p pilotHooks) KnownServers() map[raft.ServerID]*autopilot.Server {
	known := map[raft.ServerID]*autopilot.Server{}
	for _, m := range p.g.Members() {
		status := autopilot.NodeAlive
		if p.g.cfg.Peers.Unreachable(m.ID, p.g.cfg.DeadAfter) {
			status = autopilot.NodeFailed
		}
		known[raft.ServerID(m.ID)] = &autopilot.Server{
			ID: raft.ServerID(m.ID), Name: m.Name, Address: raft.ServerAddress(m.Addr), NodeStatus: status,
			NodeType:    autopilot.NodeVoter, // other types are never removed
			RaftVersion: int(raft.ProtocolVersionMax), IsLeader: m.ID == p.g.id,
		}
	}
	return known
}

// RemoveFailedServer must not make autopilot's loop wait for the log entry.
func (p pilotHooks) RemoveFailedServer(s *autopilot.Server) {
	go func() {
		log := p.g.cfg.Log
		log.Warn("removing a member that has been unreachable", "peer", s.ID, "for", p.g.cfg.DeadAfter)
		if _, err := p.g.Remove(string(s.ID)); err != nil {
			log.Error("cannot remove a member that is unreachable; if it is gone for good, run: trivet members remove NAME", "peer", s.ID, "err", err)
		}
	}()
}

// A promoter is Raft as autopilot sees it. Autopilot acts on what it saw up to a few seconds ago,
// and could add a node again that was removed since.
type promoter struct {
	*raft.Raft
	g *Group
}

// AddVoter implements autopilot.Raft.
func (p promoter) AddVoter(id raft.ServerID, _ raft.ServerAddress, _ uint64, _ time.Duration) raft.IndexFuture {
	return finished{p.g.Promote(string(id))}
}

// A finished is the future of a change that is over. Autopilot asks only for its error.
type finished struct{ err error }

func (f finished) Error() error { return f.err }
func (finished) Index() uint64  { return 0 }
