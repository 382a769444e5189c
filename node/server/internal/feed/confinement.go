package feed

import (
	"slices"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/pubsub"
	"github.com/trivetdb/trivet/resp"
)

// A confinement keeps the names of other databases from users who are confined to some. It looks the user up
// each time, so a later AUTH or a change of the rules counts at once. Any goroutine may call its methods.
type confinement struct{ users func() *acl.Users }

// userOf returns the user of a connection if that is confined, and otherwise nil.
func (f confinement) userOf(conn *client.Conn) *acl.User {
	name := conn.Identity().User
	switch u := f.users().Get(name); {
	case name == "": // the node itself asks, or another member
		return nil
	case u == nil: // deleted, and about to be disconnected
		return &acl.User{Name: name, Selectors: []acl.Selector{{Databases: acl.NoDatabases()}}}
	case u.Confined():
		return u
	}
	return nil
}

// databasesOf returns those whose keys a connection may be told of.
func (f confinement) databasesOf(conn *client.Conn) acl.Databases {
	if u := f.userOf(conn); u != nil {
		return u.Databases()
	}
	return acl.Databases{}
}

// withholds reports whether a subscriber must not get a keyspace notification that its pattern matches.
func (f confinement) withholds(to pubsub.Subscriber, channel string) bool {
	if _, notifies := acl.DatabaseOfChannel(channel); !notifies {
		return false
	}
	u := f.userOf(to.(*client.Conn))
	return u != nil && !u.HasChannel(channel, false)
}

// mayRedirect reports whether a client may have its invalidations sent to another.
func (f confinement) mayRedirect(from, to *client.Conn) bool {
	u := f.userOf(from)
	return u == nil || u.Name == to.Identity().User
}

// ownChannels makes PUBSUB CHANNELS show a confined user only those that it could subscribe to.
func (f confinement) ownChannels(list client.Func) client.Func {
	return func(conn *client.Conn, args [][]byte) resp.Value {
		v := list(conn, args)
		if u := f.userOf(conn); u != nil {
			v.Elems = slices.DeleteFunc(v.Elems, func(name resp.Value) bool { return !u.HasChannel(name.Str, false) })
		}
		return v
	}
}

// ownCounts is ownChannels for PUBSUB NUMSUB, where the others seem to have no subscribers.
func (f confinement) ownCounts(count client.Func) client.Func {
	return func(conn *client.Conn, args [][]byte) resp.Value {
		v, u := count(conn, args), f.userOf(conn)
		for i := 0; u != nil && i+1 < len(v.Elems); i += 2 {
			if !u.HasChannel(v.Elems[i].Str, false) {
				v.Elems[i+1] = resp.Int(0)
			}
		}
		return v
	}
}
