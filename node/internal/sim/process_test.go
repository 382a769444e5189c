package sim

import (
	"fmt"
	"sync/atomic"

	"github.com/trivetdb/trivet/node"
	"github.com/trivetdb/trivet/node/internal/host"
	"github.com/trivetdb/trivet/node/internal/sim/virtual"
)

// A process is one life of a member. It implements host.Observer: it traces what the node stores
// and passes that on to the checker, until the process ends. What its goroutines do after that
// goes to a disk that nobody reads.
type process struct {
	*virtual.Process
	member  *member
	name    string // such as a/3, the third life on machine a
	checker host.Observer
	node    atomic.Pointer[node.Node] // nil until Open has returned
	stop    chan struct{}             // asks for a graceful stop
}

func (m *member) newProcess(life int) *process {
	p := &process{member: m, name: fmt.Sprintf("%s/%d", m.Name, life), checker: m.cluster.checker.Process(), stop: make(chan struct{}, 1)}
	p.Process = m.Start(p)
	return p
}

func (p *process) alive() bool { return !closed(p.Ended()) }

func (p *process) note(kind, format string, args ...any) {
	p.member.cluster.trace.add(kind, p.name, format, args...)
}

func (p *process) Opened(s host.Stored) {
	if !p.alive() {
		return
	}
	log := "empty"
	if n := len(s.Log); n > 0 {
		log = fmt.Sprintf("%d..%d, ends in term %d", s.Log[0].Index, s.Log[n-1].Index, s.Log[n-1].Term)
	}
	p.note(kindDisk, "opened as %s: term %d, snapshot %d of term %d, log %s", s.ID, s.Term, s.SnapshotIndex, s.SnapshotTerm, log)
	p.member.identified(s.ID)
	p.checker.Opened(s)
}

func (p *process) SavedTerm(term uint64) {
	if p.alive() {
		p.note(kindDisk, "saved term %d", term)
		p.checker.SavedTerm(term)
	}
}

func (p *process) SavedVote(term uint64, candidate string) {
	if p.alive() {
		p.note(kindDisk, "saved a vote for %s in term %d", candidate, term)
		p.checker.SavedVote(term, candidate)
	}
}

func (p *process) Appending(entries []host.Entry, leads bool) {
	if p.alive() {
		first, last := entries[0], entries[len(entries)-1]
		p.note(kindEntry, "appends %d..%d, the last a %s of term %d, leader=%t", first.Index, last.Index, last.Type, last.Term, leads)
		p.checker.Appending(entries, leads)
	}
}

func (p *process) Synced(index uint64) {
	if p.alive() {
		p.checker.Synced(index)
	}
}

func (p *process) Deleting(low, high uint64) {
	if p.alive() {
		p.note(kindDisk, "deletes entries %d..%d", low, high)
		p.checker.Deleting(low, high)
	}
}

func (p *process) SavedSnapshot(index, term uint64) {
	if p.alive() {
		p.note(kindDisk, "saved snapshot %d of term %d", index, term)
		p.checker.SavedSnapshot(index, term)
	}
}

func (p *process) Applying(index uint64) {
	if p.alive() {
		p.checker.Applying(index)
	}
}
