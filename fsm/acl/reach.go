package acl

import (
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/num"
)

// A Reach says which databases a command uses. The zero value is none.
type Reach struct {
	Selected bool // that of the connection or the script
	All      bool // it uses the keys of all
	// Shared says that it shows or changes what is in no database, but concerns the users of all. It needs them all
	// too, but a user who lacks the command anyway is told that.
	Shared bool
	Named  func(args [][]byte) []int // the positions of arguments that are databases; may be nil
}

// allow reports whether a call stays in the set. If not, at is the argument that names another database, or 0.
func (d Databases) allow(c *Call) (at int, ok bool) {
	switch {
	case d.All():
		return 0, true
	case c.Reach.All, c.Reach.Selected && !d.Has(c.DB):
		return 0, false
	case c.Reach.Named == nil:
		return 0, true
	}
	for _, at := range c.Reach.Named(c.Args) {
		db, isNumber := num.Parse(c.Args[at])
		if isNumber && db >= 0 && db < MaxDatabases && !d.Has(int(db)) { // the command itself refuses what is no database
			return at, false
		}
	}
	return 0, true
}

// notificationKinds are how the channels of keyspace notifications begin.
var notificationKinds = []string{
	"__keyspace", "__keyevent", "__subkeyspace", "__subkeyevent", "__subkeyspaceitem", "__subkeyspaceevent",
}

// DatabaseOfChannel returns the database whose keyspace notifications a channel carries, if it is such a channel.
func DatabaseOfChannel(channel string) (db int, ok bool) {
	const longest = len("__subkeyspaceevent@255__:")
	if !strings.HasPrefix(channel, "__") {
		return 0, false
	}
	kind, rest, _ := strings.Cut(channel[:min(len(channel), longest)], "@")
	number, _, complete := strings.Cut(rest, "__:")
	if !complete || !slices.Contains(notificationKinds, kind) {
		return 0, false
	}
	n, ok := num.Parse([]byte(number))
	return int(n), ok
}

// hasChannel reports false for the keyspace notifications of another database.
func (d Databases) hasChannel(channel string) bool {
	if d.All() {
		return true
	}
	db, ok := DatabaseOfChannel(channel)
	return !ok || d.Has(db)
}
