package server

import (
	"bytes"
	"slices"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/command"
)

// maxPushed is the longest name of a key that a session remembers, in bytes.
const maxPushed = 1 << 10

// A lastPush is what blocked clients may not have taken yet of a client's writes. In Redis they are served
// before the client's next command.
type lastPush struct {
	key     []byte // that the last write added elements to; empty for none
	mayMove bool   // a list got elements, which blocked clients may move to other keys
}

// note remembers a write.
func (p *lastPush) note(r *command.Row, args [][]byte) {
	if r.Brings && len(args[r.Keys.First]) <= maxPushed {
		p.key = append(p.key[:0], args[r.Keys.First]...)
	}
	p.mayMove = p.mayMove || r.Group == spec.List && r.Flags&spec.DenyOOM != 0
}

// pending reports whether a command may have to yield.
func (p *lastPush) pending(r *command.Row) bool {
	return (p.mayMove || len(p.key) > 0) && !r.Brings && r.Command != nil
}

// yieldToWaiters is called before a client uses keys after a push: clients that waited there get the
// elements first, as if the push had handed them over. A write in the same group as the push does not yield.
func (s *session) yieldToWaiters(r *command.Row, args [][]byte) error {
	p := &s.writes.pushed
	if r.Flags&spec.Write != 0 && s.writes.group != nil {
		return nil
	}
	same := len(p.key) > 0 && slices.ContainsFunc(r.KeysOf(args), func(at int) bool { return bytes.Equal(args[at], p.key) })
	if !same && !p.mayMove {
		return nil
	}
	if err := s.submit(); err != nil {
		return err
	}
	if same {
		s.srv.opts.Backend.Taken(s.Ctx, s.Who.DB, p.key)
		p.key = p.key[:0]
	}
	if wait := s.srv.opts.AwaitMoved; p.mayMove && wait != nil {
		wait(s.Ctx)
	}
	p.mayMove = false
	return nil
}
