package replication

import (
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/value"
)

// FeedLife is how many milliseconds the feed stays on without a replica.
const FeedLife = 15 * 60 * 1000

// ReplicationIDSize is the length of an ID, which is hexadecimal.
const ReplicationIDSize = 40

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
	KeptAt  int64  // when a replica was last attached, in milliseconds since 1970
}

// On reports whether the feed is on.
func (f *Feed) On() bool { return f.ID != "" }

// Effects are what an entry has added to the feed.
type Effects struct {
	Feed         // before the bytes; its ID is "" if the feed is off
	Bytes []byte // valid until the next entry
	Last  bool   // the feed ends with them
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

// MaxOffset leaves room to add to an offset.
const MaxOffset = 1 << 62

// Valid reports whether p has an ID of 40 letters and digits, and an offset that is not negative.
func (p Position) Valid() bool {
	for _, c := range []byte(p.ID) {
		if (c < '0' || c > '9') && (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') {
			return false
		}
	}
	return len(p.ID) == ReplicationIDSize && p.Offset >= 0
}

// EncodeFeed writes a feed that is on, for a state at a level.
func EncodeFeed(e *value.Encoder, f *Feed, at uint64) {
	encodePosition(e, f.Position)
	encodePosition(e, f.Previous)
	if e.Uvarint(uint64(f.KeptAt)); level.FeedIdentity.On(at) {
		e.String(f.Cluster)
	}
}

// DecodeFeed reads what EncodeFeed wrote, for a state at a level and a time.
func DecodeFeed(d *value.Decoder, f *Feed, at uint64, now int64) {
	again := f.On()
	*f = Feed{Position: decodePosition(d), Previous: decodePosition(d), KeptAt: int64(d.Uvarint())}
	if level.FeedIdentity.On(at) {
		f.Cluster = d.String()
	}
	if again || !f.On() || !level.Replication.On(at) || f.KeptAt < 0 || f.KeptAt > now {
		d.Fail("invalid record of the replication stream")
	}
}
