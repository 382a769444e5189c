package exec

import (
	"math"

	"github.com/trivetdb/trivet/fsm/spec"
)

// diskWrites are what a limits.Allowance has to know of the running request.
type diskWrites struct {
	from    int // the keyspace's Written when it began
	earlier int // bytes of the entry's earlier requests
}

// BeginWrite is BeginRequest for a request of an entry, whose earlier ones have written so many bytes. Replied is
// the bytes of replies to its batch.
func (tx *Tx) BeginWrite(earlier, replied int) {
	tx.BeginRequest()
	tx.Terms.begin(&tx.st.Deliveries, replied)
	tx.writes = diskWrites{tx.st.Keys.Written(), earlier}
}

// Written returns how many bytes the request may make a node write to its disk.
func (tx *Tx) Written() int { return max(tx.st.Keys.Written()-tx.writes.from, 0) }

// writable returns how many more bytes it may.
func (tx *Tx) writable() int {
	a := &tx.st.Allowance
	if !a.Holds(tx.Cold) {
		return math.MaxInt
	}
	return int(min(max(a.Most(tx.writes.earlier, tx.mayUseKept())-int64(tx.Written()), 0), math.MaxInt))
}

func (tx *Tx) mayUseKept() bool { return tx.Worker || tx.Reserve || tx.Starts }

// SpendAllowance deducts what the running entry has written.
func (s *Store) SpendAllowance(bytes int) { s.Allowance.Spend(bytes, s.Entry.cold) }

// checkAllowance ends a request that writes too much. The nodes' own commands are exempt: they return undelivered
// jobs, and a restore checks the disks beforehand.
func (tx *Tx) checkAllowance(c *Command, args [][]byte) {
	if written := tx.Written(); written > 0 && (c.Flags&spec.Internal == 0 || Wraps(args[0])) && !tx.cleansUp(written) {
		tx.st.Allowance.Check(written, tx.writes.earlier, tx.mayUseKept())
	}
}

// cleansUp reports whether the entry has deleted far more than it writes, as a library's cleanup does that logs an event.
func (tx *Tx) cleansUp(written int) bool {
	const most, factor = 1 << 20, 4
	written += tx.writes.earlier
	return written <= most && factor*written <= tx.st.Entry.bytesBefore-int(tx.st.Bytes())
}
