package exec

import "github.com/trivetdb/trivet/fsm/spec"

// diskWrites are what a limits.Allowance has to know of the running request.
type diskWrites struct {
	from    int // the keyspace's Written when it began
	earlier int // bytes of the entry's earlier requests
}

// BeginWrite is BeginRequest for a request of an entry, whose earlier ones have written so many bytes.
func (tx *Tx) BeginWrite(earlier int) {
	tx.BeginRequest()
	tx.writes = diskWrites{tx.st.Keys.Written(), earlier}
}

// Written returns how many bytes the request may make a node write to its disk.
func (tx *Tx) Written() int { return max(tx.st.Keys.Written()-tx.writes.from, 0) }

// checkAllowance ends a request that writes too much. The nodes' own commands are exempt: they return undelivered
// jobs, and a restore checks the disks beforehand.
func (tx *Tx) checkAllowance(c *Command, args [][]byte) {
	if written := tx.Written(); written > 0 && (c.Flags&spec.Internal == 0 || Wraps(args[0])) {
		tx.st.Allowance.Check(written, tx.writes.earlier, tx.Worker || tx.Borrows)
	}
}
