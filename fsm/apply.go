package fsm

import (
	"errors"
	"fmt"
	"slices"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// Outcome says what became of a batch.
type Outcome uint8

// The outcomes of a batch.
const (
	Applied    Outcome = iota // by this entry
	Replayed                  // applied by an earlier entry, whose replies are returned
	Superseded                // not applied, and never will be: its origin has sent later batches
	Deferred                  // not applied, since the entry took too long: send the same batch again
)

// A Result is what became of one batch.
type Result struct {
	Outcome Outcome
	// Replies has one reply per command and must not be changed. It is shorter if the entry
	// took too long: the other commands have no effect and may be sent in another batch. An
	// applied batch has at least one reply, unless its origin has left the cluster since.
	Replies []resp.Value
}

// enough is how many steps an entry may take before the rest of it is left out. The last
// request may take its own limit on top.
const enough = cost.Limit / 4

// enoughReplies is how many bytes the replies to a batch may have before the rest of it is
// left out.
const enoughReplies = limits.MaxReply / 4

// Apply applies the entry at index and returns a result for each of its batches. An error
// means that the node must stop: the entry is damaged or from a newer version, or cold data
// cannot be read, and the state may hold a part of it.
//
// If a command panics, only that command fails, or its transaction, and it has no effect.
// All nodes do the same. Usually it had not written anything yet. If it had, the entry is
// rolled back and applied again without that command, and with a savepoint before each of
// the others.
func (s *State) Apply(index uint64, e Entry) (_ []Result, err error) {
	defer catchStorageFault(&err)
	if !level.Bounds.On(s.level) {
		return s.applyEntry(&applying{}, index, e)
	}
	s.window.begin(s)
	before := s.mark()
	before.effects = replication.Mark{} // each entry begins them anew
	first := &applying{guarded: true}
	results, err := s.applyEntry(first, index, e)
	if err != errAgain {
		s.window.add(s, index, e, first.spent)
		return results, err
	}
	s.dropOutbox(before)
	s.calls = Calls{}
	if err := s.window.replay(s); err != nil {
		return nil, err
	}
	defer s.window.end(s)
	return s.applyEntry(&applying{guarded: true, broken: first.broken}, index, e)
}

// applyEntry applies an entry once; Apply may need it twice. The time moves and what is
// due is removed before the first command, so that all batches see the same keys. A new
// level holds from the next entry on.
func (s *State) applyEntry(a *applying, index uint64, e Entry) ([]Result, error) {
	s.keys.Index = index
	s.now = max(s.now, e.Time)
	s.effects.Begin(&s.feed, s.now, settings.NodeMemoryOf(s.settings))
	s.removeDue()
	s.bytesBefore, s.pinnedBefore = int(s.Bytes()), s.keys.Pinned()
	s.keys.BeginEntry()
	if level.Shortages.On(s.level) {
		s.shortage.Update((*gauges)(s), s.now)
	}
	s.forgetLoading()
	s.forgetLarge()
	a.chance = newChance(e.Seed)
	results, err := s.applyBatches(a, e.Batches)
	s.steps = a.spent
	if err == nil {
		s.keepUp()
		s.excuseLarge(a.spent)
		s.effects.End(&s.feed, &s.link)
	}
	if err != errAgain {
		s.raise()
	}
	s.pinnedBefore = s.keys.Pinned()
	return results, err
}

// errAgain says that the broken command had written something, and that there is no
// savepoint right before it.
var errAgain = errors.New("the entry is to be applied with savepoints")

// applying is the progress of one entry.
type applying struct {
	chance  *chance
	guarded bool    // limits apply, and panics end commands only
	begun   int     // commands and transactions so far
	broken  *broken // set if the entry is applied again: then each command has a savepoint
	spent   int     // steps
	replied int     // bytes of replies to the current batch
	calls   *Calls  // counts calls by the batch's scripts; nil if another node sent it
}

// broken is the command or transaction that made the entry start again. It is not run
// again, since it would end the same way.
type broken struct {
	at             int // its number by applying.begun
	command        *Command
	why            any // an overrun, a rejection or a Panic
	spent, replied int
}

// breaks records the broken command and returns errAgain.
func (a *applying) breaks(c *Command, why any, tx *Tx) error {
	a.broken = &broken{a.begun, c, why, tx.Meter.Spent(), tx.Replied}
	return errAgain
}

// begin counts a command or transaction. It returns broken if this is the one.
func (a *applying) begin() *broken {
	a.begun++
	if a.broken == nil || a.broken.at != a.begun {
		return nil
	}
	a.spent += a.broken.spent
	a.replied += a.broken.replied
	return a.broken
}

// full reports whether the rest of the entry is left out.
func (a *applying) full() bool { return a.guarded && (a.spent >= enough || a.replied >= enoughReplies) }

func (s *State) applyBatches(a *applying, batches []Batch) ([]Result, error) {
	results := make([]Result, len(batches))
	for i := range batches {
		r, err := s.applyBatch(a, &batches[i])
		if err == errAgain {
			return nil, err
		}
		if err != nil {
			return nil, fmt.Errorf("entry %d: %w", s.keys.Index, err)
		}
		results[i] = r
	}
	return results, nil
}

// applyBatch applies a batch unless its origin's record says that it was applied, or that
// the origin has gone on without it. The record decides before the room in the entry
// does: a batch that was applied must get its replies.
func (s *State) applyBatch(a *applying, b *Batch) (Result, error) {
	o, known := s.origins[b.Origin.ID]
	switch {
	case b.Origin.Life == o.life && b.Seq == o.seq:
		return Result{Outcome: Replayed, Replies: o.replies}, nil
	case b.Origin.Life < o.life, b.Origin.Life == o.life && b.Seq < o.seq:
		return Result{Outcome: Superseded}, nil
	}
	if a.full() {
		return Result{Outcome: Deferred}, nil
	}
	if b.Origin.Life > o.life && len(s.large) > 0 {
		s.dropLarge(b.Origin.ID)
	}
	a.replied, a.calls = 0, nil
	if b.Origin == s.own {
		a.calls = &s.calls
	}
	replies, err := s.applyGroups(a, b)
	if err != nil {
		return Result{}, err
	}
	// The undo window may be rolled back to before this entry, and the record must go with
	// it.
	if a.guarded && a.broken == nil {
		s.keys.Undo.OnUndo(func() {
			if known {
				s.origins[b.Origin.ID] = o
			} else {
				delete(s.origins, b.Origin.ID)
			}
		})
	}
	s.origins[b.Origin.ID] = origin{b.Origin.Life, b.Seq, replies}
	return Result{Applied, replies}, nil
}

// likelyCommands guesses how many commands the bytes that are left of a batch have, from those
// before them.
func likelyCommands(before, bytesBefore, bytesLeft int) int {
	const most = 1 << 14
	return int(min(int64(before)*int64(bytesLeft)/int64(bytesBefore)*9/8, most))
}

// applyGroups applies the groups of a batch until the entry is full.
func (s *State) applyGroups(a *applying, b *Batch) (replies []resp.Value, err error) {
	d := decoder{b: b.Body}
	tx := s.newTx(true)
	tx.chance, tx.batch, tx.calls, tx.Progress = a.chance, b, a.calls, s.progress
	for cold := len(d.b); len(d.b) > 0 && d.err == nil; tx.group++ {
		if len(d.b) <= cold {
			cold = len(d.b) - s.prefetch(d.b)
		}
		head, n := d.group(s.level)
		if d.err != nil {
			break
		}
		if a.full() {
			return replies, nil
		}
		tx.db, tx.WorkLimit, tx.skip, tx.woken, tx.admitted = head.db, head.workLimit, false, false, false
		tx.worker = head.worker
		if more := int(min(n, uint64(len(d.b)))); more > cap(replies)-len(replies) {
			replies = slices.Grow(replies, max(more, likelyCommands(len(replies), len(b.Body)-len(d.b), len(d.b))))
		}
		tx.place = len(replies)
		if head.atomic {
			more, err := s.applyAtomic(a, tx, &d, n)
			if err != nil {
				return nil, err
			}
			replies = append(replies, more...)
			continue
		}
		var whole bool
		if replies, whole, err = s.applyEach(a, tx, &d, n, replies); !whole || err != nil {
			return replies, err
		}
	}
	return replies, d.err
}

// applyEach applies the commands of a group that is not atomic and appends their replies.
// Whole is false if the entry was full before the end. Commands such as TX|WATCH and
// TX|WOKEN concern the rest of their group, so it is not cut behind them.
func (s *State) applyEach(a *applying, tx *Tx, d *decoder, n uint64, replies []resp.Value) (_ []resp.Value, whole bool, err error) {
	for ; n > 0 && d.err == nil; n-- {
		if a.full() && !tx.skip && !tx.woken && !tx.admitted {
			return replies, false, nil
		}
		if tx.place = len(replies); tx.large {
			tx.place = -1
		}
		replies = append(replies, resp.Value{})
		if err := s.applyAlone(a, tx, d, &replies[len(replies)-1]); err != nil {
			return nil, false, err
		}
	}
	return replies, true, d.err
}

// applyAlone applies a command that is not part of an atomic group. It stores the reply in place,
// since returning it through each level of calls would cost as much as a small command.
//
// If it fails and has written nothing, only its messages are dropped. If it has written
// something, the entry begins again (errAgain). The second time there is a savepoint to
// return to.
func (s *State) applyAlone(a *applying, tx *Tx, d *decoder, reply *resp.Value) error {
	c, err := s.command(d)
	if err != nil {
		return err
	}
	if !a.guarded {
		tx.Meter = cost.Unlimited()
		return s.applyCommand(tx, c, reply)
	}
	if c == largeRun && !tx.large {
		*reply, err = s.runLarge(a, tx)
		return err
	}
	if b := a.begin(); b != nil {
		*reply = s.endedAlone(a, c, b.why)
		return nil
	}
	short := s.shortage.Active()
	if short {
		if !tx.skip && s.shortage.TurnsAway(c.Row, s.argv, tx.worker) {
			*reply = s.shortage.Refusal()
			return nil
		}
		tx.activity = s.shortage.Begin((*gauges)(s), c.Flags&spec.DenyOOM != 0)
	}
	db, skip, woken, admitted := tx.db, tx.skip, tx.woken, tx.admitted // what outlasts a command
	before := s.mark()
	tx.BeginRequest()
	var start *savepoint
	if a.broken != nil {
		p := s.save()
		start = &p
	}
	why, err := s.guard(tx, c, reply)
	if short && why == nil {
		why = s.shortage.Judge((*gauges)(s), &tx.activity, tx.worker, s.now)
	}
	a.spent += tx.Meter.Spent()
	a.replied += tx.Replied
	if why == nil || err != nil {
		s.effects.Seal(before.effects)
		return err
	}
	switch {
	case start != nil:
		s.rollback(start)
	case s.keys.Undo.Wrote(before.undo):
		return a.breaks(c, why, tx)
	}
	s.dropOutbox(before)
	tx.db, tx.skip, tx.woken, tx.admitted = db, skip, woken, admitted
	*reply = s.endedAlone(a, c, why)
	return nil
}

// endedAlone returns the reply to the command in argv, which was ended and rolled back.
func (s *State) endedAlone(a *applying, c *Command, why any) resp.Value {
	keeper := s.scriptKeeper()
	keeper.keep(s.argv)
	a.spent += keeper.meter.Spent()
	return s.ended(c, why)
}

// applyAtomic applies all commands of an atomic group, or none. Its commands share one
// limit of work and of replies.
func (s *State) applyAtomic(a *applying, tx *Tx, d *decoder, n uint64) (replies []resp.Value, err error) {
	all := *d
	if b := a.begin(); b != nil {
		return s.aborted(a, d, n, b.command, b.why)
	}
	tx.BeginRequest()
	defer func() {
		a.spent += tx.Meter.Spent()
		a.replied += tx.Replied
	}()
	first, short, effects := tx.place, s.shortage.Active(), s.effects.Mark()
	if short {
		tx.activity = s.shortage.Begin((*gauges)(s), false)
	}
	var start savepoint
	if a.broken != nil {
		start = s.save()
	}
	for left := n; left > 0; left-- {
		c, err := s.command(d)
		if err != nil {
			return nil, err
		}
		if first >= 0 {
			tx.place = first + len(replies)
		}
		var v resp.Value
		why, err := s.guard(tx, c, &v)
		if err != nil {
			return nil, err
		}
		if short && why == nil && left == 1 {
			why = s.shortage.Judge((*gauges)(s), &tx.activity, tx.worker, s.now)
		}
		switch {
		case why == nil:
			replies = append(replies, v)
		case a.broken == nil:
			return nil, a.breaks(c, why, tx)
		default:
			s.rollback(&start)
			s.dropOutbox(start.mark)
			*d = all
			return s.aborted(a, d, n, c, why)
		}
	}
	s.effects.Seal(effects)
	return replies, d.err
}

// aborted returns the replies to the n commands of a transaction that c ended, and that was rolled
// back. It reads them all from d.
func (s *State) aborted(a *applying, d *decoder, n uint64, c *Command, why any) ([]resp.Value, error) {
	v := resp.Err(ExecAbort + s.ended(c, why).Str)
	keeper := s.scriptKeeper()
	for left := n; left > 0 && d.err == nil; left-- {
		s.arguments(d)
		keeper.keep(s.argv)
	}
	a.spent += keeper.meter.Spent()
	return slices.Repeat([]resp.Value{v}, int(n)), d.err
}

// ExecAbort is the prefix of the replies to all commands of a transaction that was rolled
// back. No command replies like that itself.
const ExecAbort = "EXECABORT Transaction discarded because of: "

// arguments reads the next command into argv.
func (s *State) arguments(d *decoder) {
	s.argv, s.typed = s.argv[:0], s.typed[:0]
	for argc := d.uvarint(); argc > 0 && d.err == nil; argc-- {
		arg, typed := d.argument()
		s.argv = append(s.argv, arg)
		s.typed = append(s.typed, typed)
	}
}

// command reads the next command into argv and returns its row.
func (s *State) command(d *decoder) (*Command, error) {
	s.arguments(d)
	if d.err == nil && len(s.argv) == 0 {
		d.fail()
	}
	if d.err != nil {
		return nil, d.err
	}
	if s.previous == nil || s.previous.Name != string(s.argv[0]) {
		s.previous = table[string(s.argv[0])]
	}
	c := s.previous
	if c == nil {
		return nil, fmt.Errorf("command %q: %w", s.argv[0], ErrNewer)
	}
	if !c.ArityOK(len(s.argv)) { // this version rejects them before they get into the log
		return nil, fmt.Errorf("command %q with %d arguments: %w", s.argv[0], len(s.argv), ErrNewer)
	}
	return c, nil
}

// applyCommand runs the command in argv.
func (s *State) applyCommand(tx *Tx, c *Command, reply *resp.Value) error {
	if tx.skip {
		*reply = resp.Value{Kind: resp.NullArray}
		return nil
	}
	s.reclaim(&tx.Budget)
	if tx.refuses(c) {
		*reply = errs.OOM
		return nil
	}
	tx.typed, tx.reads = s.typed, c.Flags&spec.Read != 0
	if s.readsWanted != nil {
		tx.onRead = s.readListener(tx)
	}
	*reply = tx.call(c, s.argv)
	tx.noteReads(c, s.argv)
	if s.shortage.Active() {
		tx.activity.Add(s.keys.Changes(), c.Row, s.argv, reply)
	}
	s.measure()
	s.keys.EvictLoaded()
	return tx.fault
}
