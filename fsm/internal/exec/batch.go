package exec

import (
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/resp"
)

// Where a command stops handing out jobs depends on the cluster's memory and disks. A standby has others, and must stop
// at the same job. So it goes by Tx.Cut, which the primary sends in a replication.NoteCut.

// Full is called after each job, and reports whether the command should stop.
func (r *Reply) Full(kind limits.Batch) bool {
	tx := r.Tx
	switch r.checks++; {
	case tx.FromPrimary:
		r.full = tx.Cut > 0 && r.checks >= tx.Cut
	case !r.full && tx.BatchIsFull(kind, r.values*resp.ElemCost+r.Bytes):
		r.full, tx.Cut = true, r.checks
	}
	return r.full
}

// FullOnceWritten is Full for a poll that writes its jobs anew.
func (r *Reply) FullOnceWritten() bool {
	if !r.Full(limits.Poll) && !r.Tx.FromPrimary && r.Bytes >= r.Tx.writable()/2 { // a part of their old place is written too
		r.full, r.Tx.Cut = true, r.checks
	}
	return r.full
}

// BatchOf returns how many of n jobs such a poll should prepare for, if each takes so many bytes besides its own.
func (tx *Tx) BatchOf(n, bytes int) int {
	most := tx.Cut
	if !tx.FromPrimary {
		if most = tx.writable()/2/bytes + 1; tx.BatchIsFull(limits.Poll, n*bytes) {
			most = min(most, tx.BatchBytes(limits.Poll)/bytes+1)
		}
	}
	if 0 < most && most < n {
		n, tx.Cut = most, most
	}
	return n
}
