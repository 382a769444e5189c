package server

import (
	"context"
	"strings"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/tracking"
	"github.com/trivetdb/trivet/resp"
)

// CLIENT TRACKING tells clients when keys change that they have cached. Package tracking
// knows who is told of what.
var trackingCode = code{
	"CLIENT|CACHING":      clientCaching,
	"CLIENT|GETREDIR":     clientGetRedir,
	"CLIENT|REPLY":        clientReply,
	"CLIENT|TRACKING":     beginsFeed(clientTracking),
	"CLIENT|TRACKINGINFO": clientTrackingInfo,
}

// invalidations is the channel by which clients that speak RESP2 get them.
const invalidations = "__redis__:invalidate"

// Tracks reports whether some client wants to know which keys change.
func (s *Server) Tracks() bool { return s.tracked.Active() > 0 }

// TrackedReads returns the argument of fsm.State.TrackReads for the next entry.
func (s *Server) TrackedReads() func(fingerprint uint64) bool { return s.tracked.Expected() }

// Changed tells clients of keys that were changed or deleted. The node calls it before
// anybody can read the new values.
func (s *Server) Changed(touched []fsm.Signal) {
	s.shrinkTracked()
	s.tracked.Changed(touched)
}

// CheckTracking has clients drop all their copies if this node cannot catch up with the cluster, since it then
// misses changes. Call it regularly.
func (s *Server) CheckTracking(ctx context.Context) {
	if !s.Tracks() {
		return
	}
	if _, err := s.opts.Backend.CatchUp(ctx, true); err != nil {
		s.tracked.InvalidateAll()
	}
}

// shrinkTracked treats the tracking table as the cache that it is. Call it before the table may grow.
func (s *Server) shrinkTracked() {
	if s.opts.Views.Gauge.Level() >= pressure.Short {
		s.tracked.Shrink()
	}
}

// invalidate tells the client, or the one it redirects to, of changed keys; resp.Nil means
// all. The table of tracked keys calls it under its lock.
func (s *session) invalidate(keys resp.Value) {
	to, message := &s.Conn, []resp.Value{resp.Str("invalidate"), keys}
	if id := s.feeds.tracking.Redirect; id != 0 {
		if to = s.srv.listener(id); to == nil {
			s.Gauges.BrokenRedirect.Store(true)
			to, message = &s.Conn, []resp.Value{resp.Str("tracking-redir-broken"), resp.Int(id)}
		}
	}
	switch {
	case to.Identity().Dialect == resp.RESP3:
		to.Push(resp.Value{Kind: resp.Push, Elems: message})
	case to.ID == s.feeds.tracking.Redirect && to.Gauges.Subscribes():
		to.Push(resp.Value{Kind: resp.Push, Elems: []resp.Value{resp.Str("message"), resp.Str(invalidations), keys}})
	}
}

// listener returns the session with an ID, or nil if its client reads no more messages.
func (s *Server) listener(id int64) *client.Conn {
	if to := s.conns.Find(id); to != nil && to.Listens() {
		return to
	}
	return nil
}

// trackRead has the keys of a read on this node tracked.
func (s *session) trackRead(req *fsm.Request) {
	req.Seen = s.HoldPushes // the client hears of a change after the reply that it makes stale
	if s.feeds.tracking.Wants() {
		req.OnRead = func(key []byte) {
			s.HoldPushes() // a full table invalidates at once
			s.srv.shrinkTracked()
			s.srv.tracked.Read(&s.feeds.tracking, []string{string(key)})
		}
	}
}

// trackLogged has the keys tracked that a command is about to read in the log: a script, or a
// read in a transaction. The caller must follow up with awaitInvalidations.
func (s *session) trackLogged(r *command.Row, args [][]byte) {
	if s.feeds.tracking.Wants() && (r.RunsLua() || r.Flags&spec.Read != 0) {
		s.srv.tracked.Expect(&s.feeds.tracking, fsm.Fingerprint(args))
	}
}

// awaitInvalidations waits until this node has applied what a tracking client has written, which a
// follower may do after it has the replies. The keys that were read are tracked by then, and the
// invalidations of the client's own writes leave together with the replies. Err is that of the write.
func (s *session) awaitInvalidations(err error) {
	if !s.feeds.tracking.On {
		return
	}
	if err == nil {
		if _, err := s.srv.opts.Backend.CatchUp(s.Ctx, false); err != nil {
			s.invalidate(resp.Nil)
		}
	}
	s.srv.tracked.EndExpecting(&s.feeds.tracking)
}

func clientCaching(s *session, args [][]byte) resp.Value {
	t := &s.feeds.tracking
	switch {
	case !t.On:
		return errCaching
	case resp.Is(args[2], "YES") && !t.OptIn:
		return errCachingYes
	case resp.Is(args[2], "NO") && !t.OptOut:
		return errCachingNo
	case !resp.Is(args[2], "YES") && !resp.Is(args[2], "NO"):
		return errSyntax
	}
	t.Caching = true
	return resp.OK
}

// endCaching is called after each command, even a refused one: CLIENT CACHING holds for the next
// command other than CLIENT, or for a whole transaction.
func (s *session) endCaching(r *command.Row) {
	t := &s.feeds.tracking
	if t.Caching && !s.tx.open && (r == nil || !strings.HasPrefix(r.Name, "CLIENT|")) {
		t.Caching = false
	}
}

func clientGetRedir(s *session, _ [][]byte) resp.Value {
	if !s.feeds.tracking.On {
		return resp.Int(-1)
	}
	return resp.Int(s.feeds.tracking.Redirect)
}

// clientTracking turns tracking on or off for this connection. The table decides what it is
// told; see package tracking.
func clientTracking(s *session, args [][]byte) resp.Value {
	o, fail := s.srv.parseTracking(args[3:])
	switch {
	case fail.IsError():
		return fail
	case resp.Is(args[2], "OFF"):
		s.srv.tracked.Stop(&s.feeds.tracking)
		return resp.OK
	case !resp.Is(args[2], "ON"):
		return errSyntax
	}
	if fail := s.feeds.tracking.Check(&o); fail.IsError() {
		return fail
	}
	s.StartPushes()
	if to := s.srv.listener(o.Redirect); to != nil {
		to.StartPushes()
	}
	s.Gauges.BrokenRedirect.Store(false)
	if !s.feeds.tracking.On { // from then on the table reads it
		s.feeds.tracking.ID = s.ID
	}
	s.srv.tracked.Start(&s.feeds.tracking, o, s.invalidate)
	return resp.OK
}

func (s *Server) parseTracking(args [][]byte) (o tracking.Options, fail resp.Value) {
	for ; len(args) > 0; args = args[1:] {
		switch more := len(args) > 1; {
		case resp.Is(args[0], "REDIRECT") && more:
			args = args[1:]
			id, ok := num.Parse(args[0])
			switch {
			case o.Redirect != 0:
				return o, errOneRedirect
			case !ok:
				return o, errNotInteger
			case s.listener(id) == nil:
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
			return o, errSyntax
		}
	}
	return o, resp.Nil
}

func clientTrackingInfo(s *session, _ [][]byte) resp.Value {
	t := &s.feeds.tracking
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
		{t.On && s.Gauges.BrokenRedirect.Load(), "broken_redirect"},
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
