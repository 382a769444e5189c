package stream

import (
	"bytes"
	"math"
	"slices"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/payload"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// Errors of streams.
var (
	errStreamID       = resp.Err("ERR Invalid stream ID specified as stream command argument")
	errStreamZero     = resp.Err("ERR The ID specified in XADD must be greater than 0-0")
	errStreamOrder    = resp.Err("ERR The ID specified in XADD is equal or smaller than the target stream top item")
	errStreamFull     = resp.Err("ERR The stream has exhausted the last possible ID, unable to add more items")
	errStreamStart    = resp.Err("ERR invalid start ID for the interval")
	errStreamEnd      = resp.Err("ERR invalid end ID for the interval")
	errTrimMaxLen     = resp.Err("ERR The MAXLEN argument must be >= 0.")
	errTrimLimit      = resp.Err("ERR The LIMIT argument must be >= 0.")
	errTrimTwice      = resp.Err("ERR syntax error, MAXLEN and MINID options at the same time are not compatible")
	errTrimNone       = resp.Err("ERR syntax error, XTRIM must be called with a trimming strategy")
	errTrimLimitAlone = resp.Err("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy")
	errTrimLimitExact = resp.Err("ERR syntax error, LIMIT cannot be used without the special ~ option")
	errSetIDAdded     = resp.Err("ERR entries_added must be positive")
	errSetIDDeleted   = resp.Err("ERR The ID specified in XSETID is smaller than current max_deleted_entry_id")
	errSetIDGiven     = resp.Err("ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id")
	errSetIDTop       = resp.Err("ERR The ID specified in XSETID is smaller than the target stream top item")
	errSetIDLength    = resp.Err("ERR The entries_added specified in XSETID is smaller than the target stream length")
)

func streamAt(tx *exec.Tx, key []byte) (s *value.Stream, ok bool, fail resp.Value) {
	return exec.View[*value.Stream](tx, key, keyspace.Stream)
}

// existingStream returns the stream at a key, or the error missing if there is none.
func existingStream(tx *exec.Tx, key []byte, missing resp.Value) (*value.Stream, resp.Value) {
	s, ok, fail := streamAt(tx, key)
	if !ok && !fail.IsError() {
		return nil, missing
	}
	return s, fail
}

// ownStream returns a stream, which must exist, for a change that leaves its entries alone. It
// signals nothing. From level 4 on WATCH does not see the change, as in Redis.
func ownStream(tx *exec.Tx, key []byte) *value.Stream {
	o := tx.Keys().Get(key)
	rev, allocated := o.Rev, tx.Allocated()
	o = tx.Own(key, o)
	if tx.Has(level.StreamRevisions) {
		o.Rev = rev
		tx.CountCopyOnce(keyspace.Key{DB: tx.DB, Name: o.Key}, allocated)
	}
	return o.Value().(*value.Stream)
}

// amendStream is ownStream for a change that blocked clients may wait for. Below level 4 it
// also invalidates client-side caches.
func amendStream(tx *exec.Tx, key []byte) *value.Stream {
	if !tx.Has(level.StreamRevisions) {
		s, _ := exec.Change[*value.Stream](tx, key, keyspace.Stream)
		return s
	}
	tx.Signal(tx.Keys().Get(key))
	return ownStream(tx, key)
}

// entryReply returns an entry as Redis shows it.
func entryReply(e *value.StreamEntry, r *exec.Reply) resp.Value {
	n := idText
	for _, f := range e.Fields {
		n += len(f)
	}
	r.Take(3+len(e.Fields), n)
	r.Tx.Charge(cost.Lookup + len(e.Fields)*cost.Push)
	return resp.List(resp.Str(e.ID.String()), resp.Strs(e.Fields...))
}

// idText is the most bytes of an ID in a reply.
const idText = 2*20 + 1

// entriesBetween returns up to count entries from one ID to another, or all if count is
// negative.
func entriesBetween(s *value.Stream, r *exec.Reply, from, to value.StreamID, count int64, back bool) []resp.Value {
	found := []resp.Value{}
	if count == 0 {
		return found
	}
	s.Walk(from, to, back, r.Tx.Loading, func(e *value.StreamEntry) bool {
		found = append(found, entryReply(e, r))
		return int64(len(found)) != count
	})
	return found
}

// xadd trims after it has added the entry, which may go at once: MAXLEN 0 leaves the
// stream empty.
func xadd(tx *exec.Tx, args [][]byte) resp.Value {
	opt, fail := parseXAdd(tx, args)
	if fail.IsError() {
		return fail
	}
	opt.message.identify(tx, opt.fields)
	last, exists := value.StreamID{}, false
	switch s, ok, fail := streamAt(tx, args[1]); {
	case fail.IsError():
		return fail
	case ok:
		last, exists = s.Last, true
		if id, again := sentBefore(tx, args[1], s, &opt); again {
			tx.Recorder().Lossy = true // it counts the duplicate
			return resp.Str(id.String())
		}
	case opt.existing:
		return resp.Nil
	}
	if last == value.MaxStreamID {
		return errStreamFull
	}
	id, ok := opt.next(last, uint64(tx.Now))
	if !ok {
		return errStreamOrder
	}
	tx.ChargeEach(opt.fields, cost.Push)
	tx.Charge(cost.Insert)
	fields := keepFields(opt.fields)
	s, _ := exec.Change[*value.Stream](tx, args[1], keyspace.Stream)
	if !exists {
		payload.AdoptIdmpSettings(tx, s)
	}
	s.Add(id, fields)
	opt.message.remember(tx, s, id)
	propagateEntry(tx, args[1], s, id, &opt)
	tx.Notify(notify.Stream, "xadd", args[1])
	if opt.trim.run(tx, s) > 0 {
		if tx.Has(level.CappedWrites) {
			tx.Keyspace().NoteAdded(value.Overhead + limits.ArgBytes(opt.fields))
		}
		propagateTrim(tx, args[1], s, &opt.trim)
		tx.Notify(notify.Stream, "xtrim", args[1])
	}
	return resp.Str(id.String())
}

// keepFields copies the fields of a new entry. Those of a small one share an allocation, since they go together.
func keepFields(args [][]byte) []string {
	const small = 256
	fields := make([]string, len(args))
	if limits.ArgBytes(args) > small {
		for i, arg := range args {
			fields[i] = string(arg)
		}
		return fields
	}
	all := resp.Shared(bytes.Join(args, nil))
	for i, arg := range args {
		fields[i], all = all[:len(arg)], all[len(arg):]
	}
	return fields
}

// next returns the ID of the new entry and whether it is greater than last. The time of
// the entry may be behind the last ID, which a client can choose: then the IDs count on
// from there.
func (opt *xaddOptions) next(last value.StreamID, now uint64) (value.StreamID, bool) {
	id := opt.id
	switch {
	case opt.auto && now > last.Ms:
		id = value.StreamID{Ms: now, Seq: 0}
	case opt.auto:
		id, _ = last.Next()
	case opt.autoSeq && id.Ms == last.Ms:
		if last.Seq == math.MaxUint64 {
			return id, false
		}
		id.Seq = last.Seq + 1
	}
	return id, last.Less(id)
}

func xlen(tx *exec.Tx, args [][]byte) resp.Value {
	return tx.LengthAt(args[1], keyspace.Stream)
}

func xtrim(tx *exec.Tx, args [][]byte) resp.Value {
	trim, fail := parseXTrim(tx, args)
	if fail.IsError() {
		return fail
	}
	s, ok, fail := streamAt(tx, args[1])
	if !ok {
		return exec.OrZero(fail)
	}
	if !trim.due(tx, s) {
		return resp.Int(0)
	}
	s, _ = exec.Change[*value.Stream](tx, args[1], keyspace.Stream)
	n := trim.run(tx, s)
	propagateTrim(tx, args[1], s, &trim)
	tx.Notify(notify.Stream, "xtrim", args[1])
	return resp.Int(n)
}

func xdel(tx *exec.Tx, args [][]byte) resp.Value {
	s, ok, fail := streamAt(tx, args[1])
	if !ok {
		return exec.OrZero(fail)
	}
	tx.ChargeEach(args[2:], 3*cost.Lookup)
	ids, fail := parseIDs(tx, args[2:])
	if fail.IsError() {
		return fail
	}
	if !slices.ContainsFunc(ids, s.Has) {
		return resp.Int(0)
	}
	s, _ = exec.Change[*value.Stream](tx, args[1], keyspace.Stream)
	n := int64(0)
	for _, id := range ids {
		if s.Remove(id) {
			n++
		}
	}
	tx.Notify(notify.Stream, "xdel", args[1])
	return resp.Int(n)
}

// setIDOptions are the options of XSETID.
type setIDOptions struct {
	id, deleted value.StreamID
	added       int64 // -1 for no change
}

func parseXSetID(tx *exec.Tx, args [][]byte) (opt setIDOptions, fail resp.Value) {
	opt.added = -1
	opt.id, fail = strictID(tx, args[0])
	for rest := args[1:]; len(rest) > 0 && !fail.IsError(); rest = rest[2:] {
		switch {
		case len(rest) > 1 && resp.Is(rest[0], "ENTRIESADDED"):
			opt.added, fail = syntax.AtLeast(rest[1], 0, errSetIDAdded)
		case len(rest) > 1 && resp.Is(rest[0], "MAXDELETEDID"):
			if opt.deleted, fail = strictID(tx, rest[1]); !fail.IsError() && opt.id.Less(opt.deleted) {
				return opt, errSetIDGiven
			}
		default:
			return opt, errs.Syntax
		}
	}
	return opt, fail
}

func xsetid(tx *exec.Tx, args [][]byte) resp.Value {
	opt, fail := parseXSetID(tx, args[2:])
	if fail.IsError() {
		return fail
	}
	s, fail := existingStream(tx, args[1], errs.NoSuchKey)
	switch {
	case fail.IsError():
		return fail
	case tx.Has(level.Redis72Errors) && opt.id.Less(s.Deleted):
		return errSetIDDeleted
	case s.Size() > 0 && opt.id.Less(s.Edge(true).ID):
		return errSetIDTop
	case s.Size() > 0 && opt.added >= 0 && opt.added < int64(s.Size()):
		return errSetIDLength
	}
	s = amendStream(tx, args[1])
	if opt.id.Less(s.Last) && tx.Has(level.StreamLag) {
		unskipAfter(tx, s, opt.id)
	}
	s.Last = opt.id
	if opt.added >= 0 {
		s.Added = uint64(opt.added)
	}
	if opt.deleted != (value.StreamID{}) {
		s.Deleted = opt.deleted
	}
	tx.Notify(notify.Stream, "xsetid", args[1])
	return resp.OK
}

// xrange also runs XREVRANGE, which has the ends in reverse order.
func xrange(tx *exec.Tx, args [][]byte) resp.Value {
	back := len(args[0]) > len("XRANGE")
	first, last := args[2], args[3]
	if back {
		first, last = last, first
	}
	from, fail := parseIDEnd(tx, first, false)
	if fail.IsError() {
		return fail
	}
	to, fail := parseIDEnd(tx, last, true)
	if fail.IsError() {
		return fail
	}
	count := int64(-1)
	for rest := args[4:]; len(rest) > 0; rest = rest[2:] {
		if len(rest) == 1 || !resp.Is(rest[0], "COUNT") {
			return errs.Syntax
		}
		n, ok := num.Parse(rest[1])
		if !ok {
			return errs.NotInteger
		}
		count = max(n, 0)
	}
	s, ok, fail := streamAt(tx, args[1])
	switch {
	case !ok:
		return exec.OrEmpty(fail)
	case count == 0:
		return resp.Value{Kind: resp.NullArray}
	}
	reply := tx.NewReply(1)
	return resp.List(entriesBetween(s, &reply, from, to, count, back)...)
}
