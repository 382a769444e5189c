package replica

import (
	"context"
	"encoding/binary"
	"time"

	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/consensus/lead"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/task"
)

// A readPoint is what a linearizable read has to see: all entries up to a read index, at a time
// that is no earlier than any that a reader was told before.
type readPoint struct {
	index uint64
	now   int64 // the leader's, in Unix milliseconds

	term, committed uint64 // as the leader knows them; only set there
}

// readPoints gets read points from the leader, and gives them out when this node leads.
type readPoints struct {
	group   *consensus.Group
	machine *machine
	sync    readClock
	call    peer.Client
}

// A readClock is a clock.Sync.
type readClock interface {
	ReadTime() int64
	Tell(ctx context.Context, m peer.Member, readTime int64) (term uint64, err error)
}

// get asks whoever leads until it has a point or ctx ends.
func (p *readPoints) get(ctx context.Context, calls *task.Calls) (readPoint, error) {
	for {
		to, reign, err := p.group.Leaders().Wait(ctx)
		if err != nil {
			return readPoint{}, err
		}
		var at readPoint
		if string(to.ID) != p.group.ID() {
			at, err = p.ask(calls.Begin(ctx, reign, time.Minute), string(to.Addr))
			calls.End()
		} else if at, err = p.issue(ctx, consensus.Requester{}); err == nil {
			p.machine.clock.Follow(p.machine.stampTime())
		}
		if err == nil {
			return at, nil
		}
		if err := lead.Retry(ctx); err != nil {
			return readPoint{}, err
		}
	}
}

// issue makes a point, on the leader. The voters that confirm the read index record the time, and
// pass it on to whoever they elect, so no later entry has an earlier one.
func (p *readPoints) issue(ctx context.Context, from consensus.Requester) (readPoint, error) {
	term, ok := p.group.Established()
	if !ok {
		return readPoint{}, consensus.ErrNotLeader
	}
	now := p.sync.ReadTime() // before the index, so that an entry committed in between is not later
	index, committed, err := p.group.ReadIndex(ctx, term, from, func(ctx context.Context, m peer.Member) (uint64, error) {
		return p.sync.Tell(ctx, m, now)
	})
	return readPoint{index, now, term, committed}, err
}

// ask asks the leader once.
func (p *readPoints) ask(ctx context.Context, addr string) (readPoint, error) {
	term, c := p.group.Term(), p.machine.clock
	reply, err := p.call(ctx, addr, append(binary.AppendUvarint(append(make([]byte, 0, 64), peer.CallReadIndex), term), p.group.ID()...))
	if err != nil {
		return readPoint{}, err
	}
	if len(reply) < 2 || reply[0] != replyDone {
		return readPoint{}, consensus.ErrNotLeader
	}
	index, size := binary.Uvarint(reply[1:])
	if size <= 0 {
		return readPoint{}, errTruncated
	}
	rest := reply[1+size:]
	now, size := binary.Varint(rest)
	if size <= 0 {
		return readPoint{}, errTruncated
	}
	if vouched, size := binary.Uvarint(p.group.LearnCommit(rest[size:])); size > 0 {
		p.group.LearnSynced(vouched, index)
	}
	c.Follow(now)
	// This node may have completed the majority. So, like a voter that is asked, it records the time
	// before it looks at its term.
	c.Observe(now)
	if p.group.Term() != term {
		return readPoint{}, consensus.ErrNotLeader
	}
	return readPoint{index: index, now: now}, nil
}

// serve answers ask.
func (p *readPoints) serve(ctx context.Context, body []byte) ([]byte, error) {
	var from consensus.Requester
	if term, size := binary.Uvarint(body); size > 0 {
		from = consensus.Requester{ID: string(body[size:]), Term: term}
	}
	at, err := p.issue(ctx, from)
	if err != nil {
		return []byte{replyNotProposed}, nil
	}
	reply := binary.AppendVarint(binary.AppendUvarint(append(make([]byte, 0, 32), replyDone), at.index), at.now)
	reply = p.group.AppendCommit(reply, at.committed)
	asker := func(m peer.Member) bool { return m.ID == from.ID }
	if at.index > at.committed && p.group.Vouch(asker, at.term, at.index) { // or the reader would wait for the leader's commit
		reply = binary.AppendUvarint(reply, at.term)
	}
	return reply, nil
}
