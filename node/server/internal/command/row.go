package command

import (
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/counters"
)

// A Row is a command as a server knows it.
type Row struct {
	*spec.Row
	Index        int          // in Table.All
	Full         string       // the name as Redis's statistics show it
	ACL          []string     // the categories that permissions go by
	Special      bool         // a write that does not go into the log as it came: a script, or a change of users
	ChangesUsers bool         // ACL SETUSER or DELUSER
	TakesJob     bool         // see spec.Row.Takes
	Returns      bool         // see returnsData
	MembersOnly  bool         // see ofMembers
	Command      *fsm.Command // of Read and Write rows
	Parent       *Row         // of a subcommand
	Subs         []*Row       // of a container, as they stand in the table
	Stats        counters.Command

	subs map[string]*Row // Subs by name
}

// Sub returns the row of a container's subcommand, or nil.
func (r *Row) Sub(name []byte) *Row {
	var buf [maxName]byte
	return r.subs[string(upper(&buf, name))]
}

// Runs reports whether the row is a command by itself. Most containers are not.
func (r *Row) Runs() bool { return r.Flags&spec.Container == 0 || r.ArityOK(1) }

// RunsLua reports whether a command is one of the EVAL or FCALL family.
func (r *Row) RunsLua() bool { return r.Group == "scripting" && r.Flags&spec.SkipMonitor != 0 }

// ofMembers reports whether only a member of the cluster answers a row. All nodes answer
// what is about the connection or the node itself.
func (r *Row) ofMembers() bool {
	switch {
	case r.Command != nil, r.Flags&spec.PubSub != 0, r.Group == spec.Transactions:
		return true
	case r.Flags&spec.Container != 0:
		return false
	}
	return r.Flags&spec.Stale == 0 || r.Members
}

// categories returns the ACL categories, in Redis's order. A container without a function of its own
// has @slow only, as in Redis.
func (r *Row) categories() []string {
	if !r.Runs() {
		return []string{"@slow"}
	}
	c := r.ACLCategories()
	slices.SortFunc(c, func(a, b string) int {
		return slices.Index(acl.Categories, a[1:]) - slices.Index(acl.Categories, b[1:])
	})
	return slices.Compact(c)
}

// NeedsUsers reports whether a command waits until this node knows the users for certain: it shows
// data or changes something. What helps to diagnose a node without a leader does not wait.
func (r *Row) NeedsUsers() bool {
	switch name, _, _ := strings.Cut(r.Name, "|"); {
	case r.Command != nil, r.Changes:
		return true
	case r.Name == "RAFT|STATUS", r.Name == "RAFT|HISTORY", r.Name == "RAFT|DIGEST", r.Name == "CONFIG|GET", name == "SLOWLOG", name == "LATENCY":
		return false
	}
	return r.Flags&spec.Admin != 0
}

// returnsData reports whether a row's reply may have stored strings of any size.
func (r *Row) returnsData() bool {
	switch {
	case r.Command == nil:
		return false
	case r.RunsLua(), r.Flags&spec.Read != 0, slices.Contains([]string{"GETSET", "XCLAIM", "XAUTOCLAIM"}, r.Name):
		return true
	case r.Flags&spec.Fast != 0 && r.Flags&spec.DenyOOM != 0: // such as INCR
		return false
	case r.Flags&spec.ClassicOnly != 0:
		return true
	}
	return slices.ContainsFunc(r.Uses, func(u spec.KeyUse) bool { return u&spec.KeyAccess != 0 })
}

// Fetches is returnsData for a command with these arguments. SET does only with GET.
func (r *Row) Fetches(args [][]byte) bool {
	return r.Returns && (r.UseOf == nil || r.UseOf(args)&spec.KeyAccess != 0)
}

// BeginsSubscription reports whether a command is SUBSCRIBE or one of its variants.
func (r *Row) BeginsSubscription() bool {
	return r.Flags&spec.PubSub != 0 && strings.HasSuffix(r.Name, "SUBSCRIBE") && !r.EndsSubscription()
}

// EndsSubscription is the same for UNSUBSCRIBE.
func (r *Row) EndsSubscription() bool {
	return r.Flags&spec.PubSub != 0 && strings.HasSuffix(r.Name, "UNSUBSCRIBE")
}

// Heavy reports whether a read may take long or have a large reply: any that is not flagged
// fast. A fast one gets a slot only if its reply turns out to be large.
func (r *Row) Heavy() bool { return r.Flags&spec.Fast == 0 }

// OutlastsClient reports whether a command is worth running for a client that has left: it may store a job.
func (r *Row) OutlastsClient() bool {
	return r.Flags&(spec.DenyOOM|spec.PubSub) != 0 || r.Command != nil && r.RunsLua()
}
