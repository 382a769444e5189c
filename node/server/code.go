package server

import (
	"io"
	"maps"

	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/resp"
)

// A localFunc carries out a command that needs the connection or the node.
type localFunc = func(s *session, args [][]byte) resp.Value

// code has such functions by the names of their rows in package spec.
type code map[string]localFunc

// ofNode adapts functions that need nothing of the connection.
func ofNode(family map[string]func(args [][]byte) resp.Value) code {
	all := code{}
	for name, run := range family {
		all[name] = func(_ *session, args [][]byte) resp.Value { return run(args) }
	}
	return all
}

// bind returns the functions of all families, by the index of their rows. It panics if a row or a function lacks the
// other, so that any start or test finds a forgotten one.
func (s *Server) bind() []localFunc {
	all := code{}
	for _, family := range []code{
		connectionCode, clientCode, ofNode(s.table.Commands()), infoCode, configCode, queueCode, transactionCode, scriptCode, pubsubCode,
		pauseCode, trackingCode, slowlogCode, latencyCode, monitorCode, waitCode, debugCode,
		lolwutCode, aclCode, simpleCode, operatorCode(),
	} {
		maps.Copy(all, family)
	}
	funcs := make([]localFunc, len(s.table.All))
	for i, r := range s.table.All {
		funcs[i] = all[r.Name]
		delete(all, r.Name)
		if funcs[i] == nil && r.Command == nil && r.Runs() {
			panic("command " + r.Name + " has a row in package spec, and no function in package fsm or here")
		}
	}
	for name := range all {
		panic("command " + name + " has a function, and no row in package spec")
	}
	return funcs
}

// local calls the function of a Local row.
func (s *session) local(r *command.Row, args [][]byte) resp.Value {
	return s.srv.funcs[r.Index](s, args)
}

// WriteDocs writes docs/commands.md.
func WriteDocs(w io.Writer) error { return command.WriteDocs(w, MasterName) }
