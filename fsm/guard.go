package fsm

import (
	"fmt"
	"runtime/debug"
	"strings"

	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/lua"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// runRead runs a read and recovers its panics.
func runRead(tx *exec.Tx, c *exec.Command, args [][]byte, faulty func(exec.Panic)) (v resp.Value) {
	defer func() {
		p := recover()
		if p == nil {
			return
		}
		switch why := reasonOf(c, p).(type) {
		case limits.Exceeded:
			v = why.Reply
		case exec.Panic:
			if faulty != nil {
				faulty(why)
			}
			v = errFault
		}
	}()
	v = c.Run(tx, args)
	tx.CheckRead(&v)
	return v
}

// guard is run for a write, the command in argv. If the command panicked, why is the
// overrun or a Panic, and the reply means nothing.
func (s *State) guard(tx *exec.Tx, c *exec.Command, reply *resp.Value) (why any, err error) {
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
func (s *State) ended(c *exec.Command, why any) resp.Value {
	if r, ok := why.(limits.Rejection); ok {
		return r.Reply
	}
	if o, ok := why.(limits.Exceeded); ok {
		s.store.Overruns++
		return o.Reply
	}
	s.store.Panics = append(s.store.Panics, why.(exec.Panic))
	s.store.Machine = lua.Machine{} // the panic may have interrupted it
	return errFault
}

// Overruns returns how many commands and transactions exceeded a limit since the process
// started or restored a snapshot. It is not replicated.
func (s *State) Overruns() uint64 { return s.store.Overruns }

// reasonOf returns why a command panicked: an overrun, or a Panic for anything else. A StorageFault
// goes on, since other nodes do not end the command.
func reasonOf(c *exec.Command, p any) any {
	switch p.(type) {
	case limits.Exceeded:
		return p
	case value.StorageFault:
		panic(p)
	}
	return exec.Panic{Command: c.Name, Value: fmt.Sprint(p), Stack: string(debug.Stack())}
}

var errFault = spec.ErrorID("command-fault").Reply()

// OnProgress has Apply call f during a long command, about once per million steps. Its
// argument is how many steps may pass until the next call: a command that is charged in advance,
// such as the removal of a million members, announces all of them at once. Below level 4 no
// command is long, and f is not called. A decoded state has no f.
func (s *State) OnProgress(f func(steps int)) { s.progress = f }

// AtLimit reports whether v is the reply to a command, script or transaction that has ended at a
// limit of work, memory or reply size.
func AtLimit(v resp.Value) bool {
	if !v.IsError() {
		return false
	}
	v.Str = strings.TrimPrefix(v.Str, ExecAbort)
	return spec.ErrorID("at-limit").Matches(v) || strings.Contains(v.Str, lua.OutOfSteps)
}
