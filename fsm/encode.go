package fsm

import (
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// A state is encoded as
//
//	"trivet state" format(1)                        see stateFormat
//	index(8) now(8)
//	n { id(8) life(4) seq(v) n(v) { reply(s) } }    origins by id
//	{ mark(1) section }                             see sections; empty ones are left out
//	{ db+1(1) n(v) { key(s) kind(1) expireAt(8) rev(v) value } } 0(1)    see scheduleDB, jobsDB
//	crc32c(4) of all before
//
// where v is a varint, s a string after its length as a varint, and a number in
// parentheses the size of a little-endian integer. Keys are sorted by shard, then by
// bytes, so that equal states have equal encodings.
const (
	stateMagic  = "trivet state"
	stateFormat = 1 // of a state at level 0
	levelFormat = 2 // of a higher level: versions without levels reject it as newer
)

// Encode writes the state to w. Apply may go on meanwhile.
func (f *Frozen) Encode(w io.Writer) error {
	e := value.NewEncoder(w)
	e.Raw([]byte(stateMagic))
	if f.level == 0 {
		e.Byte(stateFormat)
	} else {
		e.Byte(levelFormat)
	}
	e.Fixed64(f.index)
	e.Fixed64(uint64(f.now))
	encodeOrigins(e, f.origins)
	for i := range sections {
		if sec := &sections[i]; sec.has(f) {
			e.Byte(sec.mark)
			sec.encode(e, f)
		}
	}
	for db := range f.dbs {
		if f.dbs[db].size > 0 {
			e.Byte(byte(db + 1))
			encodeKeyspace(e, &f.dbs[db])
		}
	}
	e.Byte(0)
	return e.Finish()
}

func encodeOrigins(e *value.Encoder, origins map[uint64]origin) {
	e.Uvarint(uint64(len(origins)))
	for _, id := range slices.Sorted(maps.Keys(origins)) {
		o := origins[id]
		e.Fixed64(id)
		e.Fixed32(o.life)
		e.Uvarint(o.seq)
		e.Uvarint(uint64(len(o.replies)))
		for _, v := range o.replies {
			e.Value(v)
		}
	}
}

func encodeKeyspace(e *value.Encoder, k *keyspace) {
	e.Uvarint(uint64(k.size))
	for o := range k.all() {
		e.String(o.key)
		encodeObject(e, o)
	}
}

// encodeObject writes a kind of its own for streams with groups or producers, and for
// hashes with fields that expire. Versions that do not know these stop there, and do not lose a part
// of the value.
func encodeObject(e *value.Encoder, o *object) {
	kind := o.kind
	s, ok := o.val().(*value.Stream)
	if ok && s.Groups.Len() > 0 {
		kind = kindGroupedStream
	}
	if ok && s.Producers.Has() {
		kind = kindProducedStream
	}
	if o.fieldsExpire() {
		kind = kindExpiringHash
	}
	e.Byte(byte(kind))
	e.Fixed64(uint64(o.expireAt()))
	e.Uvarint(o.rev)
	switch o.kind {
	case kindString, kindInteger:
		o.text().Encode(e)
	case kindClassic:
		e.Value(o.val().(resp.Value))
	default:
		o.val().(value.Container).Encode(e)
		if kind == kindGroupedStream || kind == kindProducedStream {
			s.EncodeGroups(e)
		}
		if kind == kindProducedStream {
			s.EncodeProducers(e)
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
	markLibraries  = 254
	markScripts    = 255
)

// sections are in the order in which they are written. The level is first, since the
// others depend on it. See stateMagic for the notation.
var sections = [...]section{
	// level(v)
	{markLevel, func(f *Frozen) bool { return f.level > 0 }, encodeLevel, decodeLevel},
	// n(v) { index(v) }: skipped entries
	{markSkipped, func(f *Frozen) bool { return len(f.skipped) > 0 }, encodeSkipped, decodeSkipped},
	// { rev(v) }: each database's last swap
	{markSwaps, (*Frozen).swapped, encodeSwaps, decodeSwaps},
	// floor(v) n(v) { db(1) key(s) index(v) }
	{markTombstones, func(f *Frozen) bool { return len(f.tombstones.all) > 0 || f.tombstones.floor > 0 }, encodeTombstones, decodeTombstones},
	// uses(v) n(v) { body(s) used(v) loaded(1) }: by SHA1
	{markScripts, func(f *Frozen) bool { return f.scripts.uses > 0 }, encodeScripts, decodeScripts},
	// n(v) { code(s) }: by name
	{markLibraries, func(f *Frozen) bool { return len(f.functions.libraries) > 0 }, encodeLibraries, decodeLibraries},
	// n(v) { name(s) value(s) }: by name
	{markSettings, func(f *Frozen) bool { return len(f.settings.values) > 0 }, encodeSettings, decodeSettings},
	// n(v) { name(s) n(v) { rule(s) } }: by name
	{markUsers, func(f *Frozen) bool { return !unchanged(f.users) }, encodeUsers, decodeUsers},
	// id(s) at(8) done(1) n(v) { part(s) }: a state that is being loaded
	{markLoading, func(f *Frozen) bool { return f.loading != nil }, encodeLoading, decodeLoading},
	// n(v) { origin(8) id(8) size(v) at(8) got(s) }
	{markLarge, func(f *Frozen) bool { return len(f.large) > 0 }, encodeLarge, decodeLarge},
	// n(v) { origin(8) life(4) id(v) seq(v) place+1(v) db(1) key(s) end(1) [expireAt(8)] elements }: see endBack
	{markDeliveries, func(f *Frozen) bool { return len(f.deliveries.list) > 0 }, encodeDeliveries, decodeDeliveries},
	// diskBase(v) memoryBase(v) takenAt(v) returns(v)
	{markShortage, func(f *Frozen) bool { return f.shortage != shortage{} }, encodeShortage, decodeShortage},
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

// Decode reads what Frozen.Encode wrote. Its errors wrap ErrDamaged, ErrNewer or an error
// of r.
func Decode(r io.Reader) (*State, error) {
	d := value.NewDecoder(r, ErrDamaged)
	s := NewState()
	if err := decodeHeader(d); err != nil {
		return nil, err
	}
	s.index = d.Fixed64()
	if s.now = int64(d.Fixed64()); s.now < 0 {
		d.Fail("time before 1970")
	}
	decodeOrigins(d, s)
	for mark := d.Byte(); mark != 0 && d.Err == nil; mark = d.Byte() {
		if sec := sectionOf(mark); sec != nil {
			sec.decode(d, s)
			continue
		}
		db := int(mark) - 1
		if db >= len(s.dbs) || s.dbs[db].size > 0 {
			d.Fail("database %d", db)
			break
		}
		decodeKeyspace(d, s, db)
	}
	d.Finish()
	if d.Err != nil {
		return nil, d.Err
	}
	return s, nil
}

func decodeHeader(d *value.Decoder) error {
	magic := d.Bytes(uint64(len(stateMagic)))
	format := d.Byte()
	switch {
	case d.Err != nil:
		return d.Err
	case string(magic) != stateMagic:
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
		o := origin{life: d.Fixed32(), seq: d.Uvarint()}
		for n := d.Uvarint(); n > 0 && d.Err == nil; n-- {
			o.replies = append(o.replies, d.Value())
		}
		if _, twice := s.origins[id]; twice {
			d.Fail("origin that comes twice")
		}
		s.origins[id] = o
	}
}

func decodeKeyspace(d *value.Decoder, s *State, db int) {
	k := &s.dbs[db]
	n := d.Uvarint()
	if n == 0 {
		d.Fail("empty database")
	}
	for ; n > 0 && d.Err == nil; n-- {
		key := []byte(d.String())
		o := decodeObject(d)
		if d.Err != nil {
			return
		}
		switch {
		case db == scheduleDB && (string(key) != string(scheduleKey) || o.kind != kindZSet):
			d.Fail("schedule that is none")
			return
		case db >= jobsDB && !isJobTable(string(key), o):
			d.Fail("jobs that are none")
			return
		case k.get(key) != nil:
			d.Fail("key that comes twice")
			return
		case o.rev > s.index || o.expireAt() < 0:
			d.Fail("key of another time")
			return
		case s.level < LevelAnswers && o.needsLevelAnswers():
			d.Fail("value of a later level")
			return
		}
		// put takes o for a change at the state's index; the key keeps the index of its
		// last one.
		kept, _ := k.put(s, key, o)
		s.accountDirty()
		kept.rev = o.rev
	}
}

func decodeObject(d *value.Decoder) *object {
	o := &object{kind: kind(d.Byte()), due: dueAt(int64(d.Fixed64()), ""), rev: d.Uvarint()}
	switch o.kind {
	case kindString:
		o.str = d.String()
	case kindInteger:
		o.str = d.String()
		if _, ok := num.Parse([]byte(o.str)); !ok {
			d.Fail("bad integer")
		}
	case kindClassic:
		o.box = boxed(d.Value())
	default:
		k, ok := containerKinds[o.kind]
		if ok {
			// 1 is the epoch in which a state begins, see NewStateAt.
			o.box = boxed(k.decode(d, 1))
			switch o.kind {
			case kindGroupedStream, kindProducedStream:
				o.kind = kindStream
			case kindExpiringHash:
				o.kind = kindHash
			}
		} else if d.Err == nil {
			d.Err = fmt.Errorf("value of kind %d: %w", o.kind, ErrNewer)
		}
	}
	return o
}
