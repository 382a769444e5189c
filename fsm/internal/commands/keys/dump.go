package keys

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/hash"
	"github.com/trivetdb/trivet/fsm/internal/commands/payload"
	"github.com/trivetdb/trivet/fsm/internal/commands/stream"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/rdb"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// Errors of RESTORE.
var (
	errRestoreBusy = resp.Err("BUSYKEY Target key name already exists.")
	errRestoreTTL  = resp.Err("ERR Invalid TTL value, must be >= 0")
	errRestoreIdle = resp.Err("ERR Invalid IDLETIME value, must be >= 0")
	errRestoreFreq = resp.Err("ERR Invalid FREQ value, must be >= 0 and <= 255")
	errMergeTTL    = spec.ErrorID("merge-ttl").Reply()
)

// dump leaves out fields that have expired and are not removed yet.
func dump(tx *exec.Tx, args [][]byte) resp.Value {
	o := tx.Get(args[1])
	if o == nil {
		return resp.Nil
	}
	if h, ok := o.Held().(*value.ExpiringHash); ok {
		tx.Charge(cost.Times(h.Size(), cost.Lookup))
		o = keyspace.New(keyspace.Hash, hash.Living(tx, h))
	}
	elems, bytes := DumpSize(o)
	if o.Kind == keyspace.Stream && tx.Has(level.StreamDumpWork) { // its groups and producers may have more elements than it has
		elems = o.Bytes() / value.Overhead
	}
	tx.Charge(cost.Times(elems, 2*cost.Element) + cost.Made(2*bytes)) // copied twice, with a checksum
	tx.ChargeReply(1, bytes)
	tx.HoldMany(3 * bytes) // the elements, the payload and its copy as a string
	v, fail := payload.ToRDB(tx, o)
	if fail.IsError() {
		return fail
	}
	return resp.Str(string(rdb.AppendDump(make([]byte, 0, bytes), &v)))
}

// DumpSize returns the number of elements in a dump of o, and an estimate of its bytes
// that is seldom too low.
func DumpSize(o *keyspace.Object) (elems, bytes int) {
	if o.Kind < keyspace.List {
		return 1, o.TextLen() + 32
	}
	const ahead = 16 // bytes for an element's length or score
	return o.Length(), o.Bytes() - o.Length()*(value.Overhead-ahead) + 64
}

// restoreOptions are the options of RESTORE. IDLETIME and FREQ are checked but not stored,
// since no eviction policy of trivet uses them.
type restoreOptions struct{ replace, absolute, merge bool }

func parseRestoreOptions(tx *exec.Tx, args [][]byte) (opt restoreOptions, fail resp.Value) {
	idle, freq := false, false
	for i := 0; i < len(args) && !fail.IsError(); i++ {
		more := i+1 < len(args)
		switch {
		case resp.Is(args[i], "REPLACE"):
			opt.replace = true
		case resp.Is(args[i], "ABSTTL"):
			opt.absolute = true
		case resp.Is(args[i], "MERGE") && len(args) == 1 && tx.Has(level.NewerDumps):
			opt.merge = true
		case resp.Is(args[i], "IDLETIME") && more && !freq:
			i++
			_, fail = syntax.AtLeast(args[i], 0, errRestoreIdle)
			idle = true
		case resp.Is(args[i], "FREQ") && more && !idle:
			i++
			_, fail = syntax.Between(args[i], 0, 255, errRestoreFreq)
			freq = true
		default:
			return opt, errs.Syntax
		}
	}
	return opt, fail
}

// restore stores nothing if the given deadline has passed, and deletes what the key held.
func restore(tx *exec.Tx, args [][]byte) resp.Value {
	opt, fail := parseRestoreOptions(tx, args[4:])
	if fail.IsError() {
		return fail
	}
	if !opt.replace && !opt.merge && tx.Get(args[1]) != nil {
		return errRestoreBusy
	}
	at, fail := syntax.AtLeast(args[2], 0, errRestoreTTL)
	switch {
	case fail.IsError():
		return fail
	case opt.merge && at != 0:
		return errMergeTTL
	case opt.merge:
		return stream.Merge(tx, args[1], args[3])
	}
	v, fail := payload.Parse(tx, args[3])
	if fail.IsError() {
		return fail
	}
	o, fail := payload.FromRDB(tx, &v)
	if fail.IsError() {
		return fail
	}
	was := tx.Keys().Live(args[1], tx.ExpiredBy())
	replaced, past := tx.Remove(args[1]), false
	if at != 0 && !opt.absolute {
		at, _ = num.Add(at, tx.Now) // 0 on overflow, so it has expired, as in Redis
		past = at == 0
	}
	if past || at != 0 && at <= tx.ExpiredBy() {
		if replaced {
			tx.NotifyDeleted(args[1])
		}
		return resp.OK
	}
	o.Due = keyspace.DueAt(at, "")
	tx.Put(args[1], o)
	tx.Notify(notify.Generic, "restore", args[1])
	tx.NotifyReplaced(args[1], was, o)
	return resp.OK
}
