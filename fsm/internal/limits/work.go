package limits

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/glob"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// MaxReply bounds the reply to a command or transaction, in bytes: those of its strings,
// and resp.ElemCost for each value. From level 4 on it may be larger if the data are, see
// CheckReply.
const MaxReply = 128 << 20

// EntrySteps is how many steps an entry may take before the rest of it is left out. The last
// request may take its own limit on top.
const EntrySteps = cost.Limit / 4

// Replies to a command that was ended.
var (
	ErrWork        = spec.ErrorID("too-much-work").Reply()
	ErrReply       = spec.ErrorID("reply-size").Reply()
	errReplyOfData = spec.ErrorID("reply-over-data").Reply()
)

func errWorkLimit(steps int) resp.Value { return spec.ErrorID("work-limit").Reply(steps) }

func (b *Budget) errWorkMemory(limit int) resp.Value {
	if b.Has(level.NamedLimits) {
		return spec.ErrorID("work-memory+").Reply(limit >> 20)
	}
	return spec.ErrorID("work-memory").Reply(limit >> 20)
}

// TooLarge is the result of a read that exceeds Options.MaxReply or what a concurrent one may take. Clients never
// see it.
var TooLarge = spec.ErrorID("heavy-read").Reply()

// An Exceeded is the panic that ends a command at a limit. Apply and Read recover it, roll
// back what the command wrote, and reply why.
type Exceeded struct{ Reply resp.Value }

// Charge counts steps of work (see package cost) and must be called before the work is
// done. If the command exceeds its limit, Charge panics with Exceeded. The steps must
// follow from the state and the arguments alone: all nodes must end at the same command.
// Commands charge for everything before they write: one that ends after a write makes the
// whole entry begin again.
func (b *Budget) Charge(steps int) {
	if !b.Meter.Spend(steps) {
		panic(Exceeded{b.exhausted(ErrWork)})
	}
}

// ChargeAtOnce is Charge for work that may never take more than cost.Limit, because it cannot be
// interrupted, or because nothing else bounds its stack or its result.
func (b *Budget) ChargeAtOnce(steps int) {
	if steps > b.AtOnce() {
		steps = -1
	}
	b.Charge(steps)
}

// ChargeReply counts a reply with that many values and bytes of strings, and the work of
// building it. Call it before building the reply. If the reply is too large, it panics
// with Exceeded.
func (b *Budget) ChargeReply(values, bytes int) {
	if !b.Bounded() {
		return
	}
	size := values*resp.ElemCost + bytes
	if values < 0 || bytes < 0 || values > MaxReply || bytes > MaxReply || size > MaxReply-b.Replied {
		b.CheckReply(values, bytes)
	}
	if b.MaxReply > 0 && size > b.MaxReply {
		panic(Exceeded{TooLarge})
	}
	b.Building(values)
	b.Charge(values * cost.Element)
}

// Bounded reports whether the limits apply. To writes they do from level 1 on.
func (b *Budget) Bounded() bool { return b.Has(level.Bounds) }

// AddReply counts a command's finished reply, and ends the request if that is too much.
func (b *Budget) AddReply(v *resp.Value) {
	values, bytes := 1, len(v.Str)
	if len(v.Elems) > 0 { // most replies have none, and SizeOf cannot be inlined
		values, bytes = SizeOf(v)
	}
	b.Replied += values*resp.ElemCost + bytes
	b.values, b.share.building = b.values+values, 0
	if b.Replied > holdSlack {
		b.holdReply(values, bytes)
	}
	if b.Replied > MaxReply {
		b.CheckReply(0, 0)
	}
}

// ChargeEach counts the work of adding each argument to a container or removing it. It
// returns the sum of their bytes.
func (b *Budget) ChargeEach(args [][]byte, each int) (n int) {
	for _, arg := range args {
		n += len(arg)
	}
	b.Charge(cost.Times(len(args), each) + cost.Made(n))
	return n
}

// Matches reports whether s matches a glob pattern, and charges for the work.
func (b *Budget) Matches(pattern, s string) bool {
	ok, steps := glob.Count(pattern, s, b.AtOnce())
	b.ChargeAtOnce(steps)
	return ok
}

// SizeOf returns the number of values in a reply and of bytes in their strings.
func SizeOf(v *resp.Value) (values, bytes int) {
	values, bytes = 1, len(v.Str)
	for i := range v.Elems {
		n, size := SizeOf(&v.Elems[i])
		values, bytes = values+n, bytes+size
	}
	return values, bytes
}

// AtOnce returns the most steps that ChargeAtOnce accepts.
func (b *Budget) AtOnce() int { return b.Meter.AtOnce() }

// CheckRead ends a read whose finished reply is too large.
func (b *Budget) CheckRead(v *resp.Value) {
	if values, bytes := SizeOf(v); values*resp.ElemCost+bytes > MaxReply {
		b.CheckReply(values, bytes)
	}
}

// ArgBytes returns the bytes of all arguments.
func ArgBytes(args [][]byte) (bytes int) {
	for _, arg := range args {
		bytes += len(arg)
	}
	return bytes
}
