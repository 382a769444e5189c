package spec

import (
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/resp"
)

// Values of Row.Reach.
var (
	noDatabase       = &acl.Reach{}
	selectedDatabase = &acl.Reach{Selected: true}
	allDatabases     = &acl.Reach{All: true}
	shared           = &acl.Reach{Shared: true}

	ofSelect = &acl.Reach{Named: func([][]byte) []int { return []int{1} }}
	ofSwap   = &acl.Reach{Named: func([][]byte) []int { return []int{1, 2} }}
	ofMove   = &acl.Reach{Selected: true, Named: func([][]byte) []int { return []int{2} }}
	ofCopy   = &acl.Reach{Selected: true, Named: databasesOfCopy}
)

// databasesOfCopy returns every argument after DB, since the option may be repeated.
func databasesOfCopy(args [][]byte) (all []int) {
	for i := 4; i < len(args); i++ {
		if resp.Is(args[i-1], "DB") {
			all = append(all, i)
		}
	}
	return all
}

// reach returns the databases that a command uses.
func (r *Row) reach() *acl.Reach {
	switch {
	case r.Reach != nil:
		return r.Reach
	case r.Flags&Admin != 0:
		return shared
	case r.Group == Channels:
		return noDatabase
	case r.Uses != nil:
		return selectedDatabase
	case r.Group == Scripting && r.Flags&Write != 0: // other users run a function with their own permissions
		return shared
	case r.Group != Scripting && r.Shown()&(Read|Write) != 0:
		return selectedDatabase
	}
	return noDatabase
}
