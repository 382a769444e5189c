package replication

import (
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/value"
)

// What a link is doing.
const (
	LinkConnecting = "connecting"
	LinkSyncing    = "syncing"
	LinkUp         = "up"
	LinkPaused     = "paused"  // until there is memory or disk space
	LinkStopped    = "stopped" // until an operator starts it again
)

// A Link is what the state knows of its primary.
type Link struct {
	Addr           string // "" if the cluster follows none
	User, Password string // "" leaves them to the leader's flags
	TLS            bool
	Users          acl.Import // which of the primary's it takes; all if it began below level 6

	// Session counts the connections that leaders have opened, and the changes by operators. It is 0 in a
	// cluster that has never followed a primary.
	Session int64
	State   string // one of the Link constants
	Detail  string // why, or how far

	Position       // up to which the stream is applied; without an ID, a full sync is due
	DB       int   // that the stream has selected
	Standby  bool  // the primary is a trivet
	Loading  bool  // the data are a part of a full sync
	AsOf     int64 // the data have all that the primary had at this time, in milliseconds since 1970; 0 if not known

	Source     Source // outlives a promotion
	MayReplace bool   // an operator has agreed that the next full sync replaces the data, whatever it holds
}

// A Source is the primary whose data a cluster has, from level 5 on. The leader compares it with the server
// that answers, before a full sync replaces those data.
type Source struct {
	Cluster  string // its identity if it is a trivet that has told it
	Position        // the last one that the link had in its stream
}

// Reached returns the link's position, or its last one while a full sync is due and after a promotion.
func (l *Link) Reached() Position {
	if l.ID != "" {
		return l.Position
	}
	return l.Source.Position
}

// The flags of an encoded link.
const (
	linkTLS = 1 << iota
	linkStandby
	linkLoading
	linkMayReplace // this one and the next from level 5 on
	linkSource     // a Source follows the flags
	linkUsers      // two bits, from level 6 on: acl.ImportAll minus Users
	_
	linkFlagsEnd
)

// EncodeLink writes the link of a cluster that has ever followed a primary.
func EncodeLink(e *value.Encoder, l *Link) {
	for _, text := range []string{l.Addr, l.User, l.Password, l.State, l.Detail} {
		e.String(text)
	}
	encodePosition(e, l.Position)
	var flags int64
	for i, set := range []bool{l.TLS, l.Standby, l.Loading, l.MayReplace, l.Source != Source{}} {
		if set {
			flags |= 1 << i
		}
	}
	if l.Addr != "" {
		flags |= int64(acl.ImportAll-l.Users) * linkUsers
	}
	for _, n := range []int64{l.Session, int64(l.DB), l.AsOf, flags} {
		e.Uvarint(uint64(n))
	}
	if flags&linkSource != 0 {
		e.String(l.Source.Cluster)
		encodePosition(e, l.Source.Position)
	}
}

// DecodeLink reads what EncodeLink wrote, for a state at a level.
func DecodeLink(d *value.Decoder, into *Link, at uint64) {
	l := Link{Addr: d.String(), User: d.String(), Password: d.String(), State: d.String(), Detail: d.String(), Position: decodePosition(d)}
	session, db, asOf, flags := d.Uvarint(), d.Uvarint(), d.Uvarint(), d.Uvarint()
	if flags&linkSource != 0 {
		l.Source = Source{d.String(), decodePosition(d)}
	}
	if into.Session != 0 || !level.Replication.On(at) || session == 0 || max(session, asOf) > MaxOffset || db >= keyspace.Databases || flags >= linkFlagsEnd ||
		flags >= linkUsers && (l.Addr == "" || !level.OwnUsers.On(at)) ||
		flags >= linkMayReplace && !level.LinkSource.On(at) || (flags&linkSource != 0) == (l.Source == Source{}) {
		d.Fail("invalid record of the primary")
		return
	}
	l.Session, l.DB, l.AsOf = int64(session), int(db), int64(asOf)
	l.TLS, l.Standby, l.Loading = flags&linkTLS != 0, flags&linkStandby != 0, flags&linkLoading != 0
	l.MayReplace = flags&linkMayReplace != 0
	if l.Addr != "" {
		l.Users = acl.ImportAll - acl.Import(flags/linkUsers)
	}
	*into = l
}
