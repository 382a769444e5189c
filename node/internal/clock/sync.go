package clock

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/trivetdb/trivet/node/internal/codec"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/task"
)

const (
	// syncPeriod is how often a node asks the voters for their clocks.
	syncPeriod = 500 * time.Millisecond
	// MaxRoundTrip is how long an answer may take and still be believed.
	MaxRoundTrip = 200 * time.Millisecond
	// openTimeout is how long a new leader waits for a majority to say what time it is.
	openTimeout = time.Second
)

// A Group is the Raft cluster, as far as time is concerned; see consensus.Group.
type Group interface {
	ID() string
	Term() uint64
	Leads() bool
	Members() []peer.Member
}

// SyncConfig is what a Sync needs.
type SyncConfig struct {
	Clock  *Clock
	Group  Group
	Call   peer.Client
	Router *peer.Router
	State  func() int64 // the log's time in the replicated state
}

// A Sync keeps a Clock in step with those of the other voters. It asks them regularly, and once
// more before the first entry of a term.
type Sync struct{ cfg SyncConfig }

// NewSync returns a Sync that answers other nodes.
func NewSync(cfg SyncConfig) *Sync {
	s := &Sync{cfg}
	cfg.Router.HandleInline(peer.CallTime, peer.Always, s.serve)
	return s
}

// Start begins to compare clocks.
func (s *Sync) Start(tasks *task.Group) { tasks.Every(syncPeriod, s.compare) }

func (s *Sync) compare(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, MaxRoundTrip)
	defer cancel()
	p := s.poll(ctx, 0)
	s.cfg.Clock.update(p.voters, p.offsets)
}

// Stamp returns the time of an entry that is about to be proposed. It fails if this node does not
// lead. The first entry of a term waits until a majority has said what time it is. One of them also
// belongs to the majority that heard the last leader's time, so this leader goes on from there.
func (s *Sync) Stamp() (now int64, ok bool) {
	c, term := s.cfg.Clock, s.cfg.Group.Term()
	if !c.opened(term) {
		if !s.cfg.Group.Leads() {
			return 0, false
		}
		ctx, cancel := context.WithTimeout(context.Background(), openTimeout)
		defer cancel()
		p := s.poll(ctx, term)
		if p.inTerm <= len(p.voters)/2 {
			return 0, false
		}
		c.update(p.voters, p.offsets)
		c.Observe(p.latest)
		c.open(term)
	}
	return c.stamp(s.cfg.State()), true
}

// Committed records that the entry that was stamped last is committed.
func (s *Sync) Committed() { s.cfg.Clock.committed() }

// ReadTime returns, on the leader, the time for those who read what is committed after the call.
// A majority has to be told of it with Tell before a reader is.
func (s *Sync) ReadTime() int64 { return s.cfg.Clock.readTime(s.cfg.State()) }

// Tell has a voter record a ReadTime, and returns the voter's term.
func (s *Sync) Tell(ctx context.Context, m peer.Member, readTime int64) (term uint64, err error) {
	a, err := s.ask(ctx, m, readTime)
	return a.term, err
}

// An answer is a voter's term and time.
type answer struct {
	term   uint64
	wall   int64 // its machine's clock, in Unix nanoseconds
	latest int64 // see Clock.latest
}

func (a answer) encode() []byte {
	return binary.AppendVarint(binary.AppendVarint(binary.AppendUvarint(nil, a.term), a.wall), a.latest)
}

var errTruncated = errors.New("truncated message")

func decodeAnswer(b []byte) (answer, error) {
	d := codec.Decoder{Rest: b}
	a := answer{d.Uvarint(), d.Varint(), d.Varint()}
	if d.Bad {
		return answer{}, errTruncated
	}
	return a, nil
}

// answer answers for this node. It records the leader's time before it looks at its term. So
// either the old leader learns that there is a new one, or the new leader learns the old one's time.
func (s *Sync) answer(readTime int64) answer {
	c := s.cfg.Clock
	c.Observe(readTime)
	term := s.cfg.Group.Term()
	return answer{term, c.wall().UnixNano(), c.latest()}
}

// ask asks a voter for its term and its clock. ReadTime is 0 if there is none to tell.
func (s *Sync) ask(ctx context.Context, m peer.Member, readTime int64) (answer, error) {
	if m.ID == s.cfg.Group.ID() {
		return s.answer(readTime), nil
	}
	reply, err := s.cfg.Call(ctx, m.Addr, append(binary.AppendVarint([]byte{peer.CallTime}, readTime), m.ID...))
	if err != nil {
		return answer{}, err
	}
	return decodeAnswer(reply)
}

// serve answers ask. The request names the member that it is for, since another node at the same
// address must not count as that voter.
func (s *Sync) serve(_ context.Context, body []byte) ([]byte, error) {
	readTime, size := binary.Varint(body)
	if size <= 0 {
		return nil, errTruncated
	}
	if self := s.cfg.Group.ID(); string(body[size:]) != self {
		return nil, fmt.Errorf("this node is %s", self)
	}
	return s.answer(readTime).encode(), nil
}

// A tally is what the voters have said about time.
type tally struct {
	voters  []string
	offsets map[string]time.Duration // of those whose clock is known
	inTerm  int                      // how many are in the term that was asked for
	latest  int64
}

// poll asks all voters for their clocks, until all have answered or ctx ends. With a term it
// returns as soon as a majority in that term has answered. Another clock counts as read half way
// between question and answer, so a slow answer says little.
func (s *Sync) poll(ctx context.Context, term uint64) tally {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type reading struct {
		answer
		from         string
		offset, took time.Duration
		err          error
	}
	c, members := s.cfg.Clock, s.cfg.Group.Members()
	t := tally{offsets: map[string]time.Duration{}}
	_, known := c.Skew()
	readings := make(chan reading, len(members))
	for _, m := range members {
		if !m.Voter {
			continue
		}
		t.voters = append(t.voters, m.ID)
		go func() {
			began := c.elapsed()
			a, err := s.ask(ctx, m, 0)
			ended := c.elapsed()
			readings <- reading{a, m.ID, time.Duration(a.wall) - (began+ended)/2, ended - began, err}
		}()
	}
	for range t.voters {
		var r reading
		select {
		case r = <-readings:
		case <-ctx.Done():
			return t
		}
		if r.err != nil {
			continue
		}
		// Before the first majority a slow answer is better than none: this machine's clock may be
		// off by far more.
		if r.took <= MaxRoundTrip || !known {
			t.offsets[r.from] = r.offset
		}
		t.latest = max(t.latest, r.latest)
		if r.term == term {
			t.inTerm++
		}
		if term != 0 && t.inTerm > len(t.voters)/2 {
			break
		}
	}
	return t
}
