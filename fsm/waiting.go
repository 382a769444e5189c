package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/commands/stream"
	"github.com/trivetdb/trivet/fsm/internal/exec"
)

// Elements returns the kind of a key's value, as far as clients wait for it, and the
// number of its elements. Now hides what has expired by then, like Request.Now.
func (s *State) Elements(db int, key string, now int64) (kind WaitKind, n int) {
	o := s.store.Keys.DBs[db].Live([]byte(key), s.readAt(now))
	if kind = exec.WaitKindOf(o); kind == WaitList || kind == WaitZSet {
		n = o.Length()
	}
	return kind, n
}

// Arrived reports whether key i of a WaitStream has a new entry.
func (s *State) Arrived(db int, w *Wait, i int, now int64) bool {
	return stream.Arrived(&s.store.Keys.DBs[db], w, i, s.readAt(now))
}

// Unread counts the entries that were not delivered to a consumer group yet, up to limit.
// Without such a group ok is false, and clients that wait for it get an error.
func (s *State) Unread(db int, key, group string, now int64, limit int) (n int, ok bool) {
	return stream.Unread(&s.store.Keys.DBs[db], key, group, s.readAt(now), limit)
}

// Claimable returns in how many milliseconds a client that waits with CLAIM should look
// again, 0 if there is an entry to claim now. What is delivered later can be claimed no
// earlier.
func (s *State) Claimable(db int, w *Wait, now int64) int64 {
	return stream.Claimable(&s.store.Keys.DBs[db], w, s.readAt(now))
}

// ClaimableNow counts the entries of one stream that a waiting client could claim now, up to limit.
func (s *State) ClaimableNow(db int, key string, w *Wait, now int64, limit int) (n int) {
	return stream.ClaimableNow(&s.store.Keys.DBs[db], key, w, s.readAt(now), limit)
}
