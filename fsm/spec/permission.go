package spec

import (
	"strings"

	"github.com/trivetdb/trivet/fsm/acl"
)

// Permission returns the row whose permission the command requires: that of As, or itself.
func (r *Row) Permission() *Row {
	if r.As != "" {
		return Lookup(r.As)
	}
	return r
}

// CallOf describes a call in a database for package acl. Categories are those of the command's
// Permission; nil means ACLCategories.
func (r *Row) CallOf(db int, args [][]byte, categories []string) *acl.Call {
	p := r.Permission()
	call := &acl.Call{Name: strings.ToLower(p.Name), Free: p.Flags&NoAuth != 0, Categories: categories, Args: args, DB: db, Reach: p.reach()}
	if categories == nil {
		call.Categories = p.ACLCategories()
	}
	if p.Group == Channels {
		call.Channels, call.Patterns = p.Listens.Of(len(args)), p.Patterns
		return call
	}
	if p.Find != nil && p.Find.pattern != nil {
		call.Pattern = p.Find.pattern(args)
	}
	for i, at := range r.KeysOf(args) {
		call.Keys = append(call.Keys, acl.Key{At: at, Access: p.UseAt(i, args).access()})
	}
	return call
}

// ACLCategories returns the command's categories: those that Redis derives from flags and
// group, and those in the row.
func (r *Row) ACLCategories() []string {
	var all []string
	add := func(ok bool, name string) {
		if ok {
			all = append(all, "@"+name)
		}
	}
	if r.Flags&Container == 0 {
		add(r.Group.category() != "", r.Group.category())
	}
	add(r.Group == Generic && r.Flags&(Container|Local) == 0 && r.Find == nil || r.Group == Server && r.Flags&Write != 0, "keyspace")
	add(r.Shown()&Read != 0 && r.Group != Scripting, "read")
	add(r.Flags&Write != 0, "write")
	add(r.Flags&PubSub != 0, "pubsub")
	add(r.Flags&Admin != 0, "admin")
	add(r.Flags&Admin != 0, "dangerous")
	add(r.Flags&Fast != 0, "fast")
	add(r.Flags&Fast == 0, "slow")
	add(r.Flags&Blocking != 0, "blocking")
	return append(all, r.Categories...)
}
