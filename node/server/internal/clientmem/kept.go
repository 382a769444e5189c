package clientmem

import (
	"cmp"
	"slices"
	"sync/atomic"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/counters"
	"github.com/trivetdb/trivet/resp"
)

const (
	// waitBytes is about what a blocked client takes for each key that it waits for.
	waitBytes = 128
	// leastKept is what a client may keep without ever being closed for it.
	leastKept = 16 << 10
	// The 32nds of the memory that subscriptions get in any case, and at most. To give them back takes some more.
	leastSubscribed, mostSubscribed = 3, 14
)

var errNoRoom = spec.ErrorID("subscriptions").Reply()

// A keeping is the memory that clients keep while they are idle: subscriptions, and the keys of blocking commands.
// Nobody could wait for that to come back, so it is in no budget. Like connections, it gets what the heap leaves.
type keeping struct {
	gauge      pressure.Gauge
	subscribed atomic.Int64 // bytes
	shedAt     uint64       // the collection after which clients were last closed; only for shed
}

// fits reports whether there is memory for so many more bytes of subscriptions.
func (k *keeping) fits(bytes int64) bool {
	total := k.subscribed.Load() + bytes
	if k.gauge.Heap == nil || total <= k.share(leastSubscribed) {
		return true
	}
	return total <= k.share(mostSubscribed) && k.gauge.LevelOf(k.gauge.Read().Live+bytes) < pressure.Tight
}

func (k *keeping) share(parts int64) int64 { return k.gauge.Memory / 32 * parts }

// keptBy returns about how many bytes a client keeps.
func keptBy(conn *client.Conn) int64 {
	bytes := conn.Gauges.Subscribed.Load()
	if b := conn.Blocked.Load(); b != nil {
		bytes += int64(len(b.Args)) * waitBytes
	}
	return bytes
}

// shed closes the clients that keep the most, once the heap has grown into their memory. They hold no job. So many bytes are in use.
func (k *keeping) shed(conns *client.Registry, used int64) {
	from, spared := pressure.Critical, k.share(assuredShare)
	if k.subscribed.Load() > k.share(leastSubscribed) { // that much takes long to give back
		from, spared = pressure.Short, k.share(leastSubscribed)
	}
	collections := k.gauge.Read().Collections
	if k.gauge.LevelOf(used) < from || collections <= k.shedAt+1 { // one that had begun has still seen their memory
		return
	}
	type keeper struct {
		conn  *client.Conn
		bytes int64
	}
	var keepers []keeper
	var total int64
	for _, conn := range slices.Backward(conns.List()) {
		if bytes := keptBy(conn); bytes > leastKept && !conn.Exempt() && !conn.Usage.Ended() {
			keepers, total = append(keepers, keeper{conn, bytes}), total+bytes
		}
	}
	slices.SortStableFunc(keepers, func(a, b keeper) int { return cmp.Compare(b.bytes, a.bytes) })
	for _, next := range keepers {
		if total <= spared || k.gauge.LevelOf(used) < from-1 {
			return
		}
		next.conn.EndFor(counters.EndedByMemory)
		total, used, k.shedAt = total-next.bytes, used-next.bytes, collections
	}
}

// CannotSubscribe returns an error if the node has no memory for more subscriptions, which take so many bytes.
func (c *Client) CannotSubscribe(bytes int) resp.Value {
	if c.conn.Exempt() || c.pool.keeping.fits(int64(bytes)) {
		return resp.Nil
	}
	return errNoRoom
}

// CountSubscriptions says how many bytes the client's subscriptions take.
func (c *Client) CountSubscriptions(bytes int) {
	if before := c.conn.Gauges.Subscribed.Load(); before != int64(bytes) {
		c.conn.Gauges.Subscribed.Store(int64(bytes))
		c.pool.keeping.subscribed.Add(int64(bytes) - before)
	}
}
