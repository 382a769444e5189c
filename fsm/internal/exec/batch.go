package exec

import (
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/resp"
)

// Where a command stops handing out jobs depends on the cluster's memory and disks. A standby has others, and must stop
// at the same job. So it goes by Tx.Cut, which the primary sends in a replication.NoteCut.

// A Cutoff finds the point of a command from which on there is no room. Each command begins with the zero value.
type Cutoff struct {
	checks int
	full   bool
}

// reached reports whether this check or an earlier one has found no room.
func (c *Cutoff) reached(tx *Tx, isFull func() bool) bool {
	switch c.checks++; {
	case tx.FromPrimary:
		c.full = tx.Cut > 0 && c.checks >= tx.Cut
	case !c.full && isFull():
		c.full, tx.Cut = true, c.checks
	}
	return c.full
}

// OmitsKey comes before each key that the command can do without, and reports whether the cluster has no room for it.
func (c *Cutoff) OmitsKey(tx *Tx) bool {
	isFull := func() bool { return tx.Full() || tx.Short() }
	if !tx.Has(level.OmittedKeys) {
		return isFull()
	}
	return c.reached(tx, isFull)
}

// Full is called after each job, and reports whether the command should stop.
func (r *Reply) Full(kind limits.Batch) bool {
	return r.cutoff.reached(r.Tx, func() bool { return r.Tx.BatchIsFull(kind, r.values*resp.ElemCost+r.Bytes) })
}

// FullOnceWritten is Full for a poll that writes its jobs anew.
func (r *Reply) FullOnceWritten() bool {
	if !r.Full(limits.Poll) && !r.Tx.FromPrimary && r.Bytes >= r.Tx.writable()/2 { // a part of their old place is written too
		r.cutoff.full, r.Tx.Cut = true, r.cutoff.checks
	}
	return r.cutoff.full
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
