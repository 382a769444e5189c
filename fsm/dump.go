package fsm

import (
	"errors"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/rdb"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// About DUMP and RESTORE.
var (
	errDumpClassic  = spec.ErrorID("dump-classic").Reply()
	errDumpChecksum = resp.Err("ERR DUMP payload version or checksum are wrong")
	errDumpFormat   = resp.Err("ERR Bad data format")
	errDumpLarge    = spec.ErrorID("dump-too-large").Reply()
	errRestoreBusy  = resp.Err("BUSYKEY Target key name already exists.")
	errRestoreTTL   = resp.Err("ERR Invalid TTL value, must be >= 0")
	errRestoreIdle  = resp.Err("ERR Invalid IDLETIME value, must be >= 0")
	errRestoreFreq  = resp.Err("ERR Invalid FREQ value, must be >= 0 and <= 255")
	errMergeTTL     = spec.ErrorID("merge-ttl").Reply()
	errDumpModule   = spec.ErrorID("dump-module").Reply()
)

// dump leaves out fields that have expired and are not removed yet.
func dump(tx *exec.Tx, args [][]byte) resp.Value {
	o := tx.Get(args[1])
	if o == nil {
		return resp.Nil
	}
	if h, ok := o.Held().(*value.ExpiringHash); ok {
		tx.Charge(cost.Times(h.Size(), cost.Lookup))
		o = keyspace.New(keyspace.Hash, living(tx, h))
	}
	elems, bytes := dumpSize(o)
	if o.Kind == keyspace.Stream && tx.Has(level.StreamDumpWork) { // its groups and producers may have more elements than it has
		elems = o.Bytes() / value.Overhead
	}
	tx.Charge(cost.Times(elems, 2*cost.Element) + cost.Made(2*bytes)) // copied twice, with a checksum
	tx.ChargeReply(1, bytes)
	tx.HoldMany(3 * bytes) // the elements, the payload and its copy as a string
	v, fail := toRDB(tx, o)
	if fail.IsError() {
		return fail
	}
	return resp.Str(string(rdb.AppendDump(make([]byte, 0, bytes), &v)))
}

// dumpSize returns the number of elements in a dump of o, and an estimate of its bytes
// that is seldom too low.
func dumpSize(o *keyspace.Object) (elems, bytes int) {
	if o.Kind < keyspace.List {
		return 1, o.TextLen() + 32
	}
	const ahead = 16 // bytes for an element's length or score
	return o.Length(), o.Bytes() - o.Length()*(value.Overhead-ahead) + 64
}

// buildSteps returns the steps of building an object from v.
func buildSteps(v *rdb.Value) int {
	switch n := len(v.Elems); v.Kind {
	case rdb.List:
		return cost.Times(n, 2*cost.Element)
	case rdb.Set:
		return cost.Times(n, 2*cost.Lookup)
	case rdb.Hash:
		return cost.Times(n/2, 2*cost.Lookup) + cost.Times(len(v.Deadlines), 2*cost.Rank)
	case rdb.ZSet:
		return cost.Times(n, cost.Rank)
	case rdb.Streams:
		return streamSteps(v.Stream)
	}
	return 0
}

// restoreOptions are the options of RESTORE. IDLETIME and FREQ are checked but not stored,
// since trivet never evicts keys.
type restoreOptions struct{ replace, absolute, merge bool }

func parseRestoreOptions(tx *exec.Tx, args [][]byte) (opt restoreOptions, fail resp.Value) {
	idle, freq := false, false
	for i := 0; i < len(args); i++ {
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
			n, ok := num.Parse(args[i])
			switch {
			case !ok:
				return opt, errs.NotInteger
			case n < 0:
				return opt, errRestoreIdle
			}
			idle = true
		case resp.Is(args[i], "FREQ") && more && !idle:
			i++
			n, ok := num.Parse(args[i])
			switch {
			case !ok:
				return opt, errs.NotInteger
			case n < 0 || n > 255:
				return opt, errRestoreFreq
			}
			freq = true
		default:
			return opt, errs.Syntax
		}
	}
	return opt, resp.Nil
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
	at, ok := num.Parse(args[2])
	switch {
	case !ok:
		return errs.NotInteger
	case at < 0:
		return errRestoreTTL
	case opt.merge && at != 0:
		return errMergeTTL
	case opt.merge:
		return mergeStream(tx, args[1], args[3])
	}
	v, fail := parseDump(tx, args[3])
	if fail.IsError() {
		return fail
	}
	o, fail := fromRDB(tx, &v)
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

// parseDump returns the value in a DUMP payload, and charges for building it.
func parseDump(tx *exec.Tx, payload []byte) (rdb.Value, resp.Value) {
	tx.Charge(cost.Made(len(payload)))
	if !tx.Has(level.FieldExpiry) && rdb.ExpiringDump(payload) {
		return rdb.Value{}, errDumpFormat
	}
	parse := rdb.ParseDumpWithin
	if tx.Has(level.NewerDumps) {
		parse = rdb.ParseNewerDump
	}
	v, err := parse(payload, func(elems, bytes int) {
		if bytes > syntax.MaxString && tx.Bounded() {
			panic(limits.Exceeded{Reply: errDumpLarge})
		}
		tx.Charge(cost.Times(elems, cost.Element) + cost.Made(2*bytes)) // as they are, and as strings
	})
	switch {
	case errors.Is(err, rdb.ErrChecksum):
		return v, errDumpChecksum
	case errors.Is(err, rdb.ErrTooLarge):
		return v, errDumpLarge
	case errors.Is(err, rdb.ErrForeign):
		return v, resp.Err(errDumpFormat.Str + ": " + err.Error())
	case err != nil || v.Empty():
		return v, errDumpFormat
	case v.ModuleData:
		return v, errDumpModule
	}
	tx.Charge(buildSteps(&v))
	return v, resp.Nil
}
