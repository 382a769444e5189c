package store

import (
	"encoding/binary"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/host"
)

// Raft's keys for its vote. Package consensus stores the term last.
const (
	voteTermKey = "LastVoteTerm"
	voteKey     = "LastVoteCand"
)

// observe tells an observer what the directory holds, and of every change from then on.
func (d *Dir) observe(o host.Observer) error {
	term, _, err := d.stable.find(termKey)
	if err != nil {
		return err
	}
	snapshot := d.NewestSnapshot()
	stored := host.Stored{ID: string(d.RaftID()), Term: term, SnapshotIndex: snapshot.Index, SnapshotTerm: snapshot.Term}
	if stored.VoteTerm, _, err = d.stable.find(voteTermKey); err != nil {
		return err
	}
	candidate, _ := d.stable.Get([]byte(voteKey)) // missing until the first vote
	stored.Candidate = string(candidate)
	first, err := d.log.FirstIndex()
	if err != nil {
		return err
	}
	last, err := d.log.LastIndex()
	if err != nil {
		return err
	}
	for index := max(first, 1); index <= last; index++ {
		var e raft.Log
		if err := d.log.GetLog(index, &e); err != nil {
			return err
		}
		stored.Log = append(stored.Log, plainEntry(&e))
	}
	o.Opened(stored)
	d.log.observer, d.stable.observer, d.snapshots.observer, d.applying.observer = o, o, o, o
	return nil
}

func plainEntry(e *raft.Log) host.Entry {
	return host.Entry{Index: e.Index, Term: e.Term, Type: e.Type.String(), Data: e.Data}
}

func (l *checkedLog) observeAppend(entries []*raft.Log) {
	plain := make([]host.Entry, len(entries))
	for i, e := range entries {
		plain[i] = plainEntry(e)
	}
	leads := l.leads.Load()
	l.observer.Appending(plain, leads != nil && (*leads)())
}

func (s *checkedStable) observeSet(key, value []byte) {
	switch string(key) {
	case termKey:
		s.observer.SavedTerm(binary.BigEndian.Uint64(value))
	case voteTermKey:
		if candidate, err := s.Get([]byte(voteKey)); err == nil {
			s.observer.SavedVote(binary.BigEndian.Uint64(value), string(candidate))
		}
	}
}
