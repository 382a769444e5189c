package fsm

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// A restored backup goes through the log as an encoded state: LOAD BEGIN, parts, LOAD END.
// It becomes visible at the end, on all nodes at the same index. The origins remain those
// of this cluster, so no batch is lost or applied twice.
var loadCode = code{
	"LOAD|BEGIN": loadBegin,
	"LOAD|PART":  loadPart,
	"LOAD|END":   loadEnd,
	"LOAD|DROP":  loadDrop,
}

// maxLoadPause is how long parts are kept without a new one, in milliseconds.
const maxLoadPause = 10 * 60 * 1000

// A loading is a state that arrives in parts.
type loading struct {
	id    string
	at    int64        // time of the last part
	parts []value.Blob // cold if the state has a store
	cold  int          // bytes
	done  bool         // it was loaded, and the parts are dropped
}

var (
	errLoadNone  = spec.ErrorID("restore-ended").Reply()
	errLoadParts = spec.ErrorID("restore-unreadable").Reply()
	errLoadOrder = spec.ErrorID("restore-part-missing").Reply()
	errLoadLevel = spec.ErrorID("restore-level").Reply()
	errLoadKeys  = spec.ErrorID("restore-has-keys").Reply()

	errLoadLibraries = spec.ErrorID("restore-libraries").Reply()
)

// How to load a state if there are keys already: replace them, or merge as simpledb's
// MERGE does.
const (
	loadForce = "force"
	loadMerge = "merge" // from level 3 on
)

// overKeys reports whether a state may be loaded although there are keys.
func (tx *Tx) overKeys(how []byte) bool {
	return string(how) == loadForce || string(how) == loadMerge && tx.Has(level.Simpledb) || tx.st.syncsStandby(how)
}

// againstLink returns an error if a load is not the full sync of the cluster's present link, and yet has to be.
func (tx *Tx) againstLink(how []byte) resp.Value {
	switch {
	case tx.st.syncsStandby(how) || !tx.Has(level.Replication):
	case strings.HasPrefix(string(how), loadStandby):
		return ErrStaleSession
	case tx.st.link.Follows():
		return errLinkRestore
	}
	return resp.Nil
}

// Keys returns the number of keys of all databases, including expired ones that are not
// removed yet.
func (s *State) Keys() int { return s.keys.Count() }

// Loads returns how many states were loaded since the process started or restored a
// snapshot. It is not replicated.
func (s *State) Loads() uint64 { return s.loads }

func loadBegin(tx *Tx, args [][]byte) resp.Value {
	if fail := tx.againstLink(args[2]); fail.IsError() {
		return fail
	}
	if !tx.overKeys(args[2]) && tx.st.Keys() > 0 {
		return errLoadKeys
	}
	tx.st.loading = &loading{id: string(args[1]), at: tx.now}
	return resp.OK
}

// loadPart takes the number of a part, from 0, and its bytes.
func loadPart(tx *Tx, args [][]byte) resp.Value {
	l := tx.st.loading
	number, ok := num.Parse(args[2])
	switch {
	case l == nil || l.id != string(args[1]) || l.done:
		return errLoadNone
	case number >= 0 && number+1 == int64(len(l.parts)) && l.parts[number].String() == string(args[3]):
		return resp.OK // sent again, since the reply was lost
	case !ok || number != int64(len(l.parts)):
		return errLoadOrder
	}
	tx.Charge(cost.Made(len(args[3])))
	next := *l // a frozen view may share it
	next.at = tx.now
	next.add(value.NewBlob(args[3], tx.st.partSpiller()))
	tx.st.loading = &next
	return resp.OK
}

// loadEnd may be sent again if the reply was lost.
func loadEnd(tx *Tx, args [][]byte) resp.Value {
	l := tx.st.loading
	switch {
	case l == nil || l.id != string(args[1]):
		return errLoadNone
	case l.done:
		return resp.OK
	case len(l.parts) == 0:
		return errLoadOrder
	case tx.againstLink(args[2]).IsError():
		tx.st.loading = nil
		return tx.againstLink(args[2])
	case !tx.overKeys(args[2]) && tx.st.Keys() > 0:
		tx.st.loading = nil
		return errLoadKeys
	}
	// This work is not charged: a backup must be restorable whatever its size.
	// The old data stay in memory until the new are complete, so both count.
	d, limit := value.NewDecoder(&partReader{parts: l.parts, progress: tx.Progress}, ErrDamaged), tx.st.pinnedLimit()
	from, err := decodeState(d, Eviction(tx.st.keys.Eviction), limit, &tx.st.keys)
	if errors.Is(err, keyspace.ErrTooMuchPinned) {
		tx.st.loading = nil
		return errLoadMemory(limit, tx.st.keys.Pinned())
	}
	if err != nil {
		// The node that received the parts has not decoded them, or not in this version.
		if tx.Has(level.CheckedRestore) || tx.Bounded() && !errors.Is(err, ErrNewer) {
			tx.st.loading = nil
			return errLoadParts
		}
		// The node that received the parts could decode them, so it is a newer version.
		tx.fault = fmt.Errorf("a state that was restored: %w", err)
		return resp.Nil
	}
	if !tx.Has(level.NewerValues) && from.hasNewerValue() || !tx.Has(level.NewestValues) && from.functions.Len(true) > 0 {
		tx.st.loading = nil
		return errLoadLevel
	}
	if !tx.Has(level.NewestValues) && from.hasExtendedStreams() {
		tx.st.loading = nil
		return errLoadLevel
	}
	if tx.Has(level.KeptLibraries) && !tx.overKeys(args[2]) && !from.functions.Covers(&tx.st.functions) {
		tx.st.loading = nil
		return errLoadLibraries
	}
	tx.st.effects.CutOff()
	switch {
	case string(args[2]) == loadMerge && tx.Has(level.Simpledb):
		tx.merge(from)
	case tx.st.syncsStandby(args[2]):
		tx.st.takeFromPrimary(from)
	default:
		tx.st.take(from)
	}
	tx.st.loading = &loading{id: l.id, at: tx.st.now, done: true}
	return resp.OK
}

// hasNewerValue reports whether there are values that are only known from level 3 on.
func (s *State) hasNewerValue() bool {
	for i := range s.keys.DBs {
		for o := range s.keys.DBs[i].All() {
			if o.HasNewerValue() {
				return true
			}
		}
	}
	return false
}

// hasExtendedStreams reports whether there are streams that need level 4.
func (s *State) hasExtendedStreams() bool {
	for i := range s.keys.DBs {
		for o := range s.keys.DBs[i].All() {
			if o.Kind == keyspace.Stream && o.Value().(*value.Stream).Extended() {
				return true
			}
		}
	}
	return false
}

func loadDrop(tx *Tx, args [][]byte) resp.Value {
	if l := tx.st.loading; l != nil && l.id == string(args[1]) {
		tx.st.loading = nil
	}
	return resp.OK
}

// take replaces the data by that of another state. The index and the origins stay, and
// time does not go back. For WATCH every key has changed.
func (s *State) take(from *State) {
	s.measure()
	s.now = max(s.now, from.now)
	for _, name := range s.users.Names() {
		if from.users.Get(name) == nil {
			s.deleted = append(s.deleted, name)
		}
	}
	scripts := s.scripts
	s.keys.Undo.OnUndo(func() { s.scripts = scripts })
	s.scripts, s.functions, s.deliveries = from.scripts, from.functions, deliveries{}
	s.settings, s.users = from.settings, from.users
	s.keys.Replace(&from.keys)
	for db := range s.keys.DBs {
		s.signal(Signal{DB: db, All: true})
	}
	s.touchAll()
	s.changes++
	s.loads++
}

// merge adds the missing keys of the first database of another state, and replaces the
// schedule.
func (tx *Tx) merge(from *State) {
	for o := range from.keys.DBs[0].All() {
		if key := []byte(o.Key); tx.get(key) == nil {
			tx.put(key, o.Clone(tx.st.keys.Epoch()))
			tx.st.measure()
			tx.st.keys.EvictLoaded()
		}
	}
	tx.dropSchedule()
	if o := from.keys.DBs[keyspace.ScheduleDB].Get(scheduleKey); o != nil {
		tx.st.keys.Put(&tx.st.keys.DBs[keyspace.ScheduleDB], scheduleKey, o.Clone(tx.st.keys.Epoch()))
	}
}

func errLoadMemory(limit, present int) resp.Value {
	return spec.ErrorID("restore-memory").Reply(present>>20, limit>>20)
}

// partSpiller returns what makes the parts of a restore cold, or nil.
func (s *State) partSpiller() *value.Spiller {
	if s.keys.Eviction.Store == nil {
		return nil
	}
	return &value.Spiller{Store: s.keys.Eviction.Store}
}

func (l *loading) add(part value.Blob) {
	l.parts = append(l.parts, part)
	if _, cold := part.Stub(); cold {
		l.cold += part.Len()
	}
}

// coldBytes accepts nil.
func (l *loading) coldBytes() int {
	if l == nil {
		return 0
	}
	return l.cold
}

// A partReader reads the parts of a restore, and holds one at a time.
type partReader struct {
	parts    []value.Blob
	rest     string
	read     int
	progress func(steps int) // may be nil
}

// Read implements io.Reader.
func (r *partReader) Read(b []byte) (int, error) {
	for r.rest == "" {
		if len(r.parts) == 0 {
			return 0, io.EOF
		}
		r.rest, r.parts = r.parts[0].String(), r.parts[1:]
		if r.read += len(r.rest); r.progress != nil && r.read > cost.Limit {
			r.progress(cost.Limit)
		}
	}
	n := copy(b, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// forgetLoading drops a state whose parts have stopped coming.
func (s *State) forgetLoading() {
	if s.loading != nil && s.now-s.loading.at > maxLoadPause {
		s.loading = nil
	}
}

// clone returns a copy for a frozen view.
func (l *loading) clone() *loading {
	if l == nil {
		return nil
	}
	same := *l
	same.parts = slices.Clip(l.parts)
	return &same
}

func encodeLoading(e *value.Encoder, f *Frozen) {
	l := f.loading
	e.String(l.id)
	e.Fixed64(uint64(l.at))
	done := byte(0)
	if l.done {
		done = 1
	}
	e.Byte(done)
	e.Uvarint(uint64(len(l.parts)))
	for _, p := range l.parts {
		p.Encode(e)
	}
}

func decodeLoading(d *value.Decoder, s *State) {
	l := &loading{id: d.String(), at: int64(d.Fixed64())}
	done := d.Byte()
	l.done = done == 1
	for n := d.Uvarint(); n > 0 && d.Err == nil; n-- {
		l.add(value.DecodeBlob(d, s.partSpiller()))
	}
	if s.loading != nil || done > 1 || l.at < 0 || l.at > s.now || l.done && len(l.parts) > 0 {
		d.Fail("restore that is wrong")
	}
	s.loading = l
}
