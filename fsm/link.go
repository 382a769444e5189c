package fsm

import (
	"slices"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/internal/script/cache"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// A cluster can follow a primary, which is a Redis or another cluster. The leader holds the connection and
// puts what it receives into the log. The offset advances in the same step as the data, so any leader can resume.
var linkCode = code{
	"LINK|FOLLOW": linkFollow,
	"LINK|END":    linkEnd,
	"LINK|OPEN":   linkOpen,
	"LINK|STATUS": inSession(linkStatus),
	"LINK|ACCEPT": inSession(linkAccept),
	"LINK|CLEAR":  inSession(linkClear),
	"LINK|LOAD":   inSession(linkLoad),
	"LINK|AT":     inSession(linkAt),
	"LINK|APPLY":  inSession(linkApply),
}

var linkStates = []string{replication.LinkConnecting, replication.LinkSyncing, replication.LinkUp, replication.LinkPaused, replication.LinkStopped}

// Arguments of LINK|FOLLOW and LINK|END, which may also be empty.
const (
	FollowIfEmpty = "empty" // not if that would replace keys
	FollowIfNew   = "new"   // nor if the cluster has ever followed a primary
	FollowIfSame  = "same"  // from level 5 on: stop unless the primary continues what the cluster has
	EndByForce    = "force" // even during a full sync
)

// Errors of the link.
var (
	// ErrStaleSession is the reply to a leader that another session or an operator has overtaken.
	ErrStaleSession = spec.ErrorID("link-stale").Reply()

	errFollowKeys  = spec.ErrorID("link-has-keys").Reply()
	errLinkPartial = spec.ErrorID("link-incomplete").Reply()
	errLinkLoading = spec.ErrorID("link-loading").Reply()
	errLinkRestore = spec.ErrorID("restore-following").Reply()
)

// Link returns the present link.
func (s *State) Link() replication.Link { return s.link }

// Link returns the link as it was when the view was taken.
func (f *Frozen) Link() replication.Link { return f.link }

// Detach removes the link and the feed from a view that is to leave the cluster, as a backup does. They
// mean nothing elsewhere, and the link has a password.
func (f *Frozen) Detach() { f.link, f.feed = replication.Link{}, replication.Feed{} }

// linkFollow takes an address, a user, a password, whether to use TLS, and a condition. A link that was
// stopped begins with a full sync, since it would stop at the same place again.
func linkFollow(tx *Tx, args [][]byte) resp.Value {
	s, l, condition := tx.st, &tx.st.link, string(args[5])
	switch {
	case !tx.Has(level.Replication) || len(args[1]) == 0:
		return errs.Syntax
	case condition == FollowIfNew && l.Session > 0:
		return resp.OK
	case condition != "" && tx.Has(level.LinkSource) && keepsData(l) && s.Keys() > 0:
		return errFollowKeys
	case condition == FollowIfSame && tx.Has(level.LinkSource):
	case condition != "" && l.Addr != string(args[1]) && s.Keys() > 0:
		return errFollowKeys
	}
	tx.Charge(cost.Made(limits.ArgBytes(args)))
	if tx.Has(level.LinkSource) {
		rememberSource(l, string(args[1]), condition, s.Keys() == 0)
	}
	if l.State == replication.LinkStopped {
		l.Position = replication.Position{}
	}
	if !l.Follows() {
		s.deliveries = deliveries{}
		s.effects.HandOver()
	}
	l.Addr, l.User, l.Password, l.TLS = string(args[1]), string(args[2]), string(args[3]), string(args[4]) == "1"
	l.Session, l.State, l.Detail = l.Session+1, replication.LinkConnecting, ""
	return resp.OK
}

// linkEnd replies with how many milliseconds the data were behind, or -1, and with the offset. The feed
// continues the primary's stream, so that the primary can follow without a full sync.
func linkEnd(tx *Tx, args [][]byte) resp.Value {
	s, was := tx.st, tx.st.link
	switch {
	case !was.Follows():
		return resp.Nil
	case was.Loading && string(args[1]) != EndByForce:
		return errLinkPartial
	}
	if s.link = (replication.Link{Session: was.Session + 1}); was.ID != "" && !s.feed.On() {
		tx.startFeed(was.Position)
	}
	if tx.Has(level.LinkSource) {
		s.link.Source = replication.Source{Cluster: was.Source.Cluster, Position: was.Reached()}
	}
	behind := int64(-1)
	if was.AsOf > 0 {
		behind = max(tx.now-was.AsOf, 0)
	}
	return resp.List(resp.Int(behind), resp.Int(was.Offset))
}

// linkOpen replies with the number of the new session.
func linkOpen(tx *Tx, _ [][]byte) resp.Value {
	l := &tx.st.link
	if !l.Follows() || l.State == replication.LinkStopped {
		return ErrStaleSession
	}
	l.Session++
	return resp.Int(l.Session)
}

// inSession runs a command only if its first argument is the present session. A former leader's commands
// can still reach the log.
func inSession(run func(*Tx, [][]byte) resp.Value) func(*Tx, [][]byte) resp.Value {
	return func(tx *Tx, args [][]byte) resp.Value {
		if !isSession(&tx.st.link, args[1]) {
			return ErrStaleSession
		}
		return run(tx, args[2:])
	}
}

func isSession(l *replication.Link, session []byte) bool {
	n, ok := num.Parse(session)
	return ok && l.Follows() && n == l.Session
}

func linkStatus(tx *Tx, args [][]byte) resp.Value {
	if !slices.Contains(linkStates, string(args[0])) {
		return errs.Syntax
	}
	tx.Charge(cost.Made(len(args[1])))
	tx.st.link.State, tx.st.link.Detail = string(args[0]), string(args[1])
	return resp.OK
}

func linkClear(tx *Tx, _ [][]byte) resp.Value {
	s := tx.st
	flushAll(tx, [][]byte{nil})
	s.functions = cache.Libraries{}
	s.effects.CutOff()
	s.link.Position, s.link.AsOf, s.link.Loading = replication.Position{}, 0, true
	return resp.OK
}

// linkAt takes an ID, an offset, a database, whether the primary is a trivet, and after a full sync how many
// milliseconds ago that began.
func linkAt(tx *Tx, args [][]byte) resp.Value {
	offset, ok := num.Parse(args[1])
	db, fail := parseDB(args[2], errs.Syntax, errs.Syntax)
	at := replication.Position{ID: string(args[0]), Offset: offset}
	if !ok || fail.IsError() || !at.Valid() || offset > replication.MaxOffset {
		return errs.Syntax
	}
	l := &tx.st.link
	l.Position, l.DB, l.Standby, l.Loading = at, db, string(args[3]) == "1", false
	l.State, l.Detail = replication.LinkUp, ""
	if age, ok := num.Parse(args[4]); ok && age >= 0 && !l.Standby {
		l.AsOf = max(tx.now-age, 1)
	}
	return resp.OK
}

// LoadOfSession returns the last argument of LOAD|BEGIN and LOAD|END for the full sync of a standby.
func LoadOfSession(session int64) string { return loadStandby + num.Format(session) }

const loadStandby = "standby:"

// syncsStandby reports whether a state is loaded for the present session.
func (s *State) syncsStandby(how []byte) bool {
	return s.link.Follows() && string(how) == LoadOfSession(s.link.Session)
}

// takeFromPrimary is take for a standby, which keeps the settings that describe its own machines.
func (s *State) takeFromPrimary(from *State) {
	now := s.now
	from.settings = settings.ForStandby(s.settings, from.settings)
	s.take(from)
	s.now = now // the primary's clock is not this cluster's
	s.link.Position, s.link.AsOf, s.link.Loading = replication.Position{}, from.now, false
}
