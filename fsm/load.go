package fsm

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/transaction"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/link"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// maxLoadPause is how long parts are kept without a new one, in milliseconds.
const maxLoadPause = 10 * 60 * 1000

var (
	errLoadNone  = spec.ErrorID("restore-ended").Reply()
	errLoadParts = reworded{spec.ErrorID("restore-unreadable"), spec.ErrorID("restore-unreadable+")}
	errLoadOrder = reworded{spec.ErrorID("restore-part-missing"), spec.ErrorID("restore-part-missing+")}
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
func overKeys(tx *Tx, how []byte) bool {
	return string(how) == loadForce || string(how) == loadMerge && tx.Has(level.Simpledb) || link.SyncsStandby(tx.Store(), how)
}

// againstLink returns an error if a load is not the full sync of the cluster's present link, and yet has to be.
func againstLink(tx *Tx, how []byte) resp.Value {
	switch {
	case link.SyncsStandby(tx.Store(), how) || !tx.Has(level.Replication):
	case strings.HasPrefix(string(how), link.LoadStandby):
		return ErrStaleSession
	case tx.Store().Follows():
		return link.ErrRestore
	}
	return resp.Nil
}

func loadBegin(tx *Tx, args [][]byte) resp.Value {
	how, _ := cutImport(tx, args[2])
	if fail := againstLink(tx, how); fail.IsError() {
		return fail
	}
	if !overKeys(tx, how) && tx.Keyspace().Count() > 0 {
		return errLoadKeys
	}
	tx.Store().Loading = &exec.Restore{ID: string(args[1]), At: tx.Now}
	return resp.OK
}

// loadPart takes the number of a part, from 0, and its bytes.
func loadPart(tx *Tx, args [][]byte) resp.Value {
	l := tx.Store().Loading
	number, ok := num.Parse(args[2])
	switch {
	case l == nil || l.ID != string(args[1]) || l.Done:
		return errLoadNone
	case number >= 0 && number+1 == int64(len(l.Parts)) && l.Parts[number].String() == string(args[3]):
		return resp.OK // sent again, since the reply was lost
	case !ok || number != int64(len(l.Parts)):
		return errLoadOrder.at(tx.Store().Level)
	}
	tx.Charge(cost.Made(len(args[3])))
	next := *l // a frozen view may share it
	next.At = tx.Now
	addPart(&next, value.NewBlob(args[3], partSpiller(tx.Store())))
	tx.Store().Loading = &next
	return resp.OK
}

// loadEnd may be sent again if the reply was lost.
func loadEnd(tx *Tx, args [][]byte) resp.Value {
	l := tx.Store().Loading
	how, users := cutImport(tx, args[2])
	defer func() { tx.Store().Entry.Isolated = false }()
	switch {
	case l == nil || l.ID != string(args[1]):
		return errLoadNone
	case l.Done:
		return resp.OK
	case len(l.Parts) == 0:
		return errLoadOrder.at(tx.Store().Level)
	case againstLink(tx, how).IsError():
		tx.Store().Loading = nil
		return againstLink(tx, how)
	case !overKeys(tx, how) && tx.Keyspace().Count() > 0:
		tx.Store().Loading = nil
		return errLoadKeys
	}
	merges, previous := string(how) == loadMerge && tx.Has(level.Simpledb), &aside{tx: tx}
	space := keyspace.Space{Limit: tx.Store().PinnedLimit(), Beside: &tx.Store().Keys, Rev: tx.Store().Keys.Index}
	if tx.Has(level.FullRestores) && space.Limit > 0 && !merges {
		space.Limit, space.Displace = limits.PinnedCeiling(space.Limit), previous.put
	}
	from, fail := decodeParts(tx, space, how)
	if from == nil {
		previous.bringBack()
		tx.Store().Loading = nil
		return fail
	}
	tx.Store().Recorder.CutOff()
	if link.SyncsStandby(tx.Store(), how) {
		users = tx.Store().Link.Users
	}
	if tx.Has(level.OwnUsers) {
		keepAccess(tx.Store(), from, users)
	}
	switch {
	case merges:
		mergeData(tx, from)
	case link.SyncsStandby(tx.Store(), how):
		takeFromPrimary(tx.Store(), from)
	default:
		replaceData(tx.Store(), from)
		if tx.Has(level.Waiters) { // nobody will tell whether these arrived. A standby hears that from its primary
			transaction.Requeue(tx, from.store.Deliveries.List)
		}
	}
	if tx.Has(level.FullRestores) && !merges { // a shortage of the new data has a headroom of its own
		clear(tx.Store().Shortage.Base[:])
		tx.Store().FullDatabases = nil
		tx.Store().BeginEntry()
	}
	tx.Store().Loading = &exec.Restore{ID: l.ID, At: tx.Store().Now, Done: true}
	return resp.OK
}

// decodeParts returns the state that has arrived, or else nil and why it is refused. This work is not charged:
// a backup must be restorable whatever its size.
func decodeParts(tx *Tx, space keyspace.Space, how []byte) (_ *State, fail resp.Value) {
	s := tx.Store()
	d := value.NewDecoder(&partReader{parts: s.Loading.Parts, progress: tx.Progress}, ErrDamaged)
	from, err := decodeState(d, Eviction(s.Keys.Eviction), space)
	switch {
	case errors.Is(err, keyspace.ErrTooMuchPinned) && space.Displace != nil:
		return nil, spec.ErrorID("restore-memory+").Reply(space.Limit >> 20)
	case errors.Is(err, keyspace.ErrTooMuchPinned):
		return nil, spec.ErrorID("restore-memory").Reply(s.Keys.Pinned()>>20, space.Limit>>20)
	case err != nil && (tx.Has(level.CheckedRestore) || tx.Bounded() && !errors.Is(err, ErrNewer)):
		return nil, errLoadParts.at(s.Level) // the node that received the parts has not decoded them, or not in this version
	case err != nil: // the node that received the parts could decode them, so it is a newer version
		tx.Fault = fmt.Errorf("a state that was restored: %w", err)
		return nil, resp.Nil
	case !tx.Has(level.NewerValues) && from.holds((*keyspace.Object).HasNewerValue),
		!tx.Has(level.NewestValues) && (from.store.Functions.Len(true) > 0 || from.holds(isExtendedStream)),
		!tx.Has(level.UserDatabases) && from.store.Users.AnyConfined(),
		!tx.Has(level.MoreDatabases) && from.Settings().Databases() > FirstDatabases,
		!tx.Has(level.DatabaseQuotas) && from.Settings().Quotas() != nil:
		return nil, errLoadLevel
	case tx.Has(level.KeptLibraries) && !overKeys(tx, how) && !from.store.Functions.Covers(&s.Functions):
		return nil, errLoadLibraries
	}
	return from, resp.Nil
}

// holds reports whether match is true for any of the state's objects.
func (s *State) holds(match func(*keyspace.Object) bool) bool {
	for _, k := range s.store.Keys.DBs.All {
		for o := range k.All() {
			if match(o) {
				return true
			}
		}
	}
	return false
}

// isExtendedStream reports whether o is a stream that needs level 4.
func isExtendedStream(o *keyspace.Object) bool {
	return o.Kind == keyspace.Stream && o.Value().(*value.Stream).Extended()
}

func loadDrop(tx *Tx, args [][]byte) resp.Value {
	if l := tx.Store().Loading; l != nil && l.ID == string(args[1]) {
		tx.Store().Loading = nil
	}
	return resp.OK
}

// replaceData replaces the data by that of another state. The index and the origins stay, and
// time does not go back. For WATCH every key has changed.
func replaceData(s *exec.Store, from *State) {
	s.Measure()
	s.Now = max(s.Now, from.store.Now)
	for _, name := range s.Users.Names() {
		if from.store.Users.Get(name) == nil {
			s.Deleted = append(s.Deleted, name)
		}
	}
	scripts := s.Scripts
	s.Keys.Undo.OnUndo(func() { s.Scripts = scripts })
	s.Scripts, s.Functions, s.Deliveries = from.store.Scripts, from.store.Functions, exec.Deliveries{}
	if level.KeyLayouts.On(s.Level) {
		from.store.Settings = settings.KeepLayouts(s.Settings, from.store.Settings)
	}
	if level.ConfiguredSettings.On(s.Level) {
		from.store.Settings = settings.KeepConfigured(s.Settings, from.store.Settings)
	}
	s.Settings, s.Users, s.Transit = settings.KeepOwn(s.Settings, from.store.Settings), from.store.Users, limits.Transit{}
	s.Keys.Replace(&from.store.Keys)
	for db := range s.Settings.Databases() {
		s.AddSignal(Signal{DB: db, All: true})
	}
	s.ReplaceAll()
	s.Changes++
	s.Loads++
}

// mergeData adds the missing keys of the first database of another state, and replaces the
// schedule.
func mergeData(tx *Tx, from *State) {
	for o := range from.store.Keys.DBs.At(0).All() {
		if key := []byte(o.Key); tx.Get(key) == nil {
			tx.Put(key, o.Clone(tx.Store().Keys.Epoch()))
			tx.Store().Measure()
			tx.Store().Keys.EvictLoaded()
		}
	}
	tx.Keyspace().DropSchedule()
	if o := from.store.Keys.DBs.At(keyspace.ScheduleDB).Get(keyspace.ScheduleKey); o != nil {
		tx.Store().Keys.Put(tx.Store().Keys.DBs.Open(keyspace.ScheduleDB), keyspace.ScheduleKey, o.Clone(tx.Store().Keys.Epoch()))
	}
}

// partSpiller returns what makes the parts of a restore cold, or nil.
func partSpiller(s *exec.Store) *value.Spiller {
	if s.Keys.Eviction.Store == nil {
		return nil
	}
	return &value.Spiller{Store: s.Keys.Eviction.Store}
}

func addPart(l *exec.Restore, part value.Blob) {
	l.Parts = append(l.Parts, part)
	if _, cold := part.Stub(); cold {
		l.Cold += part.Len()
	}
}

// coldPartBytes accepts nil.
func coldPartBytes(l *exec.Restore) int {
	if l == nil {
		return 0
	}
	return l.Cold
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
	if s.store.Loading != nil && s.store.Now-s.store.Loading.At > maxLoadPause {
		s.store.Loading = nil
	}
}

func encodeLoading(e *value.Encoder, f *Frozen) {
	l := f.fields.Loading
	e.String(l.ID)
	e.Fixed64(uint64(l.At))
	done := byte(0)
	if l.Done {
		done = 1
	}
	e.Byte(done)
	e.Uvarint(uint64(len(l.Parts)))
	for _, p := range l.Parts {
		p.Encode(e)
	}
}

func decodeLoading(d *value.Decoder, s *State) {
	l := &exec.Restore{ID: d.String(), At: int64(d.Fixed64())}
	done := d.Byte()
	l.Done = done == 1
	for n := d.Uvarint(); n > 0 && d.Err == nil; n-- {
		addPart(l, value.DecodeBlob(d, partSpiller(&s.store)))
	}
	if s.store.Loading != nil || done > 1 || l.At < 0 || l.At > s.store.Now || l.Done && len(l.Parts) > 0 {
		d.Fail("restore that is wrong")
	}
	s.store.Loading = l
}

func describeLoad(tx *Tx, args [][]byte, before *exec.Overview) Action {
	switch {
	case tx.Store().Loads != before.Loads && before.Follows():
		return Action{Name: exec.FullSync, Keys: before.Keys}
	case tx.Store().Loads != before.Loads:
		return Action{Name: "RESTORE", Target: backupTarget(before.Loading), Keys: before.Keys}
	case string(args[2]) == loadMerge && tx.Store().Loading != before.Loading:
		return Action{Name: "MERGE", Target: backupTarget(before.Loading)}
	}
	return Action{} // it was sent again
}

// backupTarget names a state that has just been loaded by the index at which it was saved.
func backupTarget(l *exec.Restore) string {
	d := value.NewDecoder(&partReader{parts: l.Parts}, ErrDamaged)
	if decodeHeader(d) != nil {
		return ""
	}
	return fmt.Sprint("backup@", d.Fixed64())
}

// takeFromPrimary is take for a standby, which keeps the settings that describe its own machines.
func takeFromPrimary(s *exec.Store, from *State) {
	now := s.Now
	from.store.Settings = settings.ForStandby(s.Settings, from.store.Settings)
	replaceData(s, from)
	s.Now = now // the primary's clock is not this cluster's
	s.Link.Position, s.Link.AsOf, s.Link.Loading = Position{}, from.store.Now, false
}
