package fsm

import (
	"fmt"

	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// The feed is the replication stream that external replicas follow. Its ID and offset are replicated, so
// all nodes produce the same bytes, and a replica can resume at any of them. It is off until one asks.
var feedCode = code{"FEED|KEEP": feedKeep, "FEED|OPEN": feedOpen}

const (
	// feedLife is how many milliseconds the feed stays on without a replica.
	feedLife = 15 * 60 * 1000
	// minBeat is the least time between two heartbeats, in milliseconds.
	minBeat = 500
	// replicationIDSize is the length of an ID, which is hexadecimal.
	replicationIDSize = 40
)

var errFeedSyncing = resp.Err("NOMASTERLINK Can't SYNC while not connected with my master")

// A Position is a place in a replication stream: so many bytes after its start.
type Position struct {
	ID     string // "" for none
	Offset int64
}

// A Feed says where the feed is. Its ID is "" while it is off.
type Feed struct {
	Position
	// Previous is the end of the stream that this one continues, after a promotion.
	Previous Position

	cluster string // the identity under which replicas have got it, from level 5 on; "" if not known
	keptAt  int64  // when a replica was last attached, in milliseconds since 1970
}

func (f *Feed) on() bool { return f.ID != "" }

// Feed returns where the feed is after the last entry.
func (s *State) Feed() Feed { return s.feed }

// Feed returns where the feed was when the view was taken.
func (f *Frozen) Feed() Feed { return f.feed }

// Effects are what an entry has added to the feed.
type Effects struct {
	Feed         // before the bytes; its ID is "" if the feed is off
	Bytes []byte // valid until the next entry
	Last  bool   // the feed ends with them
}

// Effects returns those of the last entry.
func (s *State) Effects() Effects {
	return Effects{s.effects.from, s.effects.buf, s.effects.ending != goesOn}
}

// startFeed turns the feed on. It continues the stream that has ended at previous, if that has an ID.
func (tx *Tx) startFeed(previous Position) {
	id := fmt.Sprintf("%016x%016x%08x", tx.chance.next(), tx.chance.next(), uint32(tx.chance.next()))
	tx.st.feed = Feed{Position: Position{id, previous.Offset}, Previous: previous, keptAt: tx.now}
}

// feedKeep is sent each second by nodes that have a replica. It adds a heartbeat with the time.
func feedKeep(tx *Tx, args [][]byte) resp.Value {
	s := tx.st
	switch {
	case !tx.Has(level.Replication):
		return errs.Syntax
	case len(args[1]) > 0 && string(args[1]) != s.feed.ID: // that stream has ended
	case s.link.Loading:
		return errFeedSyncing
	case !s.feed.on():
		tx.startFeed(Position{})
	case tx.now-s.feed.keptAt >= minBeat:
		s.feed.keptAt = tx.now
		tx.emit(noteWords, noteTime, tx.now)
	}
	return resp.OK
}

var errFeedRecovered = spec.ErrorID("sync-recovered").Reply()

// feedOpen turns the feed on for a replica, and takes the cluster's identity. A recovery changes that, and may drop
// writes that replicas have. Their offsets then mean nothing, so the feed ends.
func feedOpen(tx *Tx, args [][]byte) resp.Value {
	s, cluster := tx.st, string(args[1])
	switch {
	case !tx.Has(level.FeedIdentity) || cluster == "" || len(cluster) > maxClusterID:
		return errs.Syntax
	case s.feed.cluster != "" && s.feed.cluster != cluster:
		s.effects.ending = cutOff
		return errFeedRecovered
	}
	v := feedKeep(tx, [][]byte{nil, nil})
	if !v.IsError() {
		s.feed.cluster = cluster
	}
	return v
}

// beginEffects is called at the start of an entry.
func (s *State) beginEffects() {
	if s.feed.on() && s.now-s.feed.keptAt > feedLife {
		s.feed = Feed{}
	}
	s.effects.reset(settings.NodeMemoryOf(s.settings))
}

// endEffects advances the feed at the end of an entry.
func (s *State) endEffects() {
	r := &s.effects
	if r.ending == cutOff {
		r.buf = nil
	}
	r.from = s.feed
	s.feed.Offset += int64(len(r.buf))
	if r.ending == handedOver && s.link.follows() && s.link.ID == "" && !s.link.Loading {
		s.link.Position = s.feed.Position
	}
	if r.ending != goesOn {
		s.feed = Feed{}
	}
}

func (p Position) encode(e *value.Encoder) {
	e.String(p.ID)
	e.Uvarint(uint64(p.Offset))
}

func decodePosition(d *value.Decoder) Position {
	p := Position{d.String(), int64(d.Uvarint())}
	if p != (Position{}) && !p.Valid() {
		d.Fail("invalid position in a replication stream")
	}
	return p
}

// maxOffset leaves room to add to an offset.
const maxOffset = 1 << 62

// Valid reports whether p has an ID of 40 letters and digits, and an offset that is not negative.
func (p Position) Valid() bool {
	for _, c := range []byte(p.ID) {
		if (c < '0' || c > '9') && (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') {
			return false
		}
	}
	return len(p.ID) == replicationIDSize && p.Offset >= 0
}

func encodeFeed(e *value.Encoder, f *Frozen) {
	f.feed.Position.encode(e)
	f.feed.Previous.encode(e)
	if e.Uvarint(uint64(f.feed.keptAt)); level.FeedIdentity.On(f.level) {
		e.String(f.feed.cluster)
	}
}

func decodeFeed(d *value.Decoder, s *State) {
	again := s.feed.on()
	s.feed = Feed{Position: decodePosition(d), Previous: decodePosition(d), keptAt: int64(d.Uvarint())}
	if level.FeedIdentity.On(s.level) {
		s.feed.cluster = d.String()
	}
	if again || !s.feed.on() || !level.Replication.On(s.level) || s.feed.keptAt < 0 || s.feed.keptAt > s.now {
		d.Fail("invalid record of the replication stream")
	}
}
