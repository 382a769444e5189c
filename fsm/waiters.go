package fsm

import (
	"slices"
	"strconv"

	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// This file has blocking commands begin to wait in the state, and handoff.go serves them. DESIGN.md has the rules.

// A WaitMode says what becomes of a blocking command that finds nothing.
type WaitMode string

// The modes.
const (
	// WaitToTake has the state run it again as soon as there is something, and send the reply in a Notice. What it pops is kept
	// under the wait's number, as by AddPop, and so is what it moves after it has waited.
	WaitToTake WaitMode = "TAKE"
	// WaitForTurn has the state only send a Notice then.
	WaitForTurn WaitMode = "TURN"
	// WaitAgain is for a command that waits already, and keeps its place. If the wait has ended, the command is not run.
	WaitAgain WaitMode = "AGAIN"
)

// A Notice tells a node what has become of one of its waiters.
type Notice = exec.Notice

// AddWait appends TX|WAIT, which is for the next command. Its reply is 1 if that waits afterwards. Only an element ends a
// wait, so after an error the origin has to. It needs level 6.
func (g *Group) AddWait(number uint64, mode WaitMode) {
	g.Add(txWait, [][]byte{nil, strconv.AppendUint(nil, number, 10), []byte(mode)}, nil)
}

// Undoable reports whether a blocking command may use WaitToTake.
func Undoable(c *Command, w *Wait) bool { return c.Pops || w.Destination != nil }

// applyWait carries out TX|WAIT; see applyRequest.
func (s *State) applyWait(a *applying, tx *Tx, d *decoder, more uint64, replies []resp.Value) ([]resp.Value, error) {
	number, ok := num.Parse(s.argv[1])
	mode := WaitMode(s.argv[2])
	if !ok || number <= 0 || more == 0 {
		return append(replies, errs.Syntax), nil
	}
	command := d.b
	c, err := s.command(d)
	if err != nil {
		return nil, err
	}
	command = command[:len(command)-len(d.b)]
	wait, ok := s.waitOf(c)
	if !ok {
		return append(replies, errs.Syntax, errs.Syntax), nil
	}
	if tx.Place >= 0 {
		tx.Place++
	}
	ticket := exec.Ticket{Origin: tx.Origin, Number: uint64(number)}
	reply := resp.Value{Kind: resp.NullArray}
	if w := s.store.Waiters.Find(ticket); w != nil {
		err = s.retry(a, tx, w, c, &reply)
	} else if mode != WaitAgain {
		w := exec.Waiter{Ticket: ticket, DB: tx.DB, Command: command, Wait: wait, Takes: mode == WaitToTake && Undoable(c, &wait)}
		err = s.arrive(a, tx, &w, c, &reply)
	}
	return append(replies, exec.Bool(s.store.Waiters.Find(ticket) != nil), reply), err
}

// waitOf returns what the command in argv waits for, and whether it may do so in the state.
func (s *State) waitOf(c *Command) (w Wait, ok bool) {
	if c.Flags&spec.Write == 0 || !c.Waits(s.argv) {
		return w, false
	}
	w, fail := c.Handler.Wait(s.argv)
	return w, !fail.IsError()
}

// arrive runs the command in argv for the first time, and has it wait if it finds nothing.
func (s *State) arrive(a *applying, tx *Tx, w *exec.Waiter, c *Command, reply *resp.Value) error {
	if w.Takes && c.Pops {
		tx.PopID = w.Number
	}
	err := s.applyAlone(a, tx, c, reply)
	tx.PopID = 0
	if err == nil && foundNothing(reply) && s.store.HasRoomForWaiter(len(w.Command), len(w.Wait.Keys)) {
		s.enqueue(*w)
	}
	return err
}

// enqueue adds a waiter that shares the bytes of an entry or of argv.
func (s *State) enqueue(w exec.Waiter) *exec.Waiter {
	w.Command, w.Wait.Destination = slices.Clone(w.Command), nil
	s.store.Waiters.Add(&s.store.Keys.Undo, &w)
	return &w
}

// retry runs the command in argv for a waiter.
func (s *State) retry(a *applying, tx *Tx, w *exec.Waiter, c *Command, reply *resp.Value) error {
	if w.Takes {
		tx.PopID = w.Number
	}
	tx.Woken = true
	err := s.applyAlone(a, tx, c, reply)
	tx.PopID, tx.Woken = 0, false
	switch {
	case err != nil, reply.IsError():
	case !foundNothing(reply):
		s.store.Waiters.Remove(&s.store.Keys.Undo, w)
	case w.Turn != nil:
		s.store.Waiters.SetTurn(&s.store.Keys.Undo, w, nil)
	}
	return err
}

func foundNothing(v *resp.Value) bool { return v.Kind == resp.Null || v.Kind == resp.NullArray }

// Waiting returns the number of waiters.
func (s *State) Waiting() int { return s.store.Waiters.Len() }

// WaitingOrigins returns those that have waiters, in no order.
func (s *State) WaitingOrigins() []Origin { return s.store.Waiters.Origins() }

// Flags of a waiter in the encoding.
const (
	waiterTakes = 1 << iota
	waiterHasTurn
)

func encodeWaiters(e *value.Encoder, f *Frozen) {
	all := make([]*exec.Waiter, len(f.waiters))
	for i := range all {
		all[i] = &f.waiters[i]
	}
	slices.SortFunc(all, exec.ByAge)
	e.Uvarint(uint64(len(all)))
	for _, w := range all {
		e.Fixed64(w.Origin.ID)
		e.Fixed32(w.Origin.Life)
		e.Uvarint(w.Number)
		e.Byte(byte(w.DB))
		e.String(string(w.Command))
		e.Byte(flag(w.Takes, waiterTakes) | flag(w.Turn != nil, waiterHasTurn))
		if w.Turn != nil {
			e.String(w.Turn.Key)
		}
	}
}

func decodeWaiters(d *value.Decoder, s *State) {
	n := d.Uvarint()
	if n == 0 || s.Waiting() > 0 || !level.Waiters.On(s.store.Level) {
		d.Fail("list of waiters that is wrong")
	}
	for ; n > 0 && d.Err == nil; n-- {
		if !s.decodeWaiter(d) {
			d.Fail("waiter that is wrong")
		}
	}
}

func (s *State) decodeWaiter(d *value.Decoder) bool {
	ticket := exec.Ticket{Origin: Origin{ID: d.Fixed64(), Life: d.Fixed32()}, Number: d.Uvarint()}
	db, command, flags := int(d.Byte()), []byte(d.String()), d.Byte()
	words := decoder{b: command}
	c, err := s.command(&words)
	if err != nil || len(words.b) > 0 || flags > waiterTakes|waiterHasTurn || s.store.Waiters.Find(ticket) != nil {
		return false
	}
	wait, ok := s.waitOf(c)
	if !ok {
		return false
	}
	w := s.enqueue(exec.Waiter{Ticket: ticket, DB: db, Command: command, Wait: wait, Takes: flags&waiterTakes != 0})
	if flags&waiterHasTurn == 0 {
		return true
	}
	w.Turn = w.LineOf(d.String())
	return w.Turn != nil
}
