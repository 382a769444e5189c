package transaction

import (
	"strconv"

	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

// misplaced is the reply to a prefix inside a transaction. Elsewhere Apply carries it out by itself.
func misplaced(*exec.Tx, [][]byte) resp.Value { return errs.Syntax }

// txUnwait ends the wait with a number, and reports whether it was still on.
func txUnwait(tx *exec.Tx, args [][]byte) resp.Value { return exec.Bool(endWait(tx, args[1])) }

func endWait(tx *exec.Tx, number []byte) bool {
	s := tx.Store()
	n, _ := num.Parse(number)
	w := s.Waiters.Find(exec.Ticket{Origin: tx.Origin, Number: uint64(n)})
	if w != nil {
		s.Waiters.Remove(&s.Keys.Undo, w)
	}
	return w != nil
}

// txDismiss ends the waits of an origin up to a life, and counts them. Args are its ID and life.
func txDismiss(tx *exec.Tx, args [][]byte) resp.Value {
	o, ok := parseOrigin(args[1:])
	if !ok {
		return errs.Syntax
	}
	return resp.Int(int64(dismiss(tx.Store(), o)))
}

// dismiss is always safe: if the origin lives after all, its clients begin to wait anew.
func dismiss(s *exec.Store, o exec.Origin) int {
	gone := s.Waiters.RemoveOf(&s.Keys.Undo, o)
	for _, w := range gone {
		s.Tell(w, exec.Notice{})
	}
	return len(gone)
}

func parseOrigin(args [][]byte) (o exec.Origin, ok bool) {
	id, err := strconv.ParseUint(string(args[0]), 10, 64)
	life, err2 := strconv.ParseUint(string(args[1]), 10, 32)
	return exec.Origin{ID: id, Life: uint32(life)}, err == nil && err2 == nil
}

// takeBack removes a moved element from its destination, and reports whether it was still there.
func takeBack(tx *exec.Tx, p *exec.Delivery) bool {
	count := "-1"
	if p.To.Front {
		count = "1"
	}
	args := [][]byte{[]byte("LREM"), []byte(p.To.Key), []byte(count), []byte(p.Elems[0].Str)}
	return tx.Call(exec.Lookup("LREM"), args).Int == 1
}
