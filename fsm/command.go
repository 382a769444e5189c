package fsm

import (
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// A Command is a row of the table with the function that runs it. Args[0] is the name. The
// function must not keep the bytes of args.
type Command struct {
	*spec.Row
	Run func(tx *Tx, args [][]byte) resp.Value

	blocker *blocker // nil unless the command waits for data
	rewrite rewriter // nil unless the row is spec.Rewritten

	// Spec is a copy of the row, for the commands that Lookup and Commands return.
	//
	// Deprecated: Use Row.
	Spec Spec
}

// Commands returns the commands that read or write the state, in the order of the table.
func Commands() []*Command { return commands }

// Lookup returns the command called name (upper case), or nil.
func Lookup(name string) *Command { return table[name] }

// code has the functions of a family, by the names of their rows in package spec.
//
// The functions of all commands are built alike. They check the arguments in Redis's
// order, since a client sees only the first error: a check that seems to come late is
// where Redis has it. They look at the value (view), charge for the work and the reply,
// and only then change the value, notify, and drop a container that has become empty.
// Nothing is locked: Apply runs one command at a time.
type code map[string]func(tx *Tx, args [][]byte) resp.Value

// The order of the families does not matter: commands are in that of package spec.
var commands, table = buildTable(
	stringCode, conditionCode, bitmapCode, hyperLogLogCode, geoCode, listCode, hashCode, hashExpireCode, setCode,
	zsetCode, increxCode, streamCode, idmpCode, xreadCode, xgroupCode, pendingCode, referenceCode, xinfoCode, genericCode, objectCode, dumpCode,
	databaseCode,
	sortCode, transactionCode, blockingCode, pubsubCode, scriptCode, functionCode, slotCode, userCode,
	classicCode, simpleCode, simpleQueueCode, simpleHashCode, simpleSetCode, scheduleCode, settingCode, loadCode,
	levelCode, largeCode, undeliveredCode, queueCode, feedCode, linkCode,
)

// largeRun is carried out by Apply itself.
var largeRun = table["LARGE|RUN"]

// buildTable joins the functions with their rows. Rows without a function here are those
// that the node answers itself. A function without a row ends the process at its start,
// and so every test.
func buildTable(families ...code) ([]*Command, map[string]*Command) {
	byName := map[string]*Command{}
	for _, family := range families {
		for name, run := range family {
			if byName[name] != nil {
				panic("command " + name + " has two functions")
			}
			byName[name] = &Command{Run: recordingActions(name, run), blocker: blockers[name]}
		}
	}
	var list []*Command
	for _, row := range spec.All() {
		if c := byName[row.Name]; c != nil {
			c.Row, c.Spec = row, *row
			if row.Propagation == spec.Rewritten {
				c.rewrite = rewriterOf(row)
			}
			list = append(list, c)
		}
	}
	for name, c := range byName {
		if c.Row == nil {
			panic("command " + name + " has a function, and no row in package spec")
		}
	}
	return list, byName
}
