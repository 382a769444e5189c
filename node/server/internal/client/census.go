package client

import (
	"encoding/binary"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/resp"
)

// AskCounts asks for OwnCounts. It is not a command.
const AskCounts = "COUNTS"

// OwnCounts returns the number of clients of this node, the number of blocked ones, and
// lists of digests of the keys that these wait for: of all keys, and of those whose
// deletion ends the wait. Last comes 1 if the node is not paused.
func (r *Registry) OwnCounts() resp.Value {
	all, gone := map[uint64]bool{}, map[uint64]bool{} // many clients may wait for the same keys
	var name []byte
	for _, c := range r.unordered() {
		b := c.Blocked.Load()
		if b == nil || b.Row == nil {
			continue
		}
		w, _ := b.Row.Command.Handler.Wait(b.Args)
		for _, key := range w.Keys {
			name = append(binary.AppendUvarint(name[:0], uint64(b.DB)), key...)
			digest := xxhash.Sum64(name)
			all[digest] = true
			if w.Kind == fsm.WaitGroup {
				gone[digest] = true
			}
		}
	}
	unpaused := resp.Int(1)
	if _, rest := r.Pause.Left(); rest > 0 {
		unpaused = resp.Int(0)
	}
	return resp.List(resp.Int(int64(r.Total())), resp.Int(r.Counts.Blocked.Load()), listOf(all), listOf(gone), unpaused)
}

func listOf(digests map[uint64]bool) resp.Value {
	list := resp.List()
	for digest := range digests {
		list.Elems = append(list.Elems, resp.Int(int64(digest)))
	}
	return list
}

var askCounts = [][]byte{[]byte(AskCounts)}

// unpausedIn counts the answers to AskCounts that say that their node is not paused.
func unpausedIn(answers []resp.Value) (n int) {
	for _, v := range answers {
		if len(v.Elems) > 4 {
			n += int(v.Elems[4].Int)
		}
	}
	return n
}

// pausedIn counts those that say that it is. An older version says neither.
func pausedIn(answers []resp.Value) (n int) {
	for _, v := range answers {
		if len(v.Elems) > 4 && v.Elems[4].Int == 0 {
			n++
		}
	}
	return n
}

// distinctAt counts the different integers in the lists at a place in the answers.
func distinctAt(answers []resp.Value, at int) int {
	found := map[int64]bool{}
	for _, v := range answers {
		if len(v.Elems) > at {
			for _, e := range v.Elems[at].Elems {
				found[e.Int] = true
			}
		}
	}
	return len(found)
}

// A Census counts clients. The first group of fields is about all nodes, the rest about this one.
type Census struct {
	Connected, Blocked          int64
	BlockingKeys, BlockingNoKey int // keys that clients wait for, and those whose deletion ends the wait
	UnpausedNodes               int // without those that are known to be down, but with those that do not answer
	PausedNodes, SilentNodes    int // silent ones may be running, but do not answer

	NodeConnected, NodeBlocked           int64
	MaxInput, MaxOutput                  int64 // the largest buffers, in bytes
	Subscribers, Watchers, Active, Timed int   // Timed ones are blocked with a timeout
	WatchedKeys                          int
	Paused                               string // none, write or all
	PausedFor                            time.Duration
}

// activeTime is how long a client counts as active after it has sent something, as in Redis.
const activeTime = 512 * time.Millisecond

// Census counts the clients for INFO. It asks the other members for theirs.
func (r *Registry) Census(asker *Conn) Census {
	own := r.OwnCounts()
	others, silent := asker.elsewhere(askCounts)
	answers := append([]resp.Value{own}, others...)
	all := Sum(answers)
	n := Census{
		Connected: all.Elems[0].Int, Blocked: all.Elems[1].Int, BlockingKeys: distinctAt(answers, 2), BlockingNoKey: distinctAt(answers, 3),
		NodeConnected: own.Elems[0].Int, NodeBlocked: own.Elems[1].Int,
	}
	n.UnpausedNodes = unpausedIn(answers) + silent
	n.PausedNodes, n.SilentNodes = pausedIn(answers), silent
	n.Paused, n.PausedFor = r.Pause.Left()
	keys, since := map[Key]bool{}, time.Now().Add(-activeTime).UnixMilli()
	for _, c := range r.unordered() {
		n.MaxInput = max(n.MaxInput, c.Gauges.buffer.Load(), c.Usage.Get(budget.Requests))
		n.MaxOutput = max(n.MaxOutput, int64(c.Out.Len()))
		if b := c.Blocked.Load(); b != nil && !b.Until.IsZero() {
			n.Timed++
		}
		watched := c.Gauges.WatchedKeys()
		for _, w := range watched {
			keys[w.Key] = true
		}
		if len(watched) > 0 {
			n.Watchers++
		}
		if c.Gauges.Subscribes() {
			n.Subscribers++
		}
		if c.Gauges.Active.Load() >= since {
			n.Active++
		}
	}
	n.WatchedKeys = len(keys)
	return n
}
