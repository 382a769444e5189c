package script

import (
	"slices"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// permit returns an error if the script's user must not call this.
func permit(tx *exec.Tx, c *exec.Command, args [][]byte) resp.Value {
	if tx.User == nil {
		return resp.Nil
	}
	tx.Charge(cost.Times(len(args), cost.Element))
	call := callOf(tx, c, args)
	why, at, steps := tx.User.CheckWithin(call, tx.AtOnce())
	tx.ChargeAtOnce(steps)
	switch {
	case why == acl.Allowed:
		return resp.Nil
	case why == acl.DeniedPattern && tx.Has(level.ScriptPermissions):
		return syntax.SortDenied(args)
	case why == acl.DeniedPattern:
		why = acl.DeniedKey
	}
	tx.Refuse(tx.User.Refuse(call, why, at))
	return errScriptDenied[why]
}

// callOf describes a script's call for the ACL check, as it was at the cluster's level.
func callOf(tx *exec.Tx, c *exec.Command, args [][]byte) *acl.Call {
	call := c.CallOf(tx.DB, args, categoriesOf(tx, c))
	if c.Name == "DELEX" && !tx.Has(level.Redis8Permissions) { // it was a read even without a condition
		call.Keys[0].Access = acl.Read | acl.Write
	}
	if tx.Has(level.ScriptPermissions) {
		return call
	}
	if c.Name == "SET" && !spec.Said(args, 3, "GET") { // below level 3, only GET made SET a read
		call.Keys[0].Access = acl.Write
	}
	return call
}

// categoriesOf returns the ACL categories of a command that a script calls, or nil if they
// are those of its row.
func categoriesOf(tx *exec.Tx, c *exec.Command) []string {
	if before := categoriesBefore[c.Name]; before != nil && !tx.Has(level.ScriptPermissions) {
		return before
	}
	if c.Group == spec.Queue && !tx.Has(level.Redis8Permissions) { // they were not in @list
		return slices.DeleteFunc(c.ACLCategories(), func(name string) bool { return name == "@list" })
	}
	if c.Name == "WAIT" && !tx.Has(level.Redis8Permissions) { // it was not in @blocking
		return []string{"@slow", "@connection"}
	}
	return scriptCategories[c.Name]
}

// scriptCategories are the categories of scriptRows.
var scriptCategories = map[string][]string{
	"PING": {"@fast", "@connection"}, "ECHO": {"@fast", "@connection"},
	"SELECT": {"@fast", "@connection"}, "TIME": {"@fast"}, "WAIT": {"@slow", "@blocking", "@connection"},
	"WAITAOF": {"@slow", "@blocking", "@connection"},
}

// categoriesBefore are the categories that level 3 has changed, as they were before.
var categoriesBefore = map[string][]string{
	"OBJECT|HELP": {"@keyspace", "@read", "@slow"}, "MEMORY|USAGE": {"@keyspace", "@read", "@slow"},
	"XGROUP|HELP": {"@read", "@stream", "@slow"}, "XINFO|HELP": {"@read", "@stream", "@slow"},
}

var errScriptDenied = map[acl.Reason]resp.Value{
	acl.DeniedDatabase: spec.ErrorID("script-database-denied").Reply(),
	acl.DeniedCommand:  resp.Err("ERR The user executing the script can't run this command or subcommand"),
	acl.DeniedKey:      resp.Err("ERR The user executing the script can't access at least one of the keys mentioned in the command arguments"),
	acl.DeniedChannel:  resp.Err("ERR The user executing the script can't publish to the channel mentioned in the command"),
}

// txAs runs a script with the permissions of a user. If the user was deleted meanwhile,
// nothing is permitted.
func txAs(tx *exec.Tx, args [][]byte) resp.Value {
	c := exec.Lookup(string(args[2]))
	if !c.RunsScript() || !c.ArityOK(len(args)-2) {
		return errs.Syntax
	}
	tx.RunAs(string(args[1]))
	defer func() { tx.User = nil }()
	return c.Run(tx, args[2:])
}
