// Package command has a server's table of commands, and what follows from the table alone: COMMAND, each
// HELP, the errors for unknown commands, and docs/commands.md.
package command

import (
	"fmt"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
)

// NewestRedis is the version of Redis whose commands the table has.
const NewestRedis = "8.8.0"

// maxName bounds the names that are looked up; longer ones are unknown.
const maxName = 64

// A Table finds rows by name. It belongs to one server, as rows count.
type Table struct {
	redis   map[string]*Row // top level, by upper-case name
	classic map[string]*Row // what a classic port answers in its own way
	simple  map[string]*Row // what one answers that is simpledb's server
	sorted  []*Row          // redis, by name
	All     []*Row          // every row, by name
	Unknown *Row            // counts what is in no row
	Exec    *Row            // which ends a transaction also where it is refused
}

// NewTable returns the rows of package spec that clients may call.
func NewTable() *Table {
	t := &Table{
		redis:   map[string]*Row{},
		classic: map[string]*Row{},
		simple:  map[string]*Row{},
		Unknown: &Row{Row: &spec.Row{Name: "UNKNOWN"}, Full: "unknown"},
	}
	for _, known := range spec.All() {
		if known.Flags&spec.Internal == 0 {
			t.add(&Row{Row: known, Command: fsm.Lookup(known.Name)})
		}
	}
	byName := func(a, b *Row) int { return strings.Compare(a.Name, b.Name) }
	slices.SortFunc(t.sorted, byName)
	slices.SortFunc(t.All, byName)
	t.derive()
	t.Exec = t.redis["EXEC"]
	t.simple["AUTH"] = t.redis["AUTH"]
	return t
}

// derive sets the fields of rows that follow from others.
func (t *Table) derive() {
	byRow := map[*spec.Row]*Row{}
	for _, r := range t.All {
		byRow[r.Row] = r
	}
	for i, r := range t.All {
		r.Index = i
		if p := byRow[r.Permission()]; p != nil {
			r.ACL = p.categories()
		}
		r.TakesJob = r.Takes()
		r.ChangesUsers = r.Name == "ACL|SETUSER" || r.Name == "ACL|DELUSER"
		r.Special = r.Command.RunsScript() || r.ChangesUsers
		r.MembersOnly, r.Returns = r.ofMembers(), r.returnsData()
	}
}

// add puts r where it belongs. A container stands ahead of its subcommands.
func (t *Table) add(r *Row) {
	r.Full = strings.ToLower(r.Name)
	r.Stats.Name, r.Stats.Classic = r.Full, r.Flags&spec.ClassicOnly != 0
	t.All = append(t.All, r)
	container, sub, nested := strings.Cut(r.Name, "|")
	into, name := t.redis, r.Name
	switch {
	case r.Flags&spec.ClassicOnly != 0:
		into, name = t.classic, sub
		if r.Name == spec.SimpleName(sub) {
			into = t.simple
		}
	case nested:
		r.Parent = t.redis[container]
		if r.Parent == nil || r.Parent.Flags&spec.Container == 0 {
			panic(fmt.Sprintf("command %s: no container ahead of it", r.Name))
		}
		if r.Parent.subs == nil {
			r.Parent.subs = map[string]*Row{}
		}
		r.Parent.Subs = append(r.Parent.Subs, r)
		into, name = r.Parent.subs, sub
	default:
		t.sorted = append(t.sorted, r)
	}
	if into[name] != nil {
		panic(fmt.Sprintf("command %s is in the table twice", r.Name))
	}
	into[name] = r
}

// Find returns the top-level row that answers name, or nil.
func (t *Table) Find(name []byte, classic bool) *Row {
	var buf [maxName]byte
	up := upper(&buf, name)
	if classic {
		if r := t.classic[string(up)]; r != nil {
			return r
		}
	}
	return t.redis[string(up)]
}

// FindSimple is Find for a port that is simpledb's server.
func (t *Table) FindSimple(name []byte) *Row {
	var buf [maxName]byte
	return t.simple[string(upper(&buf, name))]
}

// FindPath is Find for "CONTAINER|SUBCOMMAND" too, on the Redis port.
func (t *Table) FindPath(name []byte) *Row {
	head, sub, nested := strings.Cut(string(name), "|")
	r := t.Find([]byte(head), false)
	if r != nil && nested {
		return r.Sub([]byte(sub))
	}
	return r
}

// Of returns the row of a whole command on the Redis port, or nil.
func (t *Table) Of(args [][]byte) *Row {
	r := t.Find(args[0], false)
	if r != nil && r.Flags&spec.Container != 0 && len(args) > 1 {
		return r.Sub(args[1])
	}
	return r
}

// Upper returns the name of a command or an option in upper case, or "" if it is too long for one.
func Upper(name []byte) string {
	var buf [maxName]byte
	return string(upper(&buf, name))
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
