package admission

import (
	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
)

// A Request is what can be told of a command or transaction before it runs.
type Request struct {
	// Alike is how many requests in a row begin with this one and have the same command.
	Alike int
	// Exempt says that it is an operator's, and counts as a worker's.
	Exempt bool

	bytes    int
	sum      uint64 // of the arguments
	jobs     int    // that it is sure to add
	stores   bool   // it may grow the data
	produces bool   // a worker would not send it before its first job
	mayTake  bool
}

// Describe returns the Request of a command that is not part of a transaction.
func Describe(c *fsm.Command, args [][]byte) Request {
	var r Request
	r.Add(c, args)
	r.jobs, r.produces = fsm.Enqueued(c, args), fsm.Produces(c, args)
	return r
}

// Add adds a command of a transaction.
func (r *Request) Add(c *fsm.Command, args [][]byte) {
	for _, arg := range args {
		r.bytes += len(arg)
	}
	r.sum = r.sum*31 + fsm.Fingerprint(args)
	script := c.RunsScript()
	r.stores = r.stores || script || c.Flags&spec.DenyOOM != 0
	r.mayTake = r.mayTake || script || c.MayTake(args)
	r.produces = (r.produces || c.Pushes) && !r.mayTake
}
