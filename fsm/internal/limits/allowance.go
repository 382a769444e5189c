package limits

import (
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// ErrDiskBehind is the reply to a write that may succeed once the nodes have reclaimed disk space.
var ErrDiskBehind = spec.ErrorID("disk-behind").Reply()

// An Allowance limits what requests make the nodes write to their disks, as keyspace.Keyspace.Written counts it.
// The size of the data cannot, because changing cold data writes them anew. The leader grants it from the members'
// free space. The zero value limits and counts nothing.
//
// Spent and Limit are running totals, so a grant stays right however many entries come before it. Only their
// difference means anything, and they may wrap around.
type Allowance struct {
	Spent int64 // by all entries since the first grant, including requests that were rolled back
	Limit int64
	Kept  int64 // of what is left, for workers' connections; more than 0
	// Early says that no member has had cold data yet. One request can change that and fill a disk, so the grant
	// cannot wait for it. It holds only in entries whose data may be cold, since memory limits the others.
	Early bool
}

// MaxAllowance bounds what is left or kept, so that sums cannot overflow.
const MaxAllowance = 1 << 60

// A request is too large, rather than early, if it could have had more than largeWrite and than largeShare times Kept.
const (
	largeWrite = 1 << 20
	largeShare = 8
)

// Granted reports whether the leader has made a grant.
func (a *Allowance) Granted() bool { return a.Kept > 0 }

// Holds reports whether an entry is limited. Cold is Options.Cold.
func (a *Allowance) Holds(cold bool) bool { return a.Granted() && (cold || !a.Early) }

// Left returns how many bytes may still be written. It may be negative.
func (a *Allowance) Left() int64 { return a.Limit - a.Spent }

// Spend deducts what an entry has written.
func (a *Allowance) Spend(bytes int, cold bool) {
	if a.Holds(cold) {
		a.Spent += int64(bytes)
	}
}

// Most returns what a request may write, after the entry's earlier requests have written so many bytes.
// It gets half of what is left: a rollback frees no disk space, and the others have to go on.
func (a *Allowance) Most(earlier int, worker bool) int64 {
	left := a.Left() - int64(earlier)
	if !worker {
		left -= a.Kept
	}
	return left / 2
}

// Check ends a request that has written more than Most.
func (a *Allowance) Check(written, earlier int, worker bool) {
	switch most := a.Most(earlier, worker); {
	case written <= 0 || int64(written) <= most:
	case worker || most <= largeWrite || most/largeShare <= a.Kept:
		panic(Exceeded{ErrDiskBehind})
	default:
		panic(Exceeded{spec.ErrorID("disk-limit").Reply(most >> 20)})
	}
}

// LacksDisk reports whether v is the reply to a request that an allowance has ended.
func LacksDisk(v resp.Value) bool {
	return v.IsError() && (v.Str == ErrDiskBehind.Str || spec.ErrorID("disk-limit").Matches(v))
}

// Encode writes an allowance that was granted.
func (a *Allowance) Encode(e *value.Encoder) {
	e.Fixed64(uint64(a.Spent))
	e.Fixed64(uint64(a.Limit))
	e.Fixed64(uint64(a.Kept))
	if a.Early {
		e.Byte(1)
	} else {
		e.Byte(0)
	}
}

// Decode reads what Encode wrote.
func (a *Allowance) Decode(d *value.Decoder) {
	again := a.Granted()
	*a = Allowance{Spent: int64(d.Fixed64()), Limit: int64(d.Fixed64()), Kept: int64(d.Fixed64())}
	early := d.Byte()
	if a.Early = early == 1; again || early > 1 || !a.Granted() || a.Kept > MaxAllowance {
		d.Fail("invalid allowance of disk space")
	}
}
