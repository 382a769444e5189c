package client

import (
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/counters"
	"github.com/trivetdb/trivet/resp"
)

// Push sends a message to the client, and ends a client that does not read its messages.
// Any goroutine may call it. It implements pubsub.Subscriber.
func (c *Conn) Push(v resp.Value) {
	c.mu.Lock()
	dialect := c.Who.Dialect
	c.mu.Unlock()
	n := c.Out.Push(v, dialect)
	if most := c.all.MaxMessages.Load(); most > 0 && int64(n) > most {
		c.EndFor(counters.EndedByReplies)
	}
	if c.Usage.Get(budget.Messages) > 0 && !c.Exempt() {
		c.all.endFlood()
	}
}

// StartPushes must be called before other goroutines may Push.
func (c *Conn) StartPushes() { c.Out.StartRelay(c.Ctx.Done()) }

// HoldPushes keeps messages back until the next replies are queued. A client reads what its
// own writes cause after the reply, never in the middle of EXEC's, and that a key has changed
// after the value that it had before.
func (c *Conn) HoldPushes() {
	if c.Out.Relays() {
		c.held = true
		c.Out.Hold()
	}
}

// ReleasePushes ends HoldPushes. It does nothing if nothing was held.
func (c *Conn) ReleasePushes() {
	if c.held {
		c.held = false
		c.Out.Release(c.Who.Dialect)
	}
}

// HoldAllPushes is HoldPushes even for a client that gets none yet, since another may redirect to it meanwhile. It
// reports false if they are held already.
func (c *Conn) HoldAllPushes() bool {
	if c.held {
		return false
	}
	c.held = true
	c.Out.Hold()
	return true
}

// EndFlooded ends the subscribers that are furthest behind whenever unread messages take too much.
// Those come from the log, which waits for no client.
func (r *Registry) EndFlooded() {
	for {
		select {
		case <-r.Budget.Over():
		case <-r.Ctx.Done():
			return
		}
		r.endFlood()
	}
}

// endFlood is also called by those who send messages, so that they cannot outrun it.
func (r *Registry) endFlood() {
	for r.Budget.Flooded() {
		var last *Conn
		most := 0
		for _, c := range r.List() {
			if n := c.Out.Len() - int(c.Usage.Get(budget.Replies)); n > most && c.Out.Relays() && !c.Exempt() && !c.Usage.Ended() {
				last, most = c, n
			}
		}
		if last == nil {
			return
		}
		last.EndFor(counters.EndedByMemory)
	}
}
