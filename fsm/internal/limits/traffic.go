package limits

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
)

// Steps say nothing of how long a command waits for the disk. So an entry also ends once its requests may have
// read or written much, and other clients get their turn. Nodes differ in what is cold, so this is an estimate from
// the keys that commands find. It refuses nothing, but other numbers need a new level.

const (
	// EntryTraffic is how much Traffic an entry may have before the rest of it is left out: half a second of a slow disk.
	EntryTraffic = 64 << 20
	// seekBytes is the least that a read counts for.
	seekBytes = 16 << 10
	// allocatedWeight ends an entry before what it has allocated makes the next request's limit wrong.
	allocatedWeight = 8
	// plainSteps are those of a command that handles one element, besides the steps for its arguments.
	plainSteps = 256
)

// diskReads estimates what a request reads.
type diskReads struct {
	bytes int    // by the commands that have ended
	last  string // the key that was found last
	// Of the large containers that the running command has found:
	size, element int
	list          bool
}

// Find notes a key that a command has found, if Options.Cold is set. Changed says that the entry has written it.
func (b *Budget) Find(o *keyspace.Object, changed bool) {
	r := &b.reads
	if o.Kind == keyspace.Classic || o.Key == r.last {
		return
	}
	r.last = o.Key
	switch bytes := o.Bytes(); {
	case o.Kind > keyspace.Classic && bytes > keyspace.MaxWhole:
		r.size, r.element, r.list = r.size+bytes, max(r.element, bytes/max(o.Length(), 1)), o.Kind == keyspace.List
	case bytes >= keyspace.MinColdShort && !changed:
		r.bytes += min(max(bytes, seekBytes), value.PageSize)
	}
}

// EndReads follows each command. One that searches a list takes a step for each element, whatever its size.
func (b *Budget) EndReads(c *spec.Row, args [][]byte) {
	r := &b.reads
	if r.size == 0 {
		return
	}
	elements := b.Meter.Spent() - b.began - 2*cost.Made(ArgBytes(args))
	if !r.list || c.Memory != spec.Scans {
		elements -= plainSteps
	}
	*r = diskReads{bytes: r.bytes + min(r.size, cost.Times(max(elements, 1), r.element))}
}

// Searched counts so many elements of a list that a command has compared. A long one of another length takes one step,
// but may have to be read, so the work limit also bounds their bytes. A request's first search is always allowed.
func (b *Budget) Searched(l *value.List, elements int) {
	const long, bytesPerStep = 256, 4
	each := l.Bytes() / max(l.Size(), 1)
	if each < long || !b.share.on || !b.Loads() {
		return
	}
	if limit := b.workLimit(); b.searched/bytesPerStep > limit {
		panic(Exceeded{errWorkLimit(limit)})
	}
	b.searched += elements * each
}

// Traffic returns how many bytes the request may have moved between memory and the disk.
func (b *Budget) Traffic() int { return b.reads.bytes + allocatedWeight*max(b.Allocated(), 0) }
