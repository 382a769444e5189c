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
	"github.com/trivetdb/trivet/fsm/internal/expiry"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/link"
	"github.com/trivetdb/trivet/fsm/internal/script"
)

// commands are in the order of package spec, whatever that of the families.
var commands = exec.Register(
	str.Commands, list.Commands, hash.Commands, set.Commands, zset.Commands, stream.Commands, geo.Commands, keys.Commands,
	queue.Commands, simpledb.Commands, transaction.Commands, admin.Commands, script.Commands, link.Commands, expiry.Commands,
	entryCommands,
)

// Apply carries these out by itself, and prepares restoreEnd.
var largeRun, txAtomic, txWait, restoreEnd *Command

func init() {
	largeRun, restoreEnd = exec.Lookup("LARGE|RUN"), exec.Lookup("LOAD|END")
	txAtomic, txWait = exec.Lookup("TX|ATOMIC"), exec.Lookup("TX|WAIT")
	script.IndexCallables()
}

// Commands returns the commands that read or write the state, in the order of the table.
func Commands() []*Command { return commands }

// Lookup returns the command called name (upper case), or nil.
func Lookup(name string) *Command { return exec.Lookup(name) }

// As wraps a command that runs a script, so that it runs with the permissions of a user.
func As(user string, c *Command, args [][]byte) (*Command, [][]byte) {
	return exec.Lookup("TX|AS"), append([][]byte{nil, []byte(user), []byte(c.Name)}, args[1:]...)
}

// entryCommands carry a restored state or a large write through the log in parts.
var entryCommands = exec.Family{
	"LOAD|BEGIN":  {Run: loadBegin},
	"LOAD|PART":   {Run: loadPart},
	"LOAD|END":    {Run: loadEnd, Describe: describeLoad},
	"LOAD|DROP":   {Run: loadDrop},
	"LARGE|BEGIN": {Run: largeBegin},
	"LARGE|PART":  {Run: largePart},
	"LARGE|RUN":   {Run: largeNested},
}

// Enqueued returns how many jobs a command adds, if it does nothing but add them to a list or stream, and otherwise 0.
func Enqueued(c *Command, args [][]byte) int { return limits.Enqueued(c.Row, args) }

// Produces reports whether a command, sent outside a transaction or script, is a producer's: it
// enqueues, or stores a string without a time to live.
func Produces(c *Command, args [][]byte) bool { return limits.Produces(c.Row, args) }
