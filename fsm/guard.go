package fsm

import (
	"fmt"
	"runtime/debug"
	"strings"

	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/lua"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// guard runs the command in argv and recovers its panics. After one, why is what
// reasonOf returns, and the reply means nothing.
func (s *State) guard(tx *Tx, c *Command, reply *resp.Value) (why any, err error) {
	defer func() {
		if p := recover(); p != nil {
			why = reasonOf(c, p)
		}
	}()
	tx.Running(c.Row)
	if err = s.applyCommand(tx, c, reply); err == nil {
		tx.AddReply(reply)
	}
	return why, err
}

// ended records that a command was ended and returns the error reply.
func (s *State) ended(c *Command, why any) resp.Value {
	if r, ok := why.(limits.Rejection); ok {
		return r.Reply
	}
	if o, ok := why.(limits.Exceeded); ok {
		s.store.Overruns++
		return o.Reply
	}
	s.store.Panics = append(s.store.Panics, why.(Panic))
	s.store.Machine = lua.Machine{} // the panic may have interrupted it
	return errFault.at(s.store.Level)
}

// reasonOf returns why a command panicked: a limits.Exceeded or Rejection, or a Panic for anything else. A StorageFault
// goes on, since other nodes do not end the command.
func reasonOf(c *Command, p any) any {
	switch p.(type) {
	case limits.Exceeded, limits.Rejection:
		return p
	case value.StorageFault:
		panic(p)
	}
	return Panic{Command: c.Name, Value: fmt.Sprint(p), Stack: string(debug.Stack())}
}

var errFault = reworded{spec.ErrorID("command-fault"), spec.ErrorID("command-fault+")}

// AtLimit reports whether v is the reply to a command, script or transaction that has ended at a
// limit of work, memory or reply size.
func AtLimit(v resp.Value) bool {
	if !v.IsError() {
		return false
	}
	v.Str = strings.TrimPrefix(v.Str, ExecAbort)
	return spec.ErrorID("at-limit").Matches(v) || strings.Contains(v.Str, lua.OutOfSteps)
}
