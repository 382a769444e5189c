package server

import (
	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/command"
)

// holdBack blocks a command during a pause. It returns the arguments, which are copies
// after a wait. CLIENT UNBLOCK does not end such a wait.
func (s *session) holdBack(r *command.Row, args [][]byte) ([][]byte, error) {
	p := &s.srv.conns.Pause
	if !p.On.Load() || r.Name == "CLIENT|UNPAUSE" || s.Sentinel {
		return args, nil
	}
	writes := s.mayReplicate(r, args) || r.Name == "EXEC" && s.tx.Spooled()
	for _, q := range s.tx.Queue {
		writes = writes || r.Name == "EXEC" && s.mayReplicate(q.Row, q.Args)
	}
	for waited := false; ; waited = true {
		b := newBlocked(s)
		b.Firm = true
		if !p.Hold(&b.Wait, writes) {
			return args, nil
		}
		if !waited {
			args = s.call.keep(args)
		}
		err := s.submit()
		if err == nil {
			_, err = s.waitFor(b)
		}
		p.Release(&b.Wait)
		if err != nil {
			return args, err
		}
	}
}

var scriptReads = fsm.Lookup("SCRIPT|READS")

// mayReplicate reports whether a pause of writes applies to a command: those that Redis may
// send to its replicas. A script counts as a write unless it declares that it does not
// write.
func (s *session) mayReplicate(r *command.Row, args [][]byte) bool {
	switch {
	case r.RunsLua() && r.Flags&spec.Logged != 0:
		req := fsm.Request{Command: scriptReads, Args: [][]byte{nil, []byte(r.Name), args[1]}}
		v, err := s.srv.opts.Backend.Read(s.Ctx, req, false)
		return err != nil || v.Int == 0
	case r.Flags&spec.MayReplicate != 0:
		return true
	}
	return r.Flags&spec.Write != 0
}
