package audit

import (
	"math/rand/v2"
	"sync/atomic"

	"github.com/trivetdb/trivet/fsm"
)

// defaultPartKeys is about a second of work.
const defaultPartKeys = 1 << 20

// A rotation chooses the part of the keys that each round of the leader covers. With many keys, a round over all of
// them would read the disk and keep a frozen view for minutes. Except for whole, its fields belong to the Auditor's turn.
type rotation struct {
	whole atomic.Bool // a member needs a round over all keys

	position int // where the next part begins, in 1/fsm.MaxParts of the keys
}

// startAnywhere keeps leaders that change often from comparing only the first parts.
func (r *rotation) startAnywhere() { r.position = rand.IntN(fsm.MaxParts) }

// next returns the part for a new round over so many keys. It has at most about most of them.
func (r *rotation) next(keys, most int) fsm.Part {
	parts := 1
	for parts < fsm.MaxParts && keys > parts*most {
		parts *= 2
	}
	if parts == 1 || r.whole.Load() {
		return fsm.Part{}
	}
	return fsm.Part{Number: r.position * parts / fsm.MaxParts, Of: parts}
}

// advance moves past a part, once its round has begun.
func (r *rotation) advance(p fsm.Part) {
	if p.Whole() {
		r.whole.Store(false)
		return
	}
	r.position = (p.Number + 1) % p.Of * fsm.MaxParts / p.Of
}
