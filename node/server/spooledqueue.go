package server

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"

	"github.com/trivetdb/trivet/node/server/internal/admission"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/spool"
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/resp"
)

// A spooledQueue has the first commands of an open transaction, for which there was no memory to spare.
// In its file, a command is the number of its arguments, and then each with its length.
type spooledQueue struct {
	file     *spool.File // nil before the first store
	commands int
	bytes    int // their part of transaction.bytes
}

// store moves the commands that a session has queued to the spool, and reports whether it could.
func (q *spooledQueue) store(s *session) bool {
	if s.Classic || len(s.tx.queue) == 0 {
		return false
	}
	if q.file == nil {
		q.file = s.srv.opts.Spool.NewFile(s.admission.Role() == admission.Worker)
	}
	if q.file.Err() != nil {
		return false
	}
	w, bytes := bufio.NewWriterSize(q.file, s.srv.usage.Small()), 0
	for _, c := range s.tx.queue { // Flush has the first error
		_, _ = w.Write(binary.AppendUvarint(w.AvailableBuffer(), uint64(len(c.args))))
		for _, arg := range c.args {
			_, _ = w.Write(binary.AppendUvarint(w.AvailableBuffer(), uint64(len(arg))))
			_, _ = w.Write(arg)
			bytes += len(arg) + wordBytes
		}
	}
	if w.Flush() != nil {
		return false
	}
	q.commands, q.bytes, s.tx.queue = q.commands+len(s.tx.queue), q.bytes+bytes, nil
	s.updateGauges()
	return true
}

// restore waits for the memory of the whole transaction, and puts the commands back. The reply refuses
// the transaction, and the error ends the session.
func (q *spooledQueue) restore(s *session) (resp.Value, error) {
	if q.commands == 0 || s.tx.failed {
		return resp.Nil, nil
	}
	if err := s.take(budget.Queue, s.tx.bytes); err != nil {
		return resp.Nil, err
	}
	if fail := s.cannotKeep(nil); fail.IsError() {
		return errExecBecause(fail), nil
	}
	s.srv.opts.Views.Await(s.Ctx, 2*int64(q.bytes)) // with its copy in the log
	queue := make([]queued, q.commands, q.commands+len(s.tx.queue))
	if err := q.load(queue); err != nil {
		return resp.Nil, s.srv.spoolFault(err)
	}
	for i, c := range queue {
		r := s.srv.table.Find(c.args[0], false)
		if r.Flags&spec.Container != 0 && len(c.args) > 1 {
			r = r.Sub(c.args[1])
		}
		queue[i].row = r
	}
	s.tx.queue = append(queue, s.tx.queue...)
	q.end()
	return resp.Nil, nil
}

// load reads the arguments of all commands.
func (q *spooledQueue) load(queue []queued) (err error) {
	r, left := bufio.NewReaderSize(q.file, budget.Small), q.bytes
	count := func(unit int) int { // the checksum is only known at the end
		n, fault := binary.ReadUvarint(r)
		if fault == nil && n > uint64(left/unit) {
			fault = errors.New("a length is damaged")
		}
		if fault != nil {
			err = fault
			return 0
		}
		left -= int(n) * unit
		return int(n)
	}
	for i := 0; i < len(queue) && err == nil; i++ {
		args := make([][]byte, count(wordBytes))
		for j := 0; j < len(args) && err == nil; j++ {
			if args[j] = make([]byte, count(1)); err == nil {
				_, err = io.ReadFull(r, args[j])
			}
		}
		queue[i].args = args
	}
	if err == nil {
		_, err = io.Copy(io.Discard, r) // what a failed store has left
	}
	return err
}

// end forgets the commands.
func (q *spooledQueue) end() {
	q.file.Remove()
	*q = spooledQueue{}
}
