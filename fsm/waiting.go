package fsm

import (
	"cmp"
	"math"

	"github.com/trivetdb/trivet/fsm/internal/commands/stream"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
)

// maxUnread limits how many unread entries of a consumer group are counted.
const maxUnread = 1000

// An Offer divides what a key has among those that wait for it, in their order. It is valid while the state is locked.
type Offer struct {
	db      *keyspace.DB
	key     []byte
	now     int64
	paused  bool
	claimed int            // elements of a list or sorted set
	unread  map[string]int // entries that are not claimed, by consumer group
}

// Offer returns that of a key. Now hides what has expired by then, like Request.Now.
func (s *State) Offer(db int, key string, now int64) Offer { return s.offerAt(db, key, s.readAt(now)) }

func (s *State) offerAt(db int, key string, now int64) Offer {
	return Offer{db: s.store.Keys.DBs.At(db), key: []byte(key), now: now, paused: s.store.Settings.Paused(db, []byte(key))}
}

// HasElements reports whether the key is a list or a sorted set with more elements than are claimed.
func (o *Offer) HasElements() bool {
	held := o.db.Live(o.key, o.now)
	kind := exec.WaitKindOf(held)
	return (kind == WaitList || kind == WaitZSet) && !o.paused && held.Length() > o.claimed
}

// Has reports whether there is something for a waiter. If a consumer group is gone, that is its error.
func (o *Offer) Has(w *Wait) bool {
	if w.Kind == WaitGroup {
		return o.unreadBy(w.Group) > 0
	}
	return o.isOf(w.Kind) && o.HasElements()
}

// Claim sets aside what a waiter is about to take.
func (o *Offer) Claim(w *Wait) {
	if w.Kind == WaitGroup {
		left := o.unreadBy(w.Group)
		o.unread[w.Group] = left - int(min(cmp.Or(w.Count, maxUnread), maxUnread))
	} else if o.isOf(w.Kind) {
		o.claimed++
	}
}

func (o *Offer) isOf(kind WaitKind) bool { return exec.WaitKindOf(o.db.Live(o.key, o.now)) == kind }

// size is for a key that HasElements.
func (o *Offer) size() (elements, bytes int) {
	held := o.db.Live(o.key, o.now)
	return held.Length(), held.Bytes()
}

func (o *Offer) unreadBy(group string) int {
	if n, known := o.unread[group]; known {
		return n
	}
	n, exists := stream.Unread(o.db, string(o.key), group, o.now, maxUnread)
	if !exists {
		n = math.MaxInt32
	} else if o.paused {
		n = 0
	}
	if o.unread == nil {
		o.unread = map[string]int{}
	}
	o.unread[group] = n
	return n
}

// Arrived reports whether a key of a WaitStream has a new entry.
func (s *State) Arrived(db int, key string, w *Wait, now int64) bool {
	for i := range w.Keys {
		if string(w.Keys[i]) == key && stream.Arrived(s.store.Keys.DBs.At(db), w, i, s.readAt(now)) {
			return true
		}
	}
	return false
}

// Claimable returns in how many milliseconds a client that waits with CLAIM should look
// again, 0 if there is an entry to claim now. What is delivered later can be claimed no
// earlier.
func (s *State) Claimable(db int, w *Wait, now int64) int64 {
	return stream.Claimable(s.store.Keys.DBs.At(db), w, s.readAt(now))
}

// ClaimableNow counts the entries of one stream that a waiting client could claim now, up to limit.
func (s *State) ClaimableNow(db int, key string, w *Wait, now int64, limit int) (n int) {
	return stream.ClaimableNow(s.store.Keys.DBs.At(db), key, w, s.readAt(now), limit)
}
