package server

import (
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/usage"
	"github.com/trivetdb/trivet/resp"
)

// commandCode has COMMAND, by which client libraries learn where a command's keys are. All of
// it comes from the rows of package spec.
var commandCode = code{
	"COMMAND":                 commandAll,
	"COMMAND|COUNT":           commandCount,
	"COMMAND|DOCS":            commandDocs,
	"COMMAND|GETKEYS":         commandGetKeys,
	"COMMAND|GETKEYSANDFLAGS": commandGetKeysAndFlags,
	"COMMAND|HELP":            helpOf("COMMAND"),
	"COMMAND|INFO":            commandInfo,
	"COMMAND|LIST":            commandList,
	"MODULE|HELP":             helpOf("MODULE"),
	"MODULE|LIST":             moduleList,
}

func moduleList(*session, [][]byte) resp.Value { return resp.List() }

// categories returns the ACL categories, in Redis's order. A container without a function of its own
// has @slow only, as in Redis.
func (r *row) categories() []string {
	if r.Flags&spec.Container != 0 && r.run == nil {
		return []string{"@slow"}
	}
	c := r.ACLCategories()
	slices.SortFunc(c, func(a, b string) int {
		return slices.Index(acl.Categories, a[1:]) - slices.Index(acl.Categories, b[1:])
	})
	return slices.Compact(c)
}

func statuses(names []string) resp.Value {
	v := resp.Value{Kind: resp.Set}
	for _, name := range names {
		v.Elems = append(v.Elems, resp.Status(name))
	}
	return v
}

// describe returns the row as COMMAND INFO shows it.
func (r *row) describe() resp.Value {
	subs := resp.List()
	for _, sub := range r.order {
		subs.Elems = append(subs.Elems, sub.describe())
	}
	if len(r.order) == 0 {
		subs.Kind = resp.Set // as in Redis
	}
	tips := resp.Strs(r.Tips.Names()...)
	tips.Kind = resp.Set
	return resp.List(
		resp.Str(r.full),
		resp.Int(int64(r.Arity)),
		statuses(r.Shown().Names()),
		resp.Int(int64(r.Keys.First)), resp.Int(int64(r.Keys.Last)), resp.Int(int64(r.Keys.Step)),
		statuses(r.categories()),
		tips,
		r.keySpecs(),
		subs,
	)
}

func commandAll(s *session, _ [][]byte) resp.Value {
	list := resp.List()
	for _, r := range s.srv.table.sorted {
		list.Elems = append(list.Elems, r.describe())
	}
	return list
}

// commandCount counts no subcommands, as in Redis.
func commandCount(s *session, _ [][]byte) resp.Value {
	return resp.Int(int64(len(s.srv.table.sorted)))
}

func commandInfo(s *session, args [][]byte) resp.Value {
	if len(args) == 2 {
		return commandAll(s, args)
	}
	list := resp.List()
	for _, name := range args[2:] {
		if r := s.srv.table.findPath(name); r != nil {
			list.Elems = append(list.Elems, r.describe())
		} else {
			list.Elems = append(list.Elems, resp.Nil)
		}
	}
	return list
}

// docs returns the row as COMMAND DOCS shows it.
func (r *row) docs() resp.Value {
	d := resp.Dict(
		resp.Str("summary"), resp.Str(r.Summary),
		resp.Str("since"), resp.Str(r.Since),
		resp.Str("group"), resp.Str(string(r.Group)),
	)
	if old, ok := superseded[r.Name]; ok {
		d.Elems = append(d.Elems, resp.Str("doc_flags"), statuses([]string{"deprecated"}),
			resp.Str("deprecated_since"), resp.Str(old.since), resp.Str("replaced_by"), resp.Str(old.by))
	}
	if r.Usage != "" {
		args := usage.Parse(r.Usage)
		usage.NumberKeys(args, len(r.KeySpecs()))
		d.Elems = append(d.Elems, resp.Str("arguments"), usage.Describe(args))
	}
	if len(r.order) > 0 {
		subs := resp.Dict()
		for _, sub := range r.order {
			subs.Elems = append(subs.Elems, resp.Str(sub.full), sub.docs())
		}
		d.Elems = append(d.Elems, resp.Str("subcommands"), subs)
	}
	return d
}

func commandDocs(s *session, args [][]byte) resp.Value {
	rows := s.srv.table.sorted
	if len(args) > 2 {
		rows = nil
		for _, name := range args[2:] {
			if r := s.srv.table.findPath(name); r != nil && !slices.Contains(rows, r) {
				rows = append(rows, r)
			}
		}
	}
	d := resp.Dict()
	for _, r := range rows {
		d.Elems = append(d.Elems, resp.Str(r.full), r.docs())
	}
	return d
}

func commandList(s *session, args [][]byte) resp.Value {
	want := func(*row) bool { return true }
	names := fsm.NewMatcher(cost.Limit)
	switch {
	case len(args) == 2:
	case len(args) != 5 || !resp.Is(args[2], "FILTERBY"):
		return errSyntax
	case resp.Is(args[3], "MODULE"):
		want = func(*row) bool { return false }
	case resp.Is(args[3], "ACLCAT"):
		category := "@" + strings.ToLower(string(args[4]))
		want = func(r *row) bool { return slices.Contains(r.categories(), category) }
	case resp.Is(args[3], "PATTERN"):
		pattern := strings.ToLower(string(args[4]))
		want = func(r *row) bool { return names.Match(pattern, r.full) }
	default:
		return errSyntax
	}
	list := resp.List()
	for _, r := range s.srv.table.all {
		if r.Flags&spec.ClassicOnly == 0 && want(r) {
			list.Elems = append(list.Elems, resp.Str(r.full))
		}
	}
	if fail := names.Err(); fail.IsError() {
		return fail
	}
	return list
}

// ofMembers reports whether only a member of the cluster answers a row. All nodes answer
// what is about the connection or the node itself.
func (r *row) ofMembers() bool {
	switch {
	case r.command != nil, r.Flags&spec.PubSub != 0, r.Group == spec.Transactions:
		return true
	case r.Flags&spec.Container != 0:
		return false
	}
	return r.Flags&spec.Stale == 0 || r.Members
}

// keySpecs returns where the keys are in a command's arguments, in the form of Redis 7.
func (r *row) keySpecs() resp.Value {
	specs := resp.Value{Kind: resp.Set}
	for _, k := range r.KeySpecs() {
		specs.Elems = append(specs.Elems, resp.Dict(
			resp.Str("flags"), statuses(k.Use.Names()),
			resp.Str("begin_search"), beginSearch(&k),
			resp.Str("find_keys"), findKeys(&k),
		))
	}
	return specs
}

func beginSearch(k *spec.KeySpec) resp.Value {
	switch {
	case k.Index == 0:
		return searchStep("unknown")
	case k.Keyword != "":
		return searchStep("keyword", resp.Str("keyword"), resp.Str(k.Keyword), resp.Str("startfrom"), resp.Int(int64(k.Index)))
	}
	return searchStep("index", resp.Str("index"), resp.Int(int64(k.Index)))
}

func findKeys(k *spec.KeySpec) resp.Value {
	switch {
	case k.Index == 0:
		return searchStep("unknown")
	case k.Counted:
		return searchStep("keynum", resp.Str("keynumidx"), resp.Int(0), resp.Str("firstkey"), resp.Int(1), resp.Str("keystep"), resp.Int(int64(k.Step)))
	}
	return searchStep("range", resp.Str("lastkey"), resp.Int(int64(k.Last)), resp.Str("keystep"), resp.Int(int64(k.Step)), resp.Str("limit"), resp.Int(int64(k.Part)))
}

func searchStep(kind string, spec ...resp.Value) resp.Value {
	return resp.Dict(resp.Str("type"), resp.Str(kind), resp.Str("spec"), resp.Dict(spec...))
}

func commandGetKeys(s *session, args [][]byte) resp.Value {
	return s.srv.table.keysIn(args[2:], func(key string, _ spec.KeyUse) resp.Value { return resp.Str(key) })
}

func commandGetKeysAndFlags(s *session, args [][]byte) resp.Value {
	return s.srv.table.keysIn(args[2:], func(key string, use spec.KeyUse) resp.Value {
		return resp.List(resp.Str(key), statuses(use.Names()))
	})
}

// keysIn lists the keys in a whole command. Show makes the reply of each.
func (t *table) keysIn(args [][]byte, show func(key string, use spec.KeyUse) resp.Value) resp.Value {
	r := t.find(args[0], false)
	if r != nil && r.Flags&spec.Container != 0 && len(args) > 1 {
		r = r.sub(args[1])
	}
	switch {
	case r == nil:
		return errKeysCommand
	case !r.HasKeys():
		return errKeysNone
	case !r.ArityOK(len(args)):
		return errKeysCount
	}
	at := r.KeysOf(args)
	if r.Flags&(spec.CountAt1|spec.CountAt2) != 0 && len(at) == len(r.Keys.Of(len(args))) {
		at = nil // the count of keys is invalid or 0
	}
	if len(at) == 0 && r.Flags&spec.NoMandatoryKeys == 0 {
		return errKeysArguments
	}
	keys := resp.List()
	for i, at := range at {
		keys.Elems = append(keys.Elems, show(string(args[at]), r.UseAt(i, args)))
	}
	return keys
}
