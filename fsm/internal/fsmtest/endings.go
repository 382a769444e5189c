package fsmtest

import (
	"strings"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// Endings are rows that only tests have: they end the command, and what was written before
// in its group, in the ways in which that can be.
var Endings = map[string]*fsm.Command{
	"TEST|PANIC":   {Row: &spec.Row{Name: "TEST|PANIC", Arity: -1, Flags: spec.Write}, Run: func(*fsm.Tx, [][]byte) resp.Value { panic("a fault") }},
	"TEST|OVERRUN": {Row: &spec.Row{Name: "TEST|OVERRUN", Arity: -1, Flags: spec.Write}, Run: func(tx *fsm.Tx, _ [][]byte) resp.Value { tx.Charge(fsm.DefaultWorkLimit + 1); return resp.OK }},
	"TEST|REPLY":   {Row: &spec.Row{Name: "TEST|REPLY", Arity: -1, Flags: spec.Write}, Run: func(*fsm.Tx, [][]byte) resp.Value { return resp.Str(strings.Repeat("x", fsm.MaxReply)) }},
	// writes, then is at fault
	"TEST|HALF": {Row: &spec.Row{Name: "TEST|HALF", Arity: -1, Flags: spec.Write}, Run: func(tx *fsm.Tx, args [][]byte) resp.Value {
		tx.Put([]byte("half"), &keyspace.Object{Str: "done"})
		tx.Remove([]byte("key:1"))
		was := *tx.Rand
		exec.Table[string(args[1])].Run(tx, args[1:])
		*tx.Rand = was // so that what follows draws as it does without this
		panic("a fault in the middle")
	}},
}

func init() {
	for name, c := range Endings {
		exec.Table[name] = c
	}
}
