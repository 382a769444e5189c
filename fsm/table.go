package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/commands/admin"
	"github.com/trivetdb/trivet/fsm/internal/commands/geo"
	"github.com/trivetdb/trivet/fsm/internal/commands/hash"
	"github.com/trivetdb/trivet/fsm/internal/commands/keys"
	"github.com/trivetdb/trivet/fsm/internal/commands/list"
	"github.com/trivetdb/trivet/fsm/internal/commands/queue"
	"github.com/trivetdb/trivet/fsm/internal/commands/set"
	"github.com/trivetdb/trivet/fsm/internal/commands/simpledb"
	"github.com/trivetdb/trivet/fsm/internal/commands/str"
	"github.com/trivetdb/trivet/fsm/internal/commands/stream"
	"github.com/trivetdb/trivet/fsm/internal/commands/transaction"
	"github.com/trivetdb/trivet/fsm/internal/commands/zset"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/link"
	"github.com/trivetdb/trivet/fsm/internal/script"
)

// commands are in the order of package spec, whatever that of the families.
var commands = exec.Register(
	str.Commands, list.Commands, hash.Commands, set.Commands, zset.Commands, stream.Commands, geo.Commands, keys.Commands,
	queue.Commands, simpledb.Commands, transaction.Commands, admin.Commands, script.Commands, link.Commands, entryCommands,
)

// largeRun is carried out by Apply itself.
var largeRun *exec.Command

func init() {
	largeRun = exec.Lookup("LARGE|RUN")
	script.IndexCallables()
}

// Commands returns the commands that read or write the state, in the order of the table.
func Commands() []*exec.Command { return commands }

// Lookup returns the command called name (upper case), or nil.
func Lookup(name string) *exec.Command { return exec.Lookup(name) }

// As wraps a command that runs a script, so that it runs with the permissions of a user.
func As(user string, c *exec.Command, args [][]byte) (*exec.Command, [][]byte) {
	return exec.Lookup("TX|AS"), append([][]byte{nil, []byte(user), []byte(c.Name)}, args[1:]...)
}
