package consensus

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/consensus/lead"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/task"
)

// When the leader's process dies, connections to it are refused, and the voters need not wait for
// a heartbeat timeout. They must not all campaign at once, though: two candidates split the vote,
// and nobody is elected for a second. So each voter waits for those that should go first. Whatever
// two voters know of each other, their delays differ by unknownDelay or more.
const (
	// RivalTimeout is how long the other voters may take to say how much of the log they have.
	RivalTimeout = 100 * time.Millisecond
	// unknownDelay is the delay for a voter that does not answer and has a higher ID. Its log may
	// be longer.
	unknownDelay = 2 * RivalTimeout
	// rivalDelay is the delay for a voter that answers and is to campaign first.
	rivalDelay = 2 * unknownDelay
	// silentDelay is the delay for a voter that does not answer and has a lower ID. It is long,
	// since that voter's messages are slow. A cluster of three has no majority without it anyway.
	silentDelay = 5 * unknownDelay
)

// watchLeader has this node campaign as soon as the leader's process has died.
func (g *Group) watchLeader(ctx context.Context) {
	for {
		old, _, err := g.leaders.Wait(ctx)
		if err != nil || ctx.Err() != nil {
			return
		}
		// A failed candidacy raises the term, which clears the known leader. The others may not
		// have noticed the crash yet, so go on until there is another leader.
		reign, cancel := context.WithCancel(ctx)
		go func() {
			g.leaders.WaitForNext(ctx, old)
			cancel()
		}()
		for string(old.ID) != g.id && reign.Err() == nil {
			if term, crashed := g.awaitCrash(reign, MemberOf(old)); crashed {
				g.succeed(reign, MemberOf(old), term)
			}
		}
		<-reign.Done()
	}
}

// awaitCrash returns the leader's term once its address refuses connections, or gives up when ctx
// ends. A broken connection or a silent network proves nothing.
func (g *Group) awaitCrash(ctx context.Context, leader peer.Member) (term uint64, crashed bool) {
	for ; ctx.Err() == nil; lead.Retry(ctx) {
		current, err := g.AskTerm(ctx, leader)
		switch {
		case err == nil:
			term = current
			g.watching.Store(&leader.ID)
			_, _ = g.cfg.Call(ctx, leader.Addr, []byte{peer.CallWatch}) // until the connection breaks
			g.watching.Store(nil)
		case term > 0 && errors.Is(err, syscall.ECONNREFUSED):
			return term, true
		}
	}
	return 0, false
}

func serveWatch(ctx context.Context, _ []byte) ([]byte, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

// succeed campaigns, in its turn, for the place of a leader that seems to have crashed in a term.
func (g *Group) succeed(ctx context.Context, leader peer.Member, term uint64) {
	if self, _ := g.Self(); !self.Voter {
		return
	}
	noticed := time.Now()
	rivals := g.rivals(ctx, leader.ID)
	// A firewall can refuse connections, too. The leader is alive as long as a rival is connected to
	// it. After a real crash the rivals lose their connections at about the same time.
	watches := func(r rival) bool { return r.watching == leader.ID }
	for pause := time.Millisecond; slices.ContainsFunc(rivals, watches); pause = min(2*pause, RivalTimeout) {
		if task.Sleep(ctx, pause) != nil {
			return
		}
		if _, err := g.AskTerm(ctx, leader); !errors.Is(err, syscall.ECONNREFUSED) {
			return
		}
		noticed, rivals = time.Now(), g.rivals(ctx, leader.ID)
	}
	own := g.Progress()
	delay := campaignDelay(rival{id: g.id, lastTerm: own.LastTerm, lastIndex: own.LastIndex}, rivals)
	for at := noticed.Add(delay); ; at = time.Now().Add(rivalDelay) {
		if task.Sleep(ctx, time.Until(at)) != nil {
			return
		}
		// A later term is another candidate's, who first gets the time to win. Raft may still be
		// saving its vote for that one.
		current := max(g.Term(), g.in.voteTerm.Load())
		if current == term {
			break
		}
		term = current
	}
	g.cfg.Log.Warn("the leader's process has died; standing for election", "leader", leader.ID)
	g.Campaign()
}

// Campaign makes this node a candidate at once, as a leadership transfer would. The others vote
// although they have a leader. Raft's other rules hold: a candidate that lacks committed entries
// loses.
func (g *Group) Campaign() { g.in.inject(&raft.TimeoutNowRequest{RPCHeader: g.header()}) }

// A rival is a voter that may have seen the leader's process die.
type rival struct {
	id                  string
	silent              bool // it has not answered, though its process may be alive
	lastTerm, lastIndex uint64
	watching            string
}

// rivals asks the other voters how much of the log they have. It leaves out those whose processes
// have died as well.
func (g *Group) rivals(ctx context.Context, leader string) []rival {
	ctx, cancel := context.WithTimeout(ctx, RivalTimeout)
	defer cancel()
	return peer.Gather(g.id, g.Members(), func(m peer.Member) (rival, bool) {
		if !m.Voter || m.ID == leader {
			return rival{}, false
		}
		s, err := g.cfg.Peers.Status(ctx, m)
		died := errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, peer.ErrWrongNode)
		return rival{m.ID, err != nil, s.LastTerm, s.LastIndex, s.Watching}, !died
	})
}

// campaignDelay returns how long after the leader's crash a node campaigns. The longest log goes
// first, since voters refuse a candidate that lacks entries, and among equals the lowest ID.
func campaignDelay(self rival, rivals []rival) (delay time.Duration) {
	for _, r := range rivals {
		lower := r.id < self.id
		switch longer := cmp.Or(cmp.Compare(r.lastTerm, self.lastTerm), cmp.Compare(r.lastIndex, self.lastIndex)); {
		case r.silent && lower:
			delay += silentDelay
		case r.silent:
			delay += unknownDelay
		case longer > 0 || longer == 0 && lower:
			delay += rivalDelay
		}
	}
	return delay
}

// unstickCandidate has a candidate forget its leader. A node that was told to campaign may hear
// from a leader and still stay a candidate. If that leader then dies, the candidate refuses its
// vote to everybody for ever, and those with longer logs refuse theirs.
func (g *Group) unstickCandidate(context.Context) {
	if _, leader := g.raft.LeaderWithID(); leader == "" || g.raft.State() != raft.Candidate {
		return
	}
	// A heartbeat without a sender clears the leader.
	go g.in.inject(&raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}, Term: g.Term()})
}
