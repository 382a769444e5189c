package command

import (
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/node/server/internal/usage"
	"github.com/trivetdb/trivet/resp"
)

// Commands returns the functions of COMMAND, by which client libraries learn where a command's keys are, and
// those of each HELP that package fsm does not have.
func (t *Table) Commands() map[string]func(args [][]byte) resp.Value {
	all := map[string]func([][]byte) resp.Value{
		"COMMAND":                 t.commandAll,
		"COMMAND|COUNT":           t.commandCount,
		"COMMAND|DOCS":            t.commandDocs,
		"COMMAND|GETKEYS":         t.commandGetKeys,
		"COMMAND|GETKEYSANDFLAGS": t.commandGetKeysAndFlags,
		"COMMAND|INFO":            t.commandInfo,
		"COMMAND|LIST":            t.commandList,
		"MODULE|LIST":             func([][]byte) resp.Value { return resp.List() },
	}
	for _, r := range t.All {
		if r.Command == nil && r.Parent != nil && strings.HasSuffix(r.Name, "|HELP") {
			all[r.Name] = r.Parent.help
		}
	}
	return all
}

// help lists a container's subcommands.
func (r *Row) help([][]byte) resp.Value {
	lines := []resp.Value{resp.Status(r.Name + " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:")}
	for _, sub := range r.Subs {
		_, name, _ := strings.Cut(sub.Name, "|")
		lines = append(lines, resp.Status(strings.TrimSpace(name+" "+sub.Usage)), resp.Status("    "+sub.Summary))
	}
	return resp.List(lines...)
}

func statuses(names []string) resp.Value {
	v := resp.Value{Kind: resp.Set}
	for _, name := range names {
		v.Elems = append(v.Elems, resp.Status(name))
	}
	return v
}

// describe returns the row as COMMAND INFO shows it.
func (r *Row) describe() resp.Value {
	subs := resp.List()
	for _, sub := range r.Subs {
		subs.Elems = append(subs.Elems, sub.describe())
	}
	if len(r.Subs) == 0 {
		subs.Kind = resp.Set // as in Redis
	}
	tips := resp.Strs(r.Tips.Names()...)
	tips.Kind = resp.Set
	return resp.List(
		resp.Str(r.Full),
		resp.Int(int64(r.Arity)),
		statuses(r.Shown().Names()),
		resp.Int(int64(r.Keys.First)), resp.Int(int64(r.Keys.Last)), resp.Int(int64(r.Keys.Step)),
		statuses(r.categories()),
		tips,
		r.keySpecs(),
		subs,
	)
}

func (t *Table) commandAll(_ [][]byte) resp.Value {
	list := resp.List()
	for _, r := range t.sorted {
		list.Elems = append(list.Elems, r.describe())
	}
	return list
}

// commandCount counts no subcommands, as in Redis.
func (t *Table) commandCount(_ [][]byte) resp.Value {
	return resp.Int(int64(len(t.sorted)))
}

func (t *Table) commandInfo(args [][]byte) resp.Value {
	if len(args) == 2 {
		return t.commandAll(args)
	}
	list := resp.List()
	for _, name := range args[2:] {
		if r := t.FindPath(name); r != nil {
			list.Elems = append(list.Elems, r.describe())
		} else {
			list.Elems = append(list.Elems, resp.Nil)
		}
	}
	return list
}

// docs returns the row as COMMAND DOCS shows it.
func (r *Row) docs() resp.Value {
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
	if len(r.Subs) > 0 {
		subs := resp.Dict()
		for _, sub := range r.Subs {
			subs.Elems = append(subs.Elems, resp.Str(sub.Full), sub.docs())
		}
		d.Elems = append(d.Elems, resp.Str("subcommands"), subs)
	}
	return d
}

func (t *Table) commandDocs(args [][]byte) resp.Value {
	rows := t.sorted
	if len(args) > 2 {
		rows = nil
		for _, name := range args[2:] {
			if r := t.FindPath(name); r != nil && !slices.Contains(rows, r) {
				rows = append(rows, r)
			}
		}
	}
	d := resp.Dict()
	for _, r := range rows {
		d.Elems = append(d.Elems, resp.Str(r.Full), r.docs())
	}
	return d
}

func (t *Table) commandList(args [][]byte) resp.Value {
	want := func(*Row) bool { return true }
	names := fsm.NewMatcher(cost.Limit)
	switch {
	case len(args) == 2:
	case len(args) != 5 || !resp.Is(args[2], "FILTERBY"):
		return reply.Syntax
	case resp.Is(args[3], "MODULE"):
		want = func(*Row) bool { return false }
	case resp.Is(args[3], "ACLCAT"):
		category := "@" + strings.ToLower(string(args[4]))
		want = func(r *Row) bool { return slices.Contains(r.categories(), category) }
	case resp.Is(args[3], "PATTERN"):
		pattern := strings.ToLower(string(args[4]))
		want = func(r *Row) bool { return names.Match(pattern, r.Full) }
	default:
		return reply.Syntax
	}
	list := resp.List()
	for _, r := range t.All {
		if r.Flags&spec.ClassicOnly == 0 && want(r) {
			list.Elems = append(list.Elems, resp.Str(r.Full))
		}
	}
	if fail := names.Err(); fail.IsError() {
		return fail
	}
	return list
}

// keySpecs returns where the keys are in a command's arguments, in the form of Redis 7.
func (r *Row) keySpecs() resp.Value {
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

func (t *Table) commandGetKeys(args [][]byte) resp.Value {
	return t.keysIn(args[2:], func(key string, _ spec.KeyUse) resp.Value { return resp.Str(key) })
}

func (t *Table) commandGetKeysAndFlags(args [][]byte) resp.Value {
	return t.keysIn(args[2:], func(key string, use spec.KeyUse) resp.Value {
		return resp.List(resp.Str(key), statuses(use.Names()))
	})
}

// keysIn lists the keys in a whole command. Show makes the reply of each.
func (t *Table) keysIn(args [][]byte, show func(key string, use spec.KeyUse) resp.Value) resp.Value {
	r := t.Of(args)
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
