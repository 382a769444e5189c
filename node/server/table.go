package server

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/counters"
	"github.com/trivetdb/trivet/resp"
)

// maxName bounds the names that are looked up; longer ones are unknown.
const maxName = 64

// code has the functions of commands that need the connection or the node, by the names
// of their rows in package spec.
type code map[string]func(s *session, args [][]byte) resp.Value

// A row is a command as a server knows it.
type row struct {
	*spec.Row
	full    string                                     // the name as Redis's statistics show it
	cats    []string                                   // the categories that permissions go by
	special bool                                       // a write that does not go into the log as it came; see outgoing
	brings  bool                                       // a write that adds elements to its key, where others may wait
	takes   bool                                       // see spec.Row.Takes
	returns bool                                       // see returnsData
	members bool                                       // only a member of the cluster answers it; see ofMembers
	command *fsm.Command                               // of Read and Write rows
	run     func(s *session, args [][]byte) resp.Value // of Local rows; nil for most containers
	parent  *row                                       // of a subcommand
	subs    map[string]*row                            // of a container, by the subcommand's name
	order   []*row                                     // subs as they stand in the table
	stats   counters.Command
}

// A table finds rows by name. It belongs to one server, as rows count.
type table struct {
	redis   map[string]*row // top level, by upper-case name
	classic map[string]*row // what a classic port answers in its own way
	simple  map[string]*row // what one answers that is simpledb's server
	sorted  []*row          // redis, by name
	all     []*row          // every row, by name
	unknown *row            // counts what is in no row
	exec    *row            // which ends a transaction also where it is refused
}

// functions are those of all families.
func functions() code {
	all := code{}
	for _, family := range []code{
		connectionCode, clientCode, commandCode, infoCode, configCode, queueCode, transactionCode, scriptCode, pubsubCode,
		pauseCode, trackingCode, slowlogCode, latencyCode, monitorCode, waitCode, debugCode,
		lolwutCode, aclCode, simpleCode, operatorCode(),
	} {
		maps.Copy(all, family)
	}
	return all
}

// newTable joins the rows of package spec with their functions. It panics if one lacks the
// other, so that any start or test finds a forgotten one.
func newTable() *table {
	t := &table{
		redis:   map[string]*row{},
		classic: map[string]*row{},
		simple:  map[string]*row{},
		unknown: &row{Row: &spec.Row{Name: "UNKNOWN"}, full: "unknown"},
	}
	local := functions()
	for _, known := range spec.All() {
		if known.Flags&spec.Internal != 0 {
			continue
		}
		r := &row{Row: known, command: fsm.Lookup(known.Name), run: local[known.Name]}
		if r.command == nil && r.run == nil && r.Flags&spec.Container == 0 {
			panic("command " + r.Name + " has a row in package spec, and no function in package fsm or here")
		}
		delete(local, known.Name)
		t.add(r)
	}
	for name := range local {
		panic("command " + name + " has a function, and no row in package spec")
	}
	byName := func(a, b *row) int { return strings.Compare(a.Name, b.Name) }
	slices.SortFunc(t.sorted, byName)
	slices.SortFunc(t.all, byName)
	t.setPermissions()
	t.exec = t.redis["EXEC"]
	t.simple["AUTH"] = t.redis["AUTH"]
	return t
}

// setPermissions notes what checks of permissions need.
func (t *table) setPermissions() {
	byRow := map[*spec.Row]*row{}
	for _, r := range t.all {
		byRow[r.Row] = r
	}
	for _, r := range t.all {
		if p := byRow[r.Permission()]; p != nil {
			r.cats = p.categories()
		}
		r.takes = r.Takes()
		r.brings = r.Flags&spec.DenyOOM != 0 && r.Keys.First > 0 && r.Keys.Last == r.Keys.First && slices.Contains([]spec.Group{spec.List, spec.SortedSet, spec.Queue}, r.Group)
		r.special = fsm.RunsScript(r.command) || changesUsers(r.command)
		r.members, r.returns = r.ofMembers(), r.returnsData()
	}
}

// add puts r where it belongs. A container stands ahead of its subcommands.
func (t *table) add(r *row) {
	r.full = strings.ToLower(r.Name)
	r.stats.Name, r.stats.Classic = r.full, r.Flags&spec.ClassicOnly != 0
	t.all = append(t.all, r)
	container, sub, nested := strings.Cut(r.Name, "|")
	into, name := t.redis, r.Name
	switch {
	case r.Flags&spec.ClassicOnly != 0:
		into, name = t.classic, sub
		if r.Name == spec.SimpleName(sub) {
			into = t.simple
		}
	case nested:
		r.parent = t.redis[container]
		if r.parent == nil || r.parent.Flags&spec.Container == 0 {
			panic(fmt.Sprintf("command %s: no container ahead of it", r.Name))
		}
		if r.parent.subs == nil {
			r.parent.subs = map[string]*row{}
		}
		r.parent.order = append(r.parent.order, r)
		into, name = r.parent.subs, sub
	default:
		t.sorted = append(t.sorted, r)
	}
	if into[name] != nil {
		panic(fmt.Sprintf("command %s is in the table twice", r.Name))
	}
	into[name] = r
}

// find returns the top-level row that answers name, or nil.
func (t *table) find(name []byte, classic bool) *row {
	var buf [maxName]byte
	up := upper(&buf, name)
	if classic {
		if r := t.classic[string(up)]; r != nil {
			return r
		}
	}
	return t.redis[string(up)]
}

// findSimple is find for a port that is simpledb's server.
func (t *table) findSimple(name []byte) *row {
	var buf [maxName]byte
	return t.simple[string(upper(&buf, name))]
}

// findPath is find for "CONTAINER|SUBCOMMAND" too, on the Redis port.
func (t *table) findPath(name []byte) *row {
	head, sub, nested := strings.Cut(string(name), "|")
	r := t.find([]byte(head), false)
	if r != nil && nested {
		return r.sub([]byte(sub))
	}
	return r
}

// sub returns the row of a container's subcommand, or nil.
func (r *row) sub(name []byte) *row {
	var buf [maxName]byte
	return r.subs[string(upper(&buf, name))]
}

// upper writes name in upper case into buf. A name that is too long becomes an
// empty one, which no row has.
func upper(buf *[maxName]byte, name []byte) []byte {
	if len(name) > maxName {
		return nil
	}
	for i, c := range name {
		if c >= 'a' && c <= 'z' {
			c -= 'a' - 'A'
		}
		buf[i] = c
	}
	return buf[:len(name)]
}
