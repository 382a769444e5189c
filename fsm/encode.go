package fsm

import (
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/jobs"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/value"
)

// A state is encoded as
//
//	"trivet state" format(1)                        see stateFormat
//	index(8) now(8)
//	n { id(8) life(4) seq(v) n(v) { reply(s) } }    origins by id
//	{ mark(1) section }                             see sections; empty ones are left out
//	{ db+1(1) n(v) { key(s) kind(1) ExpireAt(8) rev(v) value } } 0(1)    see ScheduleDB, JobsDB
//	crc32c(4) of all before
//
// where v is a varint, s a string after its length as a varint, and a number in
// parentheses the size of a little-endian integer. Keys are sorted by shard, then by
// bytes, so that equal states have equal encodings.
//
// An image begins with imageMagic, and has stubs for what is cold: see value/image.go and coldForm.
const (
	stateMagic  = "trivet state"
	imageMagic  = "trivet stubs"
	stateFormat = 1 // of a state at level 0
	levelFormat = 2 // of a higher level: versions without levels reject it as newer
)

// Encode writes the state to w. Apply may go on meanwhile. It reads all cold data, a record at a time.
func (f *Frozen) Encode(w io.Writer) error { return f.encode(value.NewEncoder(w)) }

// EncodeImage writes what is resident, and stubs for the rest. Unlike the canonical encoding, that
// differs between nodes. The segments must include those of all stubs.
func (f *Frozen) EncodeImage(w io.Writer, segments []*value.Segment) error {
	e := value.NewEncoder(w)
	e.WriteImage(segments)
	return f.encode(e)
}

func magicOf(image bool) string {
	if image {
		return imageMagic
	}
	return stateMagic
}

func (f *Frozen) encode(e *value.Encoder) (err error) {
	defer catchStorageFault(&err)
	e.Raw([]byte(magicOf(e.Image())))
	if f.fields.Level == 0 {
		e.Byte(stateFormat)
	} else {
		e.Byte(levelFormat)
	}
	e.Fixed64(f.keys.Index)
	e.Fixed64(uint64(f.fields.Now))
	encodeOrigins(e, f.origins)
	for i := range sections {
		if sec := &sections[i]; sec.has(f) {
			e.Byte(sec.mark)
			sec.encode(e, f)
		}
	}
	f.keys.EncodeKeys(e)
	e.Byte(0)
	return e.Finish()
}

func encodeOrigins(e *value.Encoder, origins map[uint64]exec.LastBatch) {
	e.Uvarint(uint64(len(origins)))
	for _, id := range slices.Sorted(maps.Keys(origins)) {
		o := origins[id]
		e.Fixed64(id)
		e.Fixed32(o.Life)
		e.Uvarint(o.Seq)
		e.Uvarint(uint64(len(o.Replies)))
		for _, v := range o.Replies {
			e.Value(v)
		}
	}
}

// A section is an optional part of an encoded state. It follows its mark, a byte that is
// not used for a database.
//
// Decode fails for whatever encode does not write, such as an empty list. Otherwise one
// state could have two encodings, and nodes compare their states by these.
type section struct {
	mark   byte
	has    func(f *Frozen) bool
	encode func(e *value.Encoder, f *Frozen)
	decode func(d *value.Decoder, s *State) // fails if the section comes twice
}

// Marks are part of the snapshot format and never change.
const (
	markFeed       = 201
	markLink       = 204
	markShortage   = 207
	markDeliveries = 210
	markLarge      = 215
	markSkipped    = 220
	markLevel      = 225
	markTombstones = 230
	markLoading    = 235
	markSwaps      = 240
	markUsers      = 245
	markSettings   = 250
	markLibraries8 = 253
	markLibraries  = 254
	markScripts    = 255
)

// sections are in the order in which they are written. The level is first, since the
// others depend on it. See stateMagic for the notation.
var sections = [...]section{
	// level(v)
	{markLevel, func(f *Frozen) bool { return f.fields.Level > 0 }, encodeLevel, decodeLevel},
	// n(v) { index(v) }: skipped entries
	{markSkipped, func(f *Frozen) bool { return len(f.fields.Skipped) > 0 }, encodeSkipped, decodeSkipped},
	// { rev(v) }: each database's last swap
	{markSwaps, func(f *Frozen) bool { return f.keys.Swapped() },
		func(e *value.Encoder, f *Frozen) { f.keys.EncodeSwaps(e) }, func(d *value.Decoder, s *State) { s.store.Keys.DecodeSwaps(d) }},
	// floor(v) n(v) { db(1) key(s) index(v) }
	{markTombstones, func(f *Frozen) bool { return f.keys.HasTombstones() },
		func(e *value.Encoder, f *Frozen) { f.keys.EncodeTombstones(e) }, func(d *value.Decoder, s *State) { s.store.Keys.DecodeTombstones(d) }},
	// uses(v) n(v) { body(s) used(v) loaded(1) }: by SHA1
	{markScripts, func(f *Frozen) bool { return f.scripts.Used() },
		func(e *value.Encoder, f *Frozen) { f.scripts.Encode(e) }, func(d *value.Decoder, s *State) { s.store.Scripts.Decode(d) }},
	// n(v) { code(s) }: by name
	librarySection(markLibraries, false),
	// the same for libraries that were loaded from level 4 on
	librarySection(markLibraries8, true),
	// n(v) { name(s) value(s) }: by name
	{markSettings, func(f *Frozen) bool { return !settings.Empty(f.fields.Settings) },
		func(e *value.Encoder, f *Frozen) { settings.Encode(e, f.fields.Settings) }, func(d *value.Decoder, s *State) { s.store.Settings = settings.Decode(d, s.store.Settings) }},
	// n(v) { name(s) n(v) { rule(s) } }: by name
	{markUsers, func(f *Frozen) bool { return !unchanged(f.fields.Users) }, encodeUsers, decodeUsers},
	// id(s) at(8) done(1) n(v) { part(s) }: a state that is being loaded
	{markLoading, func(f *Frozen) bool { return f.fields.Loading != nil }, encodeLoading, decodeLoading},
	// n(v) { origin(8) id(8) size(v) at(8) got(s) }
	{markLarge, func(f *Frozen) bool { return len(f.fields.Large) > 0 }, encodeLarge, decodeLarge},
	// n(v) { origin(8) life(4) id(v) seq(v) place+1(v) db(1) key(s) end(1) [ExpireAt(8)] elements }: see endBack
	{markDeliveries, func(f *Frozen) bool { return len(f.fields.Deliveries.List) > 0 },
		func(e *value.Encoder, f *Frozen) { f.fields.Deliveries.Encode(e) }, func(d *value.Decoder, s *State) { s.store.Deliveries.Decode(d, s.store.Level) }},
	// diskBase(v) memoryBase(v) takenAt(v) returns(v)
	{markShortage, func(f *Frozen) bool { return f.fields.Shortage != limits.Shortage{} },
		func(e *value.Encoder, f *Frozen) { f.fields.Shortage.Encode(e) }, func(d *value.Decoder, s *State) { s.store.Shortage.Decode(d, s.store.Level, s.store.Now) }},
	// id(s) offset(v) previous(s) end(v) KeptAt(v), and from level 5 on cluster(s)
	{markFeed, func(f *Frozen) bool { return f.fields.Feed.On() },
		func(e *value.Encoder, f *Frozen) { replication.EncodeFeed(e, &f.fields.Feed, f.fields.Level) },
		func(d *value.Decoder, s *State) { replication.DecodeFeed(d, &s.store.Feed, s.store.Level, s.store.Now) }},
	// addr(s) user(s) password(s) state(s) detail(s) id(s) offset(v) session(v) db(v) asOf(v) flags(v) [cluster(s) id(s) offset(v)]
	{markLink, func(f *Frozen) bool { return f.fields.Link.Session > 0 },
		func(e *value.Encoder, f *Frozen) { replication.EncodeLink(e, &f.fields.Link) },
		func(d *value.Decoder, s *State) { replication.DecodeLink(d, &s.store.Link, s.store.Level) }},
}

// librarySection returns the section with the libraries that were loaded with the globals of Redis 8.8, or
// with the others.
func librarySection(mark byte, redis8 bool) section {
	return section{mark, func(f *Frozen) bool { return f.fields.Functions.Len(redis8) > 0 },
		func(e *value.Encoder, f *Frozen) { f.fields.Functions.Encode(e, redis8) },
		func(d *value.Decoder, s *State) { s.store.Functions.Decode(d, redis8, s.store.Level) }}
}

// sectionOf returns the section with that mark, or nil.
func sectionOf(mark byte) *section {
	for i := range sections {
		if sections[i].mark == mark {
			return &sections[i]
		}
	}
	return nil
}

// decodeState reads a state. See Keyspace.NewLoader for limit and beside.
func decodeState(d *value.Decoder, e Eviction, limit int, beside *keyspace.Keyspace) (*State, error) {
	s := NewState()
	s.SetEviction(e)
	loader := s.store.Keys.NewLoader(d, limit, beside)
	if err := decodeHeader(d); err != nil {
		return nil, err
	}
	s.store.Keys.Index = d.Fixed64()
	if s.store.Now = int64(d.Fixed64()); s.store.Now < 0 {
		d.Fail("time before 1970")
	}
	decodeOrigins(d, s)
	for mark := d.Byte(); mark != 0 && d.Err == nil; mark = d.Byte() {
		if sec := sectionOf(mark); sec != nil {
			sec.decode(d, s)
			continue
		}
		db := int(mark) - 1
		loader.Database(db, func(key string, o *keyspace.Object) string { return s.misplaced(db, key, o) })
	}
	d.Finish()
	if d.Err != nil {
		return nil, d.Err
	}
	s.store.EndEntry()
	return s, nil
}

// misplaced says why a decoded object cannot be at a key, or returns "".
func (s *State) misplaced(db int, key string, o *keyspace.Object) string {
	switch {
	case db == keyspace.ScheduleDB && (key != string(keyspace.ScheduleKey) || o.Kind != keyspace.ZSet):
		return "schedule that is none"
	case db >= keyspace.JobsDB && !jobs.IsTable(key, o):
		return "jobs that are none"
	case !level.NewerValues.On(s.store.Level) && o.HasNewerValue():
		return "value of a later level"
	}
	return ""
}

func decodeHeader(d *value.Decoder) error {
	magic := d.Bytes(uint64(len(stateMagic)))
	format := d.Byte()
	switch {
	case d.Err != nil:
		return d.Err
	case string(magic) != magicOf(d.Image()):
		d.Fail("wrong start")
	case format > levelFormat:
		d.Err = fmt.Errorf("state of format %d: %w", format, ErrNewer)
	case format < stateFormat:
		d.Fail("format %d", format)
	}
	return d.Err
}

func decodeOrigins(d *value.Decoder, s *State) {
	for n := d.Uvarint(); n > 0 && d.Err == nil; n-- {
		id := d.Fixed64()
		o := exec.LastBatch{Life: d.Fixed32(), Seq: d.Uvarint()}
		for n := d.Uvarint(); n > 0 && d.Err == nil; n-- {
			o.Replies = append(o.Replies, d.Value())
		}
		if _, twice := s.store.Origins[id]; twice {
			d.Fail("origin that comes twice")
		}
		s.store.Origins[id] = o
	}
}
