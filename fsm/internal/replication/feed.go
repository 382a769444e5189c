package replication

import (
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/value"
)

const (
	FeedLife  = 15 * 60 * 1000 // milliseconds that the feed stays on without a replica
	minBeat   = 500            // milliseconds between two heartbeats, at least
	idSize    = 40             // hexadecimal digits of a stream's ID
	MaxOffset = 1 << 62        // leaves room to add to an offset
)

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

	Cluster string // the identity under which replicas have got it, from level 5 on; "" if not known
	keptAt  int64  // when a replica was last attached, in milliseconds since 1970
}

// NewFeed returns a feed that continues the stream that has ended at previous, if that has an ID.
func NewFeed(id string, previous Position, now int64) Feed {
	return Feed{Position: Position{id, previous.Offset}, Previous: previous, keptAt: now}
}

// Keep notes that a replica is attached, if a heartbeat is due, and reports whether it is.
func (f *Feed) Keep(now int64) (due bool) {
	if due = now-f.keptAt >= minBeat; due {
		f.keptAt = now
	}
	return due
}

// Effects are what an entry has added to the feed.
type Effects struct {
	Feed         // before the bytes; its ID is "" if the feed is off
	Bytes []byte // valid until the next entry, or for good if they are over 1 MiB
	Last  bool   // the feed ends with them, or this node had no memory for them
}

func encodePosition(e *value.Encoder, p Position) {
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

// Valid reports whether p has an ID of 40 letters and digits, and an offset that is not negative.
func (p Position) Valid() bool {
	for _, c := range []byte(p.ID) {
		if (c < '0' || c > '9') && (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') {
			return false
		}
	}
	return len(p.ID) == idSize && p.Offset >= 0
}

// EncodeFeed writes a feed that is on, for a state at a level.
func EncodeFeed(e *value.Encoder, f *Feed, at uint64) {
	encodePosition(e, f.Position)
	encodePosition(e, f.Previous)
	if e.Uvarint(uint64(f.keptAt)); level.FeedIdentity.On(at) {
		e.String(f.Cluster)
	}
}

// DecodeFeed reads what EncodeFeed wrote, for a state at a level and a time.
func DecodeFeed(d *value.Decoder, f *Feed, at uint64, now int64) {
	again := f.ID != ""
	*f = Feed{Position: decodePosition(d), Previous: decodePosition(d), keptAt: int64(d.Uvarint())}
	if level.FeedIdentity.On(at) {
		f.Cluster = d.String()
	}
	if again || f.ID == "" || !level.Replication.On(at) || f.keptAt < 0 || f.keptAt > now {
		d.Fail("invalid record of the replication stream")
	}
}
