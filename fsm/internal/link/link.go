package link

import (
	"slices"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/keys"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/internal/script/cache"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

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
	ErrLoading     = spec.ErrorID("link-loading").Reply()
	ErrRestore     = spec.ErrorID("restore-following").Reply()
)

// linkFollow takes an address, a user, a password, whether to use TLS, and a condition. A link that was
// stopped begins with a full sync, since it would stop at the same place again.
func linkFollow(tx *exec.Tx, args [][]byte) resp.Value {
	s, l := tx.Store(), &tx.Store().Link
	condition, users := cutImport(tx, args[5])
	switch {
	case !tx.Has(level.Replication) || len(args[1]) == 0:
		return errs.Syntax
	case condition == FollowIfNew && l.Session > 0:
		return resp.OK
	case condition != "" && tx.Has(level.LinkSource) && keepsData(l) && s.Keys.Count() > 0:
		return errFollowKeys
	case condition == FollowIfSame && tx.Has(level.LinkSource):
	case condition != "" && l.Addr != string(args[1]) && s.Keys.Count() > 0:
		return errFollowKeys
	}
	tx.Charge(cost.Made(limits.ArgBytes(args)))
	if tx.Has(level.LinkSource) {
		rememberSource(l, string(args[1]), condition, s.Keys.Count() == 0)
	}
	needsUsers := l.Addr != "" && users > max(l.Users, acl.ImportNone) // only a full sync brings them
	if l.State == replication.LinkStopped || needsUsers {
		l.Position = replication.Position{}
	}
	if l.Addr == "" {
		s.Deliveries = exec.Deliveries{}
		s.Recorder.HandOver()
	}
	l.Addr, l.User, l.Password, l.TLS = string(args[1]), string(args[2]), string(args[3]), string(args[4]) == "1"
	l.Session, l.State, l.Detail, l.Users = l.Session+1, replication.LinkConnecting, "", users
	return resp.OK
}

// linkEnd replies with how many milliseconds the data were behind, or -1, and with the offset. The feed
// continues the primary's stream, so that the primary can follow without a full sync. A feed that was on has other
// offsets, so it ends, and its replicas need one.
func linkEnd(tx *exec.Tx, args [][]byte) resp.Value {
	s, was := tx.Store(), tx.Store().Link
	switch {
	case was.Addr == "":
		return resp.Nil
	case was.Loading && string(args[1]) != EndByForce:
		return errLinkPartial
	}
	if s.Link = (replication.Link{Session: was.Session + 1}); was.ID != "" && (!s.Feeds() || tx.Has(level.PromotedFeeds)) {
		s.Recorder.Restart()
		startFeed(tx, was.Position)
	}
	if tx.Has(level.LinkSource) {
		s.Link.Source = replication.Source{Cluster: was.Source.Cluster, Position: was.Reached()}
	}
	behind := int64(-1)
	if was.AsOf > 0 {
		behind = max(tx.Now-was.AsOf, 0)
	}
	return resp.List(resp.Int(behind), resp.Int(was.Offset))
}

// linkOpen replies with the number of the new session.
func linkOpen(tx *exec.Tx, _ [][]byte) resp.Value {
	l := &tx.Store().Link
	if l.Addr == "" || l.State == replication.LinkStopped {
		return ErrStaleSession
	}
	l.Session++
	return resp.Int(l.Session)
}

// inSession runs a command only if its first argument is the present session. A former leader's commands
// can still reach the log.
func inSession(run func(*exec.Tx, [][]byte) resp.Value) func(*exec.Tx, [][]byte) resp.Value {
	return func(tx *exec.Tx, args [][]byte) resp.Value {
		if !isSession(&tx.Store().Link, args[1]) {
			return ErrStaleSession
		}
		return run(tx, args[2:])
	}
}

func isSession(l *replication.Link, session []byte) bool {
	n, ok := num.Parse(session)
	return ok && l.Addr != "" && n == l.Session
}

func linkStatus(tx *exec.Tx, args [][]byte) resp.Value {
	if !slices.Contains(linkStates, string(args[0])) {
		return errs.Syntax
	}
	tx.Charge(cost.Made(len(args[1])))
	tx.Store().Link.State, tx.Store().Link.Detail = string(args[0]), string(args[1])
	return resp.OK
}

func linkClear(tx *exec.Tx, _ [][]byte) resp.Value {
	s := tx.Store()
	keys.FlushAll(tx, [][]byte{nil})
	s.Functions = cache.Libraries{}
	s.Recorder.CutOff()
	s.Link.Position, s.Link.AsOf, s.Link.Loading = replication.Position{}, 0, true
	return resp.OK
}

// linkAt takes an ID, an offset, a database, whether the primary is a trivet, and after a full sync how many
// milliseconds ago that began.
func linkAt(tx *exec.Tx, args [][]byte) resp.Value {
	offset, ok := num.Parse(args[1])
	db, fail := primaryDB(tx, args[2], errs.Syntax, errs.Syntax)
	if spec.ErrorID("link-databases").Matches(fail) {
		return fail
	}
	at := replication.Position{ID: string(args[0]), Offset: offset}
	if !ok || fail.IsError() || !at.Valid() || offset > replication.MaxOffset {
		return errs.Syntax
	}
	l := &tx.Store().Link
	l.Position, l.DB, l.Standby, l.Loading = at, db, string(args[3]) == "1", false
	l.State, l.Detail = replication.LinkUp, ""
	if age, ok := num.Parse(args[4]); ok && age >= 0 && !l.Standby {
		l.AsOf = max(tx.Now-age, 1)
	}
	return resp.OK
}

// LoadStandby begins what LoadOfSession returns.
const LoadStandby = "standby:"

// LoadOfSession returns the last argument of LOAD|BEGIN and LOAD|END for the full sync of a standby.
func LoadOfSession(session int64) string { return LoadStandby + num.Format(session) }

// SyncsStandby reports whether a state is loaded for the present session.
func SyncsStandby(s *exec.Store, how []byte) bool {
	return s.Follows() && string(how) == LoadOfSession(s.Link.Session)
}

func describeLink(tx *exec.Tx, _ [][]byte, before *exec.Overview) exec.Action {
	switch now := &tx.Store().Link; {
	case now.Session == before.Link.Session:
		return exec.Action{}
	case now.Addr != "":
		return exec.Action{Name: "FOLLOW", Target: now.Addr}
	}
	return exec.Action{Name: "UNFOLLOW", Target: before.Link.Addr}
}
