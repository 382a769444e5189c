package access

import (
	"context"
	"slices"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/resp"
)

// Outgoing returns a command as it goes into the log. That differs from what the client
// sent for scripts, which run as the client's user, and for changes of users, which are
// checked here. Users are those that the command will find.
func (g *Grants) Outgoing(r *command.Row, args [][]byte, users **acl.Users) (*fsm.Command, [][]byte, resp.Value) {
	switch {
	case r.ChangesUsers:
		args, fail := g.all.checkUsers(g.conn.Ctx, r, args, users)
		return r.Command, args, fail
	case g.user != nil || g.conn.Who.User != acl.Default:
		c, args := fsm.As(g.conn.Who.User, r.Command, args)
		return c, args, resp.Nil
	}
	return r.Command, args, resp.Nil
}

// A vocabulary has the commands that rules may name. Aliases have no permissions of their
// own.
type vocabulary struct{ *command.Table }

func (v vocabulary) row(name string) *command.Row {
	r := v.FindPath([]byte(name))
	if r == nil || r.Permission() != r.Row {
		return nil
	}
	return r
}

// Has implements acl.Names.
func (v vocabulary) Has(name string) bool { return v.row(name) != nil || command.IsAbsent(name) }

// Container implements acl.Names.
func (v vocabulary) Container(name string) bool {
	r := v.row(name)
	return r != nil && r.Flags&spec.Container != 0 || name == "hotkeys"
}

// checkUsers returns the arguments of a command that changes users as they go into the log:
// with hashes instead of passwords. It refuses rules that this node does not know. Users
// are those that the command will find; checkUsers applies the command to them.
func (c *Control) checkUsers(ctx context.Context, r *command.Row, args [][]byte, users **acl.Users) ([][]byte, resp.Value) {
	if r.Name != "ACL|SETUSER" {
		for _, arg := range args[2:] {
			if name := string(arg); name != acl.Default && (*users).Get(name) != nil {
				*users = (*users).Without(name)
			}
		}
		return args, resp.Nil
	}
	name := string(args[2])
	rules := make([]string, 0, len(args)-2)
	for _, arg := range args[3:] {
		rules = append(rules, string(arg))
	}
	changed, fault := (*users).Edit(name, rules, vocabulary{c.cfg.Table})
	if fault != "" {
		return nil, resp.Err("ERR " + fault)
	}
	if fail := c.TooEarly(ctx, rules); fail.IsError() {
		return nil, fail
	}
	*users = changed
	rules = acl.Sealed(rules)
	if first := c.first(); name == acl.Default && first != "" {
		rules = slices.Insert(rules, 0, acl.Configured+first)
	}
	out := slices.Clone(args[:3])
	for _, rule := range rules {
		out = append(out, []byte(rule))
	}
	return out, resp.Nil
}

// TooEarly returns the error for rules that the cluster's level does not have yet.
func (c *Control) TooEarly(ctx context.Context, rules []string) resp.Value {
	level := fsm.FeatureUserDatabases.Level()
	if acl.NamesDatabases(rules) && !backend.Reached(ctx, c.cfg.Backend, level) {
		return spec.ErrorID("database-rules-level").Reply(level)
	}
	return resp.Nil
}
