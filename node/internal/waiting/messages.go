package waiting

import (
	"time"

	"github.com/trivetdb/trivet/fsm"
)

// A Report is a call from a node to the leader: what has become of its waiters since the
// last one. Reports of an epoch are numbered from 0. A node that is not sure that the
// leader got them all begins a new epoch, which reports all waiters again.
type Report struct {
	origin  fsm.Origin
	addr    string // where wakeups are to be sent
	epoch   uint64
	number  uint64
	changes []change
	count   uint64 // waiters there are after the changes
	sum     uint64 // the exclusive or of their IDs
}

// A change says what has become of a waiter.
type change struct {
	kind   byte
	id     uint64
	wakeup uint64 // the number of the last wakeup that it got
	// The rest is for waiterCame.
	since int64         // when a leader first heard of it, by that one's clock; 0 where none has
	age   time.Duration // how long the client has waited
	key   int           // the index of the key that it was woken for; -1 for none
	db    int
	wait  fsm.Wait
}

// The kinds of change.
const (
	waiterCame  = 'm'
	waiterStays = 's' // it was woken, and found nothing
	waiterLeft  = 'l'
)

// An Answer is the leader's to a Report.
type Answer struct {
	verdict
	at      int64    // when the report came, microseconds by the leader's clock
	wakeups []wakeup // that there are, those for new waiters among them
	// behind has the IDs of new waiters that stand behind others who are trying just
	// now: what is there may be left for them.
	behind []uint64
}

// A verdict says what the leader did with a Report.
type verdict byte

const (
	accepted   verdict = 't'
	notLeading verdict = 'n' // or not yet
	outOfStep  verdict = 'a' // begin a new epoch
)

// Wakeups are a call from the leader to a node.
type Wakeups struct {
	origin  fsm.Origin
	epoch   uint64 // the node's
	wakeups []wakeup
}

// A wakeup tells a waiter to try its command.
type wakeup struct {
	id        uint64 // the waiter's
	number    uint64
	key       int  // the index of the key that has something
	wrongType bool // that key is of another type: the command fails
}
