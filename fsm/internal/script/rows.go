package script

import (
	"strings"

	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

var errWaitLocal = resp.Err("ERR value is out of range, value must between 0 and 1")

// scriptRows are commands that a node answers itself, except in scripts. There the reply
// must be the same on all nodes.
var scriptRows = map[string]*exec.Command{
	"PING":    {Row: &spec.Row{Name: "PING", Arity: -1, Flags: spec.Read}, Run: scriptPing},
	"ECHO":    {Row: &spec.Row{Name: "ECHO", Arity: 2, Flags: spec.Read}, Run: func(_ *exec.Tx, args [][]byte) resp.Value { return resp.Str(string(args[1])) }},
	"TIME":    {Row: &spec.Row{Name: "TIME", Arity: 1, Flags: spec.Read}, Run: scriptTime},
	"SELECT":  {Row: &spec.Row{Name: "SELECT", Arity: 2, Flags: spec.Read, Reach: spec.Lookup("SELECT").Reach}, Run: scriptSelect},
	"WAIT":    {Row: &spec.Row{Name: "WAIT", Arity: 3, Flags: spec.Read, Feature: level.BlockingInScripts}, Run: scriptWait},
	"WAITAOF": {Row: &spec.Row{Name: "WAITAOF", Arity: 4, Flags: spec.Read, Feature: level.Redis8ScriptCalls}, Run: scriptWaitAOF},
}

func scriptPing(_ *exec.Tx, args [][]byte) resp.Value {
	switch len(args) {
	case 1:
		return resp.Status("PONG")
	case 2:
		return resp.Str(string(args[1]))
	}
	return errs.Arity("ping")
}

// scriptTime returns the entry's time, which does not change while a script runs.
func scriptTime(tx *exec.Tx, _ [][]byte) resp.Value {
	return resp.Strs(num.Format(tx.Now/1000), num.Format(tx.Now%1000*1000))
}

// scriptSelect changes the database until the script ends.
func scriptSelect(tx *exec.Tx, args [][]byte) resp.Value {
	tooLarge := errs.DBIndex
	if tx.Has(level.Redis8ScriptCalls) {
		tooLarge = errs.Int32
	}
	db, fail := syntax.DB(tx, args[1], errs.NotInteger, tooLarge)
	if fail.IsError() {
		return fail
	}
	tx.Select(db)
	return resp.OK
}

// scriptWait counts no followers, because the state does not know the other nodes.
func scriptWait(tx *exec.Tx, args [][]byte) resp.Value {
	if !tx.Has(level.Redis8ScriptCalls) {
		return resp.Int(0)
	}
	if _, ok := num.Parse(args[1]); !ok {
		return errs.NotInteger
	}
	if _, fail := syntax.Milliseconds(args[2], tx.Now); fail.IsError() {
		return fail
	}
	return resp.Int(0)
}

// scriptWaitAOF confirms the local disk if it is asked to, since writes are in the log before they run.
func scriptWaitAOF(tx *exec.Tx, args [][]byte) resp.Value {
	local, fail := syntax.Between(args[1], 0, 1, errWaitLocal)
	if fail.IsError() {
		return fail
	}
	if _, fail := syntax.Positive(args[2], errs.Positive); fail.IsError() {
		return fail
	}
	if _, fail := syntax.Milliseconds(args[3], tx.Now); fail.IsError() {
		return fail
	}
	return resp.List(resp.Int(local), resp.Int(0))
}

// forbidden returns the error for a command that the node answers itself. From level 4 on its
// subcommand and arity are checked first, as in Redis.
func (h *scriptHost) forbidden(args [][]byte) resp.Value {
	if !h.tx.Has(level.Redis8ScriptCalls) || spec.Lookup(strings.ToUpper(string(args[0]))) == nil {
		return errInScript
	}
	switch row := exec.DeclaredRow(h.tx, args); {
	case row == nil:
		return errScriptName
	case !row.ArityOK(len(args)):
		return errScriptArity
	}
	return errInScript
}

// ArityOK reports whether a known command has the right number of arguments.
func (h *scriptHost) ArityOK(args [][]byte) bool {
	row := exec.DeclaredRow(h.tx, args)
	return row == nil || row.ArityOK(len(args))
}
