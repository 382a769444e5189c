package appends

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// Period is how often a member gets entries while nobody waits for it. It is also the most
	// that a write loses, once, when one of the quicker members stops.
	Period = 10 * time.Millisecond
	// hurryTime is how long [Pacer.Hurry] lasts.
	hurryTime = time.Second
)

// A Pacer decides, on the leader, which members can wait for their entries. A message and a
// sync cost a member nearly the same for one entry as for ten, and a write waits only for the
// quickest majority. So the others get what has come together once a [Period], unless they have
// clients, who would notice. Raft alone decides what is committed: to it they are a little slow.
//
// Its methods may be called concurrently, but for one member by one goroutine.
type Pacer struct {
	Voters func() []raft.ServerID // without the leader

	mu      sync.Mutex // guards what follows
	term    uint64
	members map[raft.ServerID]progress // those that have accepted their last message
	hurried time.Time
}

// progress is what is known of a member.
type progress struct {
	sent    time.Time     // the last message
	has     uint64        // the last entry
	takes   time.Duration // to store entries, a moving average
	clients bool
	waits   bool
}

// Wait waits until a member is to get its next message, and reports whether it has waited.
// Newest is the index of the leader's last entry.
func (p *Pacer) Wait(id raft.ServerID, term, newest uint64) bool {
	delay := p.delay(id, term, newest)
	time.Sleep(delay)
	return delay > 0
}

func (p *Pacer) delay(id raft.ServerID, term, newest uint64) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	m := p.members[id]
	delay := Period - time.Since(m.sent)
	if term != p.term || m.clients || delay <= 0 || time.Since(p.hurried) < hurryTime {
		return 0
	}
	quicker := make([]raft.ServerID, 0, 8)
	for other, o := range p.members {
		if other != id && !o.waits && o.has+1 >= newest && o.takes <= m.takes {
			quicker = append(quicker, other)
		}
	}
	if len(quicker) == 0 || !p.suffice(quicker) {
		return 0
	}
	m.waits = true
	p.members[id] = m
	return delay
}

// suffice reports whether some members and the leader are a majority.
func (p *Pacer) suffice(members []raft.ServerID) bool {
	voters := p.Voters()
	needed := (len(voters) + 1) / 2
	for _, voter := range voters {
		if slices.Contains(members, voter) {
			needed--
		}
	}
	return needed <= 0
}

// Note records what became of the message that followed a Wait. The zero Answer means none.
func (p *Pacer) Note(id raft.ServerID, sent time.Time, q *raft.AppendEntriesRequest, a *Answer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if q.Term != p.term {
		p.term, p.members = q.Term, map[raft.ServerID]progress{}
	}
	if !a.Success {
		delete(p.members, id)
		return
	}
	takes := p.members[id].takes
	if len(q.Entries) > 0 {
		takes += (time.Since(sent) - takes) / 8
	}
	p.members[id] = progress{sent: sent, has: q.PrevLogEntry + uint64(len(q.Entries)), takes: takes, clients: a.Clients}
}

// Hurry has all members get their entries at once, for a second.
func (p *Pacer) Hurry() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hurried = time.Now()
}

// Watched reports whether anybody would notice that some member is a little behind.
func (p *Pacer) Watched() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range p.members {
		if m.clients {
			return true
		}
	}
	return time.Since(p.hurried) < hurryTime
}

// Watches is Watched for one member.
func (p *Pacer) Watches(id raft.ServerID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.members[id].clients || time.Since(p.hurried) < hurryTime
}
