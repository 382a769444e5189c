package fsm

import (
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/script"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

// AddTransaction appends the commands of another group, so that they are applied as an Atomic group would be. One more
// command precedes them, whose reply is OK unless they are rolled back. It needs level 6.
func (g *Group) AddTransaction(commands *Group) {
	g.Add(txAtomic, [][]byte{nil, strconv.AppendInt(nil, int64(commands.n), 10)}, nil)
	g.buf = append(g.buf, commands.buf...)
	g.n += commands.n
}

// applyTransaction carries out TX|ATOMIC; see applyRequest.
func (s *State) applyTransaction(a *applying, tx *Tx, d *decoder, more uint64, replies []resp.Value) ([]resp.Value, error) {
	n, ok := num.Parse(s.argv[1])
	if !ok || n < 1 || uint64(n) > more {
		return append(replies, errs.Syntax), nil
	}
	if tx.Place >= 0 {
		tx.Place++
	}
	db, skip, admitted, terms := tx.DB, tx.Skip, tx.Admitted, tx.Terms
	own, err := s.applyAtomic(a, tx, d, uint64(n))
	if err != nil {
		return nil, err
	}
	tx.DB, tx.Skip, tx.Admitted, tx.Woken = db, skip, admitted, false
	outcome := resp.OK
	if strings.HasPrefix(own[0].Str, ExecAbort) {
		outcome, tx.Terms = own[0], terms
	}
	return append(append(replies, outcome), own...), nil
}

// applyAtomic applies all commands of an atomic group, or none. Its commands share one
// limit of work and of replies.
func (s *State) applyAtomic(a *applying, tx *Tx, d *decoder, n uint64) (replies []resp.Value, err error) {
	all := *d
	if b := a.begin(); b != nil {
		return s.aborted(a, tx, d, n, b.command, b.why)
	}
	tx.BeginWrite(a.written, a.replied)
	defer func() { a.add(usageOf(tx)) }()
	first, effects := tx.Place, s.store.Recorder.Mark()
	if tx.Judged() {
		tx.BeginActivity(false)
	}
	var start exec.Savepoint
	if a.broken != nil {
		start = s.saveAnew()
	}
	for left := n; left > 0; left-- {
		c, err := s.command(d)
		if err != nil {
			return nil, err
		}
		if first >= 0 {
			tx.Place = first + len(replies)
		}
		var v resp.Value
		why, err := s.guard(tx, c, &v)
		if tx.WasCrowded() {
			return nil, a.crowded()
		}
		if err != nil {
			return nil, err
		}
		if why == nil && (left == 1 || tx.Terms.Doomed(&s.store)) {
			why = tx.Judge(false)
		}
		switch {
		case why == nil:
			replies = append(replies, v)
		case a.broken == nil:
			return nil, a.breaks(c, why, tx)
		default:
			s.store.Rollback(&start)
			s.store.DropOutbox(start.Mark)
			*d = all
			return s.aborted(a, tx, d, n, c, why)
		}
	}
	s.store.Recorder.Seal(effects)
	return replies, d.err
}

// aborted returns the replies to the n commands of a transaction that c ended, and that was rolled
// back. It reads them all from d.
func (s *State) aborted(a *applying, tx *Tx, d *decoder, n uint64, c *Command, why any) ([]resp.Value, error) {
	v := resp.Err(ExecAbort + tx.Permit.Explain(why, s.ended(c, why)).Str)
	keeper := script.NewKeeper(&s.store)
	for left := n; left > 0 && d.err == nil; left-- {
		s.arguments(d)
		keeper.Keep(s.argv)
	}
	a.spent += keeper.Spent()
	return slices.Repeat([]resp.Value{v}, int(n)), d.err
}

// ExecAbort is the prefix of the replies to all commands of a transaction that was rolled
// back. No command replies like that itself.
const ExecAbort = "EXECABORT Transaction discarded because of: "
