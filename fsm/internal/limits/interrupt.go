package limits

import "github.com/trivetdb/trivet/fsm/spec"

// An Interrupter can end a read, which is safe at any point because a read changes nothing.
type Interrupter interface {
	// Interrupts is asked while the read runs. Steps is how many it has taken or is about to take.
	Interrupts(steps int) bool
}

// Interrupted is the result of a read that its Interrupter has ended. Clients never see it.
var Interrupted = spec.ErrorID("interrupted-read").Reply()

// Steps between two questions to an Interrupter. One step may load an element of any size from the disk.
const (
	pollSteps     = 1 << 16
	coldPollSteps = 1 << 7
)

// A poll cuts the steps that a read is granted into slices, without changing when its limits are checked.
type poll struct {
	slice       int // steps
	granted     int // steps in all
	interrupted bool
}

// beginPolls returns the first slice of a read.
func (b *Budget) beginPolls() int {
	if b.poll = (poll{slice: pollSteps, granted: CheckEvery}); b.mayBeCold(b.data.Bytes()) {
		b.poll.slice = coldPollSteps
	}
	return b.poll.slice
}

// interrupts asks the Interrupter, if there is one, unless it has already ended the read.
func (b *Budget) interrupts(steps int) bool {
	b.poll.interrupted = b.poll.interrupted || b.Interrupter != nil && b.Interrupter.Interrupts(steps)
	return b.poll.interrupted
}

// WasInterrupted reports whether the request's result means nothing. A script may have caught the error.
func (b *Budget) WasInterrupted() bool { return b.poll.interrupted }

// grantSlice is Grant for a read with an Interrupter. A need of 0 asks for a check of the limits.
func (b *Budget) grantSlice(spent, need int) int {
	total := spent + need
	if b.interrupts(total) {
		return -1
	}
	if need == 0 || total > b.poll.granted {
		left := b.grant(spent, need)
		if left < 0 {
			return left
		}
		b.poll.granted = total + left
	}
	return min(b.poll.granted-total, b.poll.slice)
}
