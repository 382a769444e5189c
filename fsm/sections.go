package fsm

import (
	"fmt"
	"strings"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/internal/commands/admin"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/value"
)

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
	markFullDBs    = 190
	markMoreSwaps  = 192
	markStrikes    = 194
	markWaiters    = 196
	markSetback    = 198
	markFeed       = 201
	markLink       = 204
	markShortage   = 207
	markAllowance  = 208
	markTransit    = 209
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
	// { rev(v) }: the last swap of each of the first 16 databases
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
	// n(v) { origin(8) life(4) id(v) seq(v) place+1(v) db(1) key(s) end(1) [ExpireAt(8)] [end(1) destination(s)] elements }: see endBack
	{markDeliveries, func(f *Frozen) bool { return len(f.fields.Deliveries.List) > 0 },
		func(e *value.Encoder, f *Frozen) { f.fields.Deliveries.Encode(e) }, func(d *value.Decoder, s *State) { s.store.Deliveries.Decode(d, s.store.Level, s.store.Origins) }},
	// diskBase(v) memoryBase(v) takenAt(v) returns(v), and from level 5 on debt(8)
	{markShortage, func(f *Frozen) bool { return f.fields.Shortage != limits.Shortage{} },
		func(e *value.Encoder, f *Frozen) { f.fields.Shortage.Encode(e, f.fields.Level) }, func(d *value.Decoder, s *State) { s.store.Shortage.Decode(d, s.store.Level, s.store.Now) }},
	// bytes(8) until(8) db(1)
	{markTransit, func(f *Frozen) bool { return f.fields.Transit.Bytes > 0 },
		func(e *value.Encoder, f *Frozen) { f.fields.Transit.Encode(e) }, func(d *value.Decoder, s *State) { s.store.Transit.Decode(d, s.store.Level) }},
	// spent(8) limit(8) kept(8)
	{markAllowance, func(f *Frozen) bool { return f.fields.Allowance.Granted() },
		func(e *value.Encoder, f *Frozen) { f.fields.Allowance.Encode(e) }, func(d *value.Decoder, s *State) { s.store.Allowance.Decode(d) }},
	// id(s) offset(v) previous(s) end(v) keptAt(v), and from level 5 on cluster(s)
	{markFeed, func(f *Frozen) bool { return f.fields.Feeds() },
		func(e *value.Encoder, f *Frozen) { replication.EncodeFeed(e, &f.fields.Feed, f.fields.Level) },
		func(d *value.Decoder, s *State) { replication.DecodeFeed(d, &s.store.Feed, s.store.Level, s.store.Now) }},
	// addr(s) user(s) password(s) state(s) detail(s) id(s) offset(v) session(v) db(v) asOf(v) flags(v) [cluster(s) id(s) offset(v)]
	{markLink, func(f *Frozen) bool { return f.fields.Link.Session > 0 },
		func(e *value.Encoder, f *Frozen) { replication.EncodeLink(e, &f.fields.Link) },
		func(d *value.Decoder, s *State) { replication.DecodeLink(d, &s.store.Link, s.store.Level) }},
	// total(v) last(v) at(v)
	{markSetback, func(f *Frozen) bool { return f.fields.Setback.Total > 0 },
		func(e *value.Encoder, f *Frozen) { f.fields.Setback.Encode(e) }, func(d *value.Decoder, s *State) { s.store.Setback.Decode(d, s.store.Level) }},
	// n(v) { origin(8) life(4) number(v) db(1) command(s) flags(1) [key of its turn(s)] }: the oldest first
	{markWaiters, func(f *Frozen) bool { return len(f.waiters) > 0 }, encodeWaiters, decodeWaiters},
	// n(v) { hash(8) count(v) at(8) }
	{markStrikes, func(f *Frozen) bool { return len(f.fields.Strikes) > 0 },
		func(e *value.Encoder, f *Frozen) { f.fields.Strikes.Encode(e) }, func(d *value.Decoder, s *State) { s.store.Strikes.Decode(d, s.store.Level) }},
	// n(v) { db(1) rev(v) }: the last swaps of the other databases
	{markMoreSwaps, func(f *Frozen) bool { return f.keys.SwappedFurther() != nil },
		func(e *value.Encoder, f *Frozen) { f.keys.EncodeFurtherSwaps(e) }, func(d *value.Decoder, s *State) { s.store.Keys.DecodeFurtherSwaps(d) }},
	// n(v) { db(1) base(v) queued(v) }
	{markFullDBs, func(f *Frozen) bool { return len(f.fields.FullDatabases) > 0 },
		func(e *value.Encoder, f *Frozen) { f.fields.FullDatabases.Encode(e) }, func(d *value.Decoder, s *State) { s.store.FullDatabases.Decode(d, s.store.Level) }},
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

func encodeLevel(e *value.Encoder, f *Frozen) { e.Uvarint(f.fields.Level) }

func decodeLevel(d *value.Decoder, s *State) {
	again := s.store.Level > 0
	switch s.store.Level = d.Uvarint(); {
	case d.Err != nil:
	case again || s.store.Level == 0:
		d.Fail("level that is wrong")
	case s.store.Level > NewestLevel:
		d.Err = fmt.Errorf("state of level %d of the cluster, past %d: %w", s.store.Level, NewestLevel, ErrNewer)
	}
}

func encodeUsers(e *value.Encoder, f *Frozen) {
	e.Uvarint(uint64(len(f.fields.Users.Names())))
	for _, name := range f.fields.Users.Names() {
		rules := f.fields.Users.Get(name).Rules()
		e.String(name)
		e.Uvarint(uint64(len(rules)))
		for _, rule := range rules {
			e.String(rule)
		}
	}
}

// unchanged reports whether there is only the default user, as it is in an empty state.
func unchanged(users *acl.Users) bool {
	return len(users.Names()) == 1 && admin.SameRules(users, acl.NewUsers(), acl.Default)
}

func decodeUsers(d *value.Decoder, s *State) {
	users := &acl.Users{}
	last := ""
	for n, i := d.Uvarint(), uint64(0); i < n && d.Err == nil; i++ {
		name := d.String()
		var rules []string
		for n := d.Uvarint(); n > 0 && d.Err == nil; n-- {
			rules = append(rules, d.String())
		}
		if d.Err != nil {
			return
		}
		var fault string
		if users, fault = users.Edit(name, rules, nil); fault != "" || i > 0 && name <= last {
			d.Fail("user that is wrong")
			return
		}
		if strings.Join(users.Get(name).Rules(), "\x00") != strings.Join(rules, "\x00") {
			d.Fail("user that is not as it was written")
		}
		last = name
	}
	if d.Err == nil && (users.Get(acl.Default) == nil || unchanged(users)) {
		d.Fail("list of users that is wrong")
		return
	}
	s.store.Users = users
}
