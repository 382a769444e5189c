package stream

import (
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// waitForEntries returns what XREAD or XREADGROUP waits for. An invalid ID counts as the
// highest one; the first attempt has already replied with the error.
func waitForEntries(args [][]byte) (w exec.Wait, fail resp.Value) {
	opt, fail := parseXRead(args, true, 0)
	if fail.IsError() {
		return w, fail
	}
	w = exec.Wait{Keys: opt.keys, Kind: exec.WaitStream, Timeout: max(0, opt.block)}
	if opt.ofGroup {
		w.Kind, w.Group, w.Count = exec.WaitGroup, string(opt.group), max(0, opt.count)
		w.Claims, w.MinIdle = opt.claims, opt.minIdle
		return w, resp.Nil
	}
	var read exec.Tx // parses as the newest level does
	for _, arg := range opt.ids {
		id, ok := parseID(&read, arg, 0)
		if string(arg) == "+" { // any entry
			id = value.StreamID{}
		} else if !ok {
			id = value.MaxStreamID
		}
		w.After = append(w.After, id)
	}
	return w, resp.Nil
}

// LastIDs returns the argument positions of each $ in an XREAD and of the keys they belong
// to. The node replaces $ by the last ID at the time when the client began to wait.
func LastIDs(args [][]byte) (keys, ids []int) {
	opt, fail := parseXRead(args, true, 0)
	if fail.IsError() || opt.ofGroup {
		return nil, nil
	}
	first := len(args) - len(opt.ids)
	for i, id := range opt.ids {
		if string(id) == "$" {
			keys, ids = append(keys, first-len(opt.keys)+i), append(ids, first+i)
		}
	}
	return keys, ids
}

// liveStream returns the stream at a key, outside of any command.
func liveStream(db *keyspace.DB, key []byte, now int64) (*value.Stream, bool) {
	if o := db.Live(key, now); o != nil && o.Kind == keyspace.Stream {
		return o.Value().(*value.Stream), true
	}
	return nil, false
}

// readBlocks reports whether XREAD or XREADGROUP has BLOCK.
func readBlocks(args [][]byte) bool {
	opt, fail := parseXRead(args, true, 0)
	return !fail.IsError() && opt.block >= 0
}

// Arrived is fsm.State.Arrived for one database.
func Arrived(db *keyspace.DB, w *exec.Wait, i int, now int64) bool {
	st, ok := liveStream(db, w.Keys[i], now)
	return ok && st.Size() > 0 && w.After[i].Less(st.Edge(true).ID)
}

// Unread counts the entries that were not delivered to a consumer group yet, up to limit. Ok says that there is such a group.
func Unread(db *keyspace.DB, key, group string, now int64, limit int) (n int, ok bool) {
	st, ok := liveStream(db, []byte(key), now)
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

// Claimable is fsm.State.Claimable for one database.
func Claimable(db *keyspace.DB, w *exec.Wait, now int64) int64 {
	least := max(1, w.MinIdle)
	for _, key := range w.Keys {
		eachClaimable(db, key, w, now, func(in int64) bool {
			least = min(least, in)
			return false
		})
	}
	return least
}

// ClaimableNow is fsm.State.ClaimableNow for one database.
func ClaimableNow(db *keyspace.DB, key string, w *exec.Wait, now int64, limit int) (n int) {
	eachClaimable(db, []byte(key), w, now, func(in int64) bool {
		if in == 0 {
			n++
		}
		return in == 0 && n < limit
	})
	return n
}

// eachClaimable calls f with the milliseconds until each pending entry can be claimed, the least
// first. A deleted entry counts until a CLAIM has found it.
func eachClaimable(db *keyspace.DB, key []byte, w *exec.Wait, now int64, f func(in int64) bool) {
	st, ok := liveStream(db, key, now)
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
