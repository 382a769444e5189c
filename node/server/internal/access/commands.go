package access

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// Commands returns AUTH and the functions of ACL that change no users. ACL SETUSER and DELUSER go through
// the log, and are in package fsm.
func Commands() map[string]func(g *Grants, args [][]byte) resp.Value {
	return map[string]func(*Grants, [][]byte) resp.Value{
		"ACL|CAT":     aclCat,
		"ACL|DRYRUN":  aclDryRun,
		"ACL|GENPASS": aclGenPass,
		"ACL|GETUSER": aclGetUser,
		"ACL|LIST":    aclList,
		"ACL|LOAD":    aclFile,
		"ACL|LOG":     aclLog,
		"ACL|SAVE":    aclFile,
		"ACL|USERS":   aclUsers,
		"ACL|WHOAMI":  aclWhoAmI,
		"AUTH":        auth,
	}
}

var errACLFile = resp.Err("ERR This Redis instance is not configured to use an ACL file. You may want to specify users via the ACL SETUSER command and then issue a CONFIG REWRITE (assuming you have a Redis configuration file set) in order to store users in the Redis configuration.")

// aclFile answers ACL LOAD and SAVE. The users are in the replicated state; a file of users
// is read by the node itself.
func aclFile(*Grants, [][]byte) resp.Value { return errACLFile }

func aclWhoAmI(g *Grants, _ [][]byte) resp.Value { return resp.Str(g.conn.Who.User) }

func aclUsers(g *Grants, _ [][]byte) resp.Value {
	return resp.Strs(g.all.KnownUsers().Names()...)
}

func aclList(g *Grants, _ [][]byte) resp.Value {
	users := g.all.KnownUsers()
	lines := resp.List()
	for _, name := range users.Names() {
		lines.Elems = append(lines.Elems, resp.Str(users.Get(name).Line()))
	}
	return lines
}

func aclGetUser(g *Grants, args [][]byte) resp.Value {
	u := g.all.KnownUsers().Get(string(args[2]))
	if u == nil {
		return resp.Nil
	}
	flags := resp.Strs(u.Flags()...)
	flags.Kind = resp.Set
	d := resp.Dict(resp.Str("flags"), flags, resp.Str("passwords"), resp.Strs(u.Passwords...))
	d.Elems = append(d.Elems, describeSelector(u, 0)...)
	others := resp.List()
	for i := range u.Selectors[1:] {
		others.Elems = append(others.Elems, resp.Dict(describeSelector(u, i+1)...))
	}
	d.Elems = append(d.Elems, resp.Str("selectors"), others)
	return d
}

// describeSelector shows databases only for a confined user, so that others look as they do in Redis.
func describeSelector(u *acl.User, i int) []resp.Value {
	s := &u.Selectors[i]
	fields := []resp.Value{
		resp.Str("commands"), resp.Str(s.CommandRules()),
		resp.Str("keys"), resp.Str(s.KeyRules()),
		resp.Str("channels"), resp.Str(s.ChannelRules()),
	}
	if u.Confined() {
		fields = append(fields, resp.Str("databases"), resp.Str(s.DatabaseRules()))
	}
	return fields
}

func aclCat(g *Grants, args [][]byte) resp.Value {
	if len(args) > 3 {
		return reply.SubcommandSyntax(args)
	}
	if len(args) == 2 {
		return resp.Strs(acl.Categories...)
	}
	category := strings.ToLower(string(args[2]))
	if !slices.Contains(acl.Categories, category) {
		return resp.Err(fmt.Sprintf("ERR Unknown category '%s'", reply.Shown(args[2], reply.MaxShown)))
	}
	list := resp.List()
	for _, r := range g.all.cfg.Table.All {
		if r.Permission() == r.Row && slices.Contains(r.ACL, "@"+category) {
			list.Elems = append(list.Elems, resp.Str(r.Full))
		}
	}
	return list
}

// maxGenPass bounds the bits of a generated password, as in Redis.
const maxGenPass = 4096

func aclGenPass(_ *Grants, args [][]byte) resp.Value {
	bits := int64(256)
	if len(args) > 3 {
		return reply.SubcommandSyntax(args)
	}
	if len(args) == 3 {
		var ok bool
		if bits, ok = num.Parse(args[2]); !ok {
			return reply.NotInteger
		}
		if bits <= 0 || bits > maxGenPass {
			return errGenPass
		}
	}
	digits := (bits + 3) / 4
	b := make([]byte, (digits+1)/2)
	rand.Read(b)
	return resp.Str(hex.EncodeToString(b)[:digits])
}

func aclDryRun(g *Grants, args [][]byte) resp.Value {
	u := g.all.KnownUsers().Get(string(args[2]))
	if u == nil {
		return resp.Err(fmt.Sprintf("ERR User '%s' not found", reply.Shown(args[2], reply.MaxShown)))
	}
	return g.all.dryRun(u, g.conn.Who.DB, args[3:])
}

// dryRun answers OK if a user may run a command in a database, else why not.
func (c *Control) dryRun(u *acl.User, db int, args [][]byte) resp.Value {
	if len(args) == 0 {
		return errCommandNotFound(nil)
	}
	r := c.cfg.Table.Of(args)
	switch {
	case r == nil:
		return errCommandNotFound(args[0])
	case !r.ArityOK(len(args)):
		return r.ErrArity()
	}
	switch why, at := u.Check(r.CallOf(db, args, r.ACL)); why {
	case acl.Allowed, acl.DeniedPattern:
		return resp.OK
	case acl.DeniedCommand:
		return resp.Str(textDenied(u.Name, r))
	case acl.DeniedDatabase:
		return resp.Str("User " + u.Name + " has no permissions to access database " + string(args[at]))
	default:
		return resp.Str("User " + u.Name + " has no permissions to access the '" + string(args[at]) + "' " + why.String())
	}
}

func aclLog(g *Grants, args [][]byte) resp.Value {
	most := int64(10)
	switch {
	case len(args) > 3:
		return reply.SubcommandSyntax(args)
	case len(args) == 3 && resp.Is(args[2], "RESET"):
		g.all.cfg.Log.Reset()
		return resp.OK
	case len(args) == 3:
		var ok bool
		if most, ok = num.Parse(args[2]); !ok {
			return reply.NotInteger
		}
	}
	list := resp.List()
	now := time.Now()
	for _, d := range g.all.cfg.Log.Newest(most) {
		list.Elems = append(list.Elems, resp.Dict(
			resp.Str("count"), resp.Int(d.Count),
			resp.Str("reason"), resp.Str(d.Reason.String()),
			resp.Str("context"), resp.Str(d.Context),
			resp.Str("object"), resp.Str(d.Object),
			resp.Str("username"), resp.Str(d.User),
			resp.Str("age-seconds"), resp.Float(float64(now.Sub(d.Last).Milliseconds())/1000),
			resp.Str("client-info"), resp.Str(d.Client),
			resp.Str("entry-id"), resp.Int(d.ID),
			resp.Str("timestamp-created"), resp.Int(d.First.UnixMilli()),
			resp.Str("timestamp-last-updated"), resp.Int(d.Last.UnixMilli()),
		))
	}
	return list
}

var errGenPass = resp.Err(fmt.Sprintf("ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to %d", maxGenPass))

func errCommandNotFound(name []byte) resp.Value {
	return resp.Err(fmt.Sprintf("ERR Command '%s' not found", reply.Shown(name, reply.MaxShown)))
}
