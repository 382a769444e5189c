package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// Elements returns the kind of a key's value, as far as clients wait for it, and the
// number of its elements. Now hides what has expired by then, like Request.Now.
func (s *State) Elements(db int, key string, now int64) (kind exec.WaitKind, n int) {
	o := s.store.Keys.DBs[db].Live([]byte(key), max(s.store.Now, now))
	if kind = exec.WaitKindOf(o); kind == exec.WaitList || kind == exec.WaitZSet {
		n = o.Length()
	}
	return kind, n
}

// Arrived reports whether key i of a WaitStream has a new entry.
func (s *State) Arrived(db int, w *exec.Wait, i int, now int64) bool {
	now = max(s.store.Now, now)
	st, ok := liveStream(&s.store.Keys.DBs[db], w.Keys[i], now)
	return ok && st.Size() > 0 && w.After[i].Less(st.Edge(true).ID)
}

// Unread counts the entries that were not delivered to a consumer group yet, up to limit.
// Without such a group ok is false, and clients that wait for it get an error.
func (s *State) Unread(db int, key, group string, now int64, limit int) (n int, ok bool) {
	now = max(s.store.Now, now)
	st, ok := liveStream(&s.store.Keys.DBs[db], []byte(key), now)
	if !ok {
		return 0, false
	}
	g := st.Groups.Get(value.Name(group))
	if g == nil {
		return 0, false
	}
	if from, more := g.Last.Next(); more {
		st.Each(from, value.MaxStreamID, false, func(*value.StreamEntry) bool {
			n++
			return n < limit
		})
	}
	return n, true
}

// Claimable returns in how many milliseconds a client that waits with CLAIM should look
// again, 0 if there is an entry to claim now. What is delivered later can be claimed no
// earlier.
func (s *State) Claimable(db int, w *exec.Wait, now int64) int64 {
	least := max(1, w.MinIdle)
	for _, key := range w.Keys {
		s.eachClaimable(db, key, w, now, func(in int64) bool {
			least = min(least, in)
			return false
		})
	}
	return least
}

// ClaimableNow counts the entries of one stream that a waiting client could claim now, up to limit.
func (s *State) ClaimableNow(db int, key string, w *exec.Wait, now int64, limit int) (n int) {
	s.eachClaimable(db, []byte(key), w, now, func(in int64) bool {
		if in == 0 {
			n++
		}
		return in == 0 && n < limit
	})
	return n
}

// eachClaimable calls f with the milliseconds until each pending entry can be claimed, the least
// first. A deleted entry counts until a CLAIM has found it.
func (s *State) eachClaimable(db int, key []byte, w *exec.Wait, now int64, f func(in int64) bool) {
	now = max(s.store.Now, now)
	st, ok := liveStream(&s.store.Keys.DBs[db], key, now)
	if !ok || st.Group([]byte(w.Group)) == nil {
		return
	}
	g, beyond := st.Group([]byte(w.Group)), 0
	g.Pending.Oldest(now, func(id value.StreamID) bool {
		if st.Last.Less(id) { // it has no entry, and CLAIM cannot skip it
			beyond++
			return beyond < maxSkipped
		}
		return f(max(0, g.Pending.Get(id).At-(now-w.MinIdle)))
	})
}

// Waits reports whether a command may block with these arguments. Some commands with the
// Blocking flag only do so on request, others never do here.
func Waits(c *exec.Command, args [][]byte) bool {
	return c != nil && exec.HandlerOf(c).Wait != nil && (exec.HandlerOf(c).Blocks == nil || exec.HandlerOf(c).Blocks(args))
}

// WaitOf returns what a blocking command waits for, or the error reply to its arguments.
func WaitOf(c *exec.Command, args [][]byte) (w exec.Wait, fail resp.Value) {
	return exec.HandlerOf(c).Wait(args)
}
