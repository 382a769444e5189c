package store

import "github.com/hashicorp/raft"

// LastEntry returns the term and index of the newest entry in the log or a snapshot. It is for the
// time before Raft starts.
func (d *Dir) LastEntry() (term, index uint64, err error) {
	snapshot := d.NewestSnapshot()
	last, err := d.Log().LastIndex()
	if err != nil || last <= snapshot.Index {
		return snapshot.Term, snapshot.Index, err
	}
	var entry raft.Log
	err = d.Log().GetLog(last, &entry)
	return entry.Term, entry.Index, err
}
