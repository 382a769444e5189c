package spec

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/internal/level"
)

// A Row has everything about a command except its code. Valid says which fields a row
// needs.
type Row struct {
	Name  string // upper case; a subcommand is "CONTAINER|SUBCOMMAND"
	Arity int    // counts the name; negative means at least
	Flags Flag
	Group Group
	Since string // the first version of Redis with it

	// Feature is what the cluster needs for the command to exist. It is nil for those of level 0.
	Feature *level.Feature

	Memory      Memory      // of a Read, Write or Logged row
	Role        Role        // of a Write row
	Propagation Propagation // of a Write or Logged row

	Keys  Keys                       // the positions of keys
	Find  *Finder                    // for keys whose positions depend on options; may be nil
	Uses  []KeyUse                   // what the command does with each key; the last applies to all further ones
	UseOf func(args [][]byte) KeyUse // the use if it depends on options, see KeyVariable

	// Usage is the syntax of the arguments, for the documentation, HELP and clients' hints.
	// WORDS are literal, others are values. [a] is optional, a|b and <a b | c> are choices,
	// and ... means that the part before it may be repeated.
	Usage   string
	Summary string // one sentence
	Tips    Tip

	// Unlike are the flags that are inverted in Redis's COMMAND reply. For example, all
	// commands that the state answers are Read here, even if they read no key.
	Unlike     Flag
	Categories []string // ACL categories besides those derived from flags and group
	As         string   // the command whose permission it requires; "" for its own
	Listens    Keys     // the positions of channels
	Patterns   bool     // the channels are patterns

	// Reach has the databases that a user needs for it. If it is nil, commands for administrators and changes of
	// functions need all, and others that read or write data need the selected one.
	Reach *acl.Reach

	Secrets func(args [][]byte) []int // the positions of secrets, which no log may show; may be nil
	Pops    bool                      // removes elements of a list or sorted set and replies with them; see fsm.Group.AddPop
	Pushes  bool                      // adds each argument after the key to a list; the leader counts them ahead, see fsm.Pushes
	Changes bool                      // a Local command that changes the cluster
	Members bool                      // a Stale command that fails on a node that was removed from the cluster
}

const (
	classicPrefix = "CLASSIC|"
	simplePrefix  = "SIMPLEDB|"
)

// ClassicName returns the name of the row for a command on a classic port.
func ClassicName(name string) string { return classicPrefix + name }

// SimpleName returns the name of the row for a command in simpledb's dialect.
func SimpleName(name string) string { return simplePrefix + name }

// All returns every row. A container comes before its subcommands.
func All() []*Row { return rows }

// Lookup returns the row called name (upper case), or nil.
func Lookup(name string) *Row { return table[name] }

var (
	rows  []*Row
	table = map[string]*Row{}
)

func init() {
	for _, group := range [][]Row{
		stringRows, bitsRows, geoRows, listRows, hashRows, setRows, sortedsetRows, streamRows, genericRows, transactionsRows,
		pubsubRows, scriptingRows, connectionRows, serverRows, replicationRows, queueRows, clusterRows, classicRows, simpledbRows,
	} {
		for i := range group {
			add(&group[i])
		}
	}
	// Valid needs the whole table, since As names another row.
	for _, r := range rows {
		if err := r.Valid(); err != nil {
			panic(err) // an error in the table, which every test finds
		}
	}
}

func add(r *Row) {
	if table[r.Name] != nil {
		panic("command " + r.Name + " is in the table twice")
	}
	table[r.Name] = r
	rows = append(rows, r)
}

// Valid returns all errors in the row. It also keeps a row from saying two different
// things, for example Read with a use that changes a key.
func (r *Row) Valid() error {
	kinds := 0
	for _, f := range []Flag{Write, Read, Local, Logged} {
		if r.Flags&f != 0 {
			kinds++
		}
	}
	fewest := r.fewest()
	keys := r.Keys.First != 0 || r.CountAt() != 0 || r.Find != nil
	known := r.Flags&(Internal|ClassicOnly) == 0 // by clients of Redis
	var faults []error
	for _, rule := range []struct {
		broken bool
		fault  string
	}{
		{r.Name != strings.ToUpper(r.Name), "Name is not upper case"},
		{kinds != 1, "Flags have not exactly one of Write, Read, Local and Logged"},
		{r.Arity == 0, "no Arity"},
		{r.Keys.First > fewest || r.Keys.First == r.Arity, "the first key is past Arity"},
		{r.Keys.First != 0 && r.Keys.Step == 0, "Keys have no Step"},
		{r.Group.chapter() == nil, "no Group that Chapters has"},
		{!strings.HasSuffix(r.Summary, "."), "Summary is no sentence"},
		{r.Since == "", "no Since"},
		{keys && known && r.Uses == nil, "keys, and no Uses: what it does with them"},
		{!keys && r.Uses != nil, "Uses, and no keys"},
		{r.Flags&MovableKeys != 0 && r.Find == nil && r.CountAt() == 0, "MovableKeys, and no Find"},
		{known && r.Usage == "" && r.Arity != 1 && r.Flags&Container == 0 && !strings.HasSuffix(r.Name, "|HELP") && r.fewest() > r.names(), "arguments, and no Usage"},
		{r.UseOf == nil && r.does(KeyVariable), "KeyVariable, and no UseOf"},
		{r.Flags&Read != 0 && r.does(KeyUpdate|KeyInsert|KeyDelete), "Read, and yet Uses that change a key"},
		{r.As != "" && Lookup(r.As) == nil, "As is no command"},
	} {
		if rule.broken {
			faults = append(faults, fmt.Errorf("command %s: %s", r.Name, rule.fault))
		}
	}
	return errors.Join(faults...)
}

// names returns how many arguments form the command's name.
func (r *Row) names() int { return 1 + strings.Count(r.Name, "|") }

// does reports whether the command has any of these uses for a key.
func (r *Row) does(use KeyUse) bool {
	return slices.ContainsFunc(r.Uses, func(u KeyUse) bool { return u&use != 0 })
}

// fewest returns the minimal number of arguments, including the name.
func (r *Row) fewest() int { return max(r.Arity, -r.Arity) }

// ArityOK reports whether argc arguments, including the name, are allowed.
func (r *Row) ArityOK(argc int) bool {
	return argc == r.Arity || r.Arity < 0 && argc >= -r.Arity
}

// FullName returns the name as shown in Redis's errors and statistics.
func (r *Row) FullName() string {
	return strings.ToLower(strings.TrimPrefix(strings.TrimPrefix(r.Name, classicPrefix), simplePrefix))
}

// Shown returns the flags as Redis shows them.
func (r *Row) Shown() Flag { return r.Flags ^ r.Unlike }
