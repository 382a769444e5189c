package exec

import (
	"strings"

	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// A Command is a row of the table with the function that runs it. Args[0] is the name. The
// function must not keep the bytes of args.
type Command struct {
	*spec.Row
	Run func(tx *Tx, args [][]byte) resp.Value

	Handler Handler // as it was registered
}

// A Func is the function of a command.
//
// All are built alike. They check the arguments in Redis's order, since a client sees only the first
// error: a check that seems to come late is where Redis has it. They look at the value (View), charge
// for the work and the reply, and only then change the value, notify, and drop a container that has
// become empty. Nothing is locked: writes run one at a time.
type Func = func(tx *Tx, args [][]byte) resp.Value

// A Handler is the code of a command.
type Handler struct {
	Run     Func
	Rewrite Rewriter // for a row that is spec.Rewritten
	// Describe makes the command an action that operators can trace; may be nil.
	Describe describer
	// Wait returns what a blocking command waits for, or the error reply to its arguments.
	Wait func(args [][]byte) (Wait, resp.Value)
	// Blocks reports whether the arguments ask to wait. It is nil if they always do.
	Blocks func(args [][]byte) bool
}

// A Family has the handlers of related commands, by the names of their rows.
type Family map[string]Handler

// Table does not change once the program has started.
var Table = map[string]*Command{}

// Lookup returns the command called name (upper case), or nil.
func Lookup(name string) *Command { return Table[name] }

// Register joins handlers with their rows, and returns the commands in the order of package spec. Rows
// without a handler are those that the node answers itself. A mistake ends the process at its start, and
// so every test.
func Register(families ...Family) (added []*Command) {
	handlers := Family{}
	for _, family := range families {
		for name, h := range family {
			switch row := spec.Lookup(name); {
			case row == nil:
				panic("command " + name + " has a handler, and no row in package spec")
			case handlers[name].Run != nil:
				panic("command " + name + " has two handlers")
			case (row.Propagation == spec.Rewritten) != (h.Rewrite != nil):
				panic("command " + name + " needs a Rewrite if, and only if, its row is Rewritten")
			}
			handlers[name] = h
		}
	}
	for _, row := range spec.All() {
		if h, ok := handlers[row.Name]; ok {
			Table[row.Name] = &Command{Row: row, Run: Recorded(h.Run, h.Describe), Handler: h}
			added = append(added, Table[row.Name])
		}
	}
	return added
}

// Wraps reports whether a command of that name runs the command that begins at its argument 2.
func Wraps(name []byte) bool { return string(name) == "TX|POP" || string(name) == "TX|AS" }

// RunsScript reports whether a command runs a script. Only these need the user when they
// are applied: nobody knows before which commands a script calls.
func (c *Command) RunsScript() bool {
	return c != nil && c.Group == "scripting" && c.CountAt() > 0
}

// Changes reports whether a command changes keys or functions, and so is refused by a cluster that follows
// a primary. A script is refused when it calls one.
func (c *Command) Changes() bool { return c.Flags&spec.Write != 0 && c.Propagation != spec.Indirect }

// NoSubcommand is the function of container rows, which never run: the subcommand has a
// row of its own.
func NoSubcommand(*Tx, [][]byte) resp.Value { return errs.Syntax }

// MaxName bounds the names of commands that are converted to upper case, in bytes.
const MaxName = 64

// DeclaredRow returns the row of a command, or of its subcommand if args name one, whether or not
// scripts may call it. It is nil if there is none at the cluster's level.
func DeclaredRow(tx *Tx, args [][]byte) *spec.Row {
	row := spec.Lookup(strings.ToUpper(string(args[0])))
	if row != nil && row.Flags&spec.Container != 0 && len(args) > 1 {
		row = spec.Lookup(row.Name + "|" + strings.ToUpper(string(args[1][:min(len(args[1]), MaxName)])))
	}
	if row == nil || !tx.Has(row.Feature) {
		return nil
	}
	return row
}
