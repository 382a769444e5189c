package feed

import (
	"context"
	"strings"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/node/server/internal/tracking"
	"github.com/trivetdb/trivet/resp"
)

// invalidations is the channel by which clients that speak RESP2 get them.
const invalidations = "__redis__:invalidate"

// Tracks reports whether some client wants to know which keys change.
func (f *Service) Tracks() bool { return f.Tracked.Active() > 0 }

// TrackedReads returns the argument of fsm.State.TrackReads for the next entry.
func (f *Service) TrackedReads() func(fingerprint uint64) bool { return f.Tracked.Expected() }

// Changed tells clients of keys that were changed or deleted. The node calls it before
// anybody can read the new values.
func (f *Service) Changed(touched []fsm.Signal) {
	f.shrinkTracked()
	f.Tracked.Changed(touched)
}

// CheckTracking has clients drop all their copies if this node cannot catch up with the cluster, since it then
// misses changes. Call it regularly.
func (f *Service) CheckTracking(ctx context.Context) {
	if !f.Tracks() {
		return
	}
	if _, err := f.clients.Backend.CatchUp(ctx, true); err != nil {
		f.Tracked.InvalidateAll()
	}
}

// shrinkTracked treats the tracking table as the cache that it is. Call it before the table may grow.
func (f *Service) shrinkTracked() {
	if f.views.Gauge.Level() >= pressure.Short {
		f.Tracked.Shrink()
	}
}

// invalidate tells the client, or the one it redirects to, of changed keys; resp.Nil means
// all. The table of tracked keys calls it under its lock.
func (c *Client) invalidate(keys resp.Value) {
	to, message := c.conn, []resp.Value{resp.Str("invalidate"), keys}
	if id := c.Tracking.Redirect; id != 0 {
		if to = c.all.listener(id); to == nil {
			c.conn.Gauges.BrokenRedirect.Store(true)
			to, message = c.conn, []resp.Value{resp.Str("tracking-redir-broken"), resp.Int(id)}
		}
	}
	switch {
	case to.Identity().Dialect == resp.RESP3:
		to.Push(resp.Value{Kind: resp.Push, Elems: message})
	case to.ID == c.Tracking.Redirect && to.Gauges.Subscribes():
		to.Push(resp.Value{Kind: resp.Push, Elems: []resp.Value{resp.Str("message"), resp.Str(invalidations), keys}})
	}
}

// listener returns the session with an ID, or nil if its client reads no more messages.
func (f *Service) listener(id int64) *client.Conn {
	if to := f.clients.Find(id); to != nil && to.Listens() {
		return to
	}
	return nil
}

// TrackRead has the keys of a read on this node tracked.
func (c *Client) TrackRead(req *fsm.Request) {
	req.Seen = c.conn.HoldPushes // the client hears of a change after the reply that it makes stale
	if c.Tracking.Wants() {
		req.OnRead = func(key []byte) {
			c.conn.HoldPushes() // a full table invalidates at once
			c.all.shrinkTracked()
			c.all.Tracked.Read(&c.Tracking, []string{string(key)})
		}
	}
}

// TrackLogged has the keys tracked that a command is about to read in the log: a script, or a
// read in a transaction. The caller must follow up with AwaitInvalidations.
func (c *Client) TrackLogged(r *command.Row, args [][]byte) {
	if c.Tracking.Wants() && (r.RunsLua() || r.Flags&spec.Read != 0) {
		c.all.Tracked.Expect(&c.Tracking, fsm.Fingerprint(args))
	}
}

// AwaitInvalidations waits until this node has applied what a tracking client has written, which a
// follower may do after it has the replies. The keys that were read are tracked by then, and the
// invalidations of the client's own writes leave together with the replies. Err is that of the write.
func (c *Client) AwaitInvalidations(err error) {
	if !c.Tracking.On {
		return
	}
	if err == nil {
		if _, err := c.all.clients.Backend.CatchUp(c.conn.Ctx, false); err != nil {
			c.invalidate(resp.Nil)
		}
	}
	c.all.Tracked.EndExpecting(&c.Tracking)
}

func clientCaching(c *Client, args [][]byte) resp.Value {
	t := &c.Tracking
	switch {
	case !t.On:
		return errCaching
	case resp.Is(args[2], "YES") && !t.OptIn:
		return errCachingYes
	case resp.Is(args[2], "NO") && !t.OptOut:
		return errCachingNo
	case !resp.Is(args[2], "YES") && !resp.Is(args[2], "NO"):
		return reply.Syntax
	}
	t.Caching = true
	return resp.OK
}

// EndCaching is called after each command, even a refused one: CLIENT CACHING holds for the next
// command other than CLIENT, or for a whole transaction.
func (c *Client) EndCaching(r *command.Row) {
	t := &c.Tracking
	if t.Caching && !c.conn.Gauges.InTx.Load() && (r == nil || !strings.HasPrefix(r.Name, "CLIENT|")) {
		t.Caching = false
	}
}

func clientGetRedir(c *Client, _ [][]byte) resp.Value {
	if !c.Tracking.On {
		return resp.Int(-1)
	}
	return resp.Int(c.Tracking.Redirect)
}

// clientTracking turns tracking on or off for this connection. The table decides what it is
// told; see package tracking.
func clientTracking(c *Client, args [][]byte) resp.Value {
	o, fail := c.parseTracking(args[3:])
	switch {
	case fail.IsError():
		return fail
	case resp.Is(args[2], "OFF"):
		c.all.Tracked.Stop(&c.Tracking)
		return resp.OK
	case !resp.Is(args[2], "ON"):
		return reply.Syntax
	}
	if fail := c.Tracking.Check(&o); fail.IsError() {
		return fail
	}
	c.conn.StartPushes()
	if to := c.all.listener(o.Redirect); to != nil {
		to.StartPushes()
	}
	c.conn.Gauges.BrokenRedirect.Store(false)
	if !c.Tracking.On { // from then on the table reads it
		c.Tracking.ID = c.conn.ID
		c.Tracking.Databases = func() acl.Databases { return c.all.confined.databasesOf(c.conn) }
	}
	c.all.Tracked.Start(&c.Tracking, o, c.invalidate)
	return resp.OK
}

func (c *Client) parseTracking(args [][]byte) (o tracking.Options, fail resp.Value) {
	for ; len(args) > 0; args = args[1:] {
		switch more := len(args) > 1; {
		case resp.Is(args[0], "REDIRECT") && more:
			args = args[1:]
			id, ok := num.Parse(args[0])
			switch {
			case o.Redirect != 0:
				return o, errOneRedirect
			case !ok:
				return o, reply.NotInteger
			case !c.mayRedirect(id):
				return o, errNoRedirect
			}
			o.Redirect = id
		case resp.Is(args[0], "PREFIX") && more:
			args = args[1:]
			o.Prefixes = append(o.Prefixes, string(args[0]))
		case resp.Is(args[0], "BCAST"):
			o.Broadcast = true
		case resp.Is(args[0], "OPTIN"):
			o.OptIn = true
		case resp.Is(args[0], "OPTOUT"):
			o.OptOut = true
		case resp.Is(args[0], "NOLOOP"):
			o.NoLoop = true
		default:
			return o, reply.Syntax
		}
	}
	return o, resp.Nil
}

// mayRedirect reports whether there is a client with an ID that this one may send its invalidations to.
func (c *Client) mayRedirect(id int64) bool {
	to := c.all.listener(id)
	return to != nil && c.all.confined.mayRedirect(c.conn, to)
}

func clientTrackingInfo(c *Client, _ [][]byte) resp.Value {
	t := &c.Tracking
	redirect, flags := int64(-1), resp.Value{Kind: resp.Set}
	if t.On {
		redirect = t.Redirect
	}
	for _, f := range []struct {
		set  bool
		name string
	}{
		{!t.On, "off"}, {t.On, "on"}, {t.Broadcast, "bcast"}, {t.OptIn, "optin"}, {t.OptIn && t.Caching, "caching-yes"},
		{t.OptOut, "optout"}, {t.OptOut && t.Caching, "caching-no"}, {t.NoLoop, "noloop"},
		{t.On && c.conn.Gauges.BrokenRedirect.Load(), "broken_redirect"},
	} {
		if f.set {
			flags.Elems = append(flags.Elems, resp.Str(f.name))
		}
	}
	return resp.Dict(resp.Str("flags"), flags, resp.Str("redirect"), resp.Int(redirect), resp.Str("prefixes"), resp.Strs(t.Prefixes...))
}

// About CLIENT TRACKING and CLIENT CACHING.
var (
	errOneRedirect = resp.Err("ERR A client can only redirect to a single other client")
	errNoRedirect  = resp.Err("ERR The client ID you want redirect to does not exist")
	errCaching     = resp.Err("ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled")
	errCachingYes  = resp.Err("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.")
	errCachingNo   = resp.Err("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.")
)
