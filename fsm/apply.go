package fsm

import (
	"errors"
	"fmt"
	"slices"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/internal/script"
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

// enoughReplies is how many bytes the replies to a batch may have before the rest of it is
// left out.
const enoughReplies = MaxReply / 4

// Apply applies the entry at index and returns a result for each of its batches. An error
// means that the node must stop: the entry is damaged or from a newer version, or cold data
// cannot be read, and the state may hold a part of it.
//
// If a command panics, only that command fails, or its transaction, and it has no effect.
// All nodes do the same. Usually it had not written anything yet. If it had, the entry is
// rolled back and applied again without that command, and with a savepoint before each of
// the others. It is also applied again if a request needs memory that resident data have borrowed.
func (s *State) Apply(index uint64, e Entry) (_ []Result, err error) {
	defer catchStorageFault(&err)
	if !level.Bounds.On(s.store.Level) {
		return s.applyEntry(&applying{}, index, e)
	}
	s.window.begin(s)
	before := s.store.Mark()
	before.Effects = replication.Mark{} // each entry begins them anew
	first := &applying{guarded: true, yields: true}
	results, err := s.applyEntry(first, index, e)
	if err != errAgain {
		s.window.add(s, index, e, first.spent)
		return results, err
	}
	s.store.DropOutbox(before)
	s.store.Calls = Calls{}
	if err := s.window.replay(s); err != nil {
		return nil, err
	}
	s.yield()
	defer s.window.end(s)
	return s.applyEntry(&applying{guarded: true, broken: first.broken}, index, e)
}

// applyEntry applies an entry once; Apply may need it twice. The time moves and what is
// due is removed before the first command, so that all batches see the same keys. A new
// level holds from the next entry on.
func (s *State) applyEntry(a *applying, index uint64, e Entry) ([]Result, error) {
	s.store.Keys.Index = index
	s.store.Advance(e.Time)
	s.store.BeginEviction()
	s.sweep.Begin(&s.store)
	s.store.Keys.EvictLoaded()
	s.store.BeginEntry()
	s.forgetLoading()
	forgetLarge(&s.store)
	a.waits = level.DiskWaits.On(s.store.Level)
	a.rand = exec.NewPRNG(e.Seed)
	results, err := s.applyBatches(a, e.Batches)
	s.steps = a.spent
	if err == nil {
		s.sweep.End()
		s.store.Quotas().Evict()
		s.store.Policy().Evict()
		err = s.serveWaiters(a)
	}
	if err == nil {
		s.store.SpendAllowance(a.written)
		excuseLarge(&s.store, a.spent)
		s.store.Recorder.End(&s.store.Feed, &s.store.Link)
	}
	if err != errAgain {
		s.raise()
	}
	s.store.Keys.Arriving = nextLargeSize(&s.store)
	s.store.EndEntry()
	return results, err
}

// errAgain says that the broken command had written something, and that there is no
// savepoint right before it.
var errAgain = errors.New("the entry is to be applied with savepoints")

// applying is the progress of one entry.
type applying struct {
	rand       *exec.PRNG
	guarded    bool    // limits apply, and panics end commands only
	begun      int     // commands and transactions so far
	broken     *broken // set if the entry is applied again: then each command has a savepoint
	yields     bool    // a request that is crowded has the entry applied again
	waits      bool    // traffic ends the entry
	congestion exec.Congestion
	usage
	calls *Calls // counts calls by the batch's scripts; nil if another node sent it
}

// usage is what requests have used of an entry.
type usage struct {
	spent   int // steps
	replied int // bytes of replies to the current batch
	traffic int // see limits.Budget.Traffic
	written int // see limits.Allowance
}

func usageOf(tx *Tx) usage {
	u := usage{tx.Meter.Spent(), tx.Replied, tx.Traffic(), tx.Written()}
	if tx.Cold {
		u.traffic += u.written
	}
	return u
}

func (u *usage) add(more usage) {
	u.spent, u.replied, u.traffic = u.spent+more.spent, u.replied+more.replied, u.traffic+more.traffic
	u.written += more.written
}

// broken is the command or transaction that made the entry start again. It is not run
// again, since it would end the same way.
type broken struct {
	at      int // its number by applying.begun
	command *Command
	why     any // a limits.Exceeded, a limits.Rejection or a Panic
	usage
}

// breaks records the broken command and returns errAgain.
func (a *applying) breaks(c *Command, why any, tx *Tx) error {
	a.broken = &broken{a.begun, c, why, usageOf(tx)}
	return errAgain
}

// crowded has the entry applied again with all of its commands, and returns errAgain.
func (a *applying) crowded() error {
	a.broken = &broken{}
	return errAgain
}

// begin counts a command or transaction. It returns broken if this is the one.
func (a *applying) begin() *broken {
	a.begun++
	if a.broken == nil || a.broken.at != a.begun {
		return nil
	}
	a.add(a.broken.usage)
	return a.broken
}

// full reports whether the rest of the entry is left out.
func (a *applying) full() bool {
	return a.guarded && (a.spent >= limits.EntrySteps || a.replied >= enoughReplies || a.congestion.Ends || a.waits && a.traffic >= limits.EntryTraffic)
}

// ends is full within a batch.
func (a *applying) ends(tx *Tx) bool {
	a.congestion.Check(tx, a.replied)
	return a.full()
}

func (s *State) applyBatches(a *applying, batches []Batch) ([]Result, error) {
	if err := s.serveWaiters(a); err != nil { // with the jobs that were due
		return nil, err
	}
	results := make([]Result, len(batches))
	for i := range batches {
		r, err := s.applyBatch(a, &batches[i])
		if err == errAgain {
			return nil, err
		}
		if err != nil {
			return nil, fmt.Errorf("entry %d: %w", s.store.Keys.Index, err)
		}
		results[i] = r
	}
	return results, nil
}

// applyBatch applies a batch unless its origin's record says that it was applied, or that
// the origin has gone on without it. The record decides before the room in the entry
// does: a batch that was applied must get its replies.
func (s *State) applyBatch(a *applying, b *Batch) (Result, error) {
	o, known := s.store.Origins[b.Origin.ID]
	switch {
	case b.Origin.Life == o.Life && b.Seq == o.Seq:
		return Result{Outcome: Replayed, Replies: o.Replies}, nil
	case b.Origin.Life < o.Life, b.Origin.Life == o.Life && b.Seq < o.Seq:
		return Result{Outcome: Superseded}, nil
	}
	if a.full() {
		return Result{Outcome: Deferred}, nil
	}
	if b.Origin.Life > o.Life && len(s.store.Large) > 0 {
		dropLarge(&s.store, b.Origin.ID)
	}
	a.replied, a.calls = 0, nil
	if b.Origin == s.store.Self {
		a.calls = &s.store.Calls
	}
	replies, err := s.applyGroups(a, b)
	if err != nil {
		return Result{}, err
	}
	// The undo window may be rolled back to before this entry, and the record must go with
	// it.
	if a.guarded && a.broken == nil {
		s.store.Keys.Undo.OnUndo(func() {
			if known {
				s.store.Origins[b.Origin.ID] = o
			} else {
				delete(s.store.Origins, b.Origin.ID)
			}
		})
	}
	if o.Large(maxWindowBytes) {
		s.store.Entry.EndsWindow = true // free them: the undo log still has them
		a.congestion.Replaced(&s.store, o)
	}
	s.store.Origins[b.Origin.ID] = exec.LastBatch{Life: b.Origin.Life, Seq: b.Seq, Replies: replies}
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
	tx := s.store.NewTx(true)
	tx.Rand, tx.Origin, tx.Seq, tx.Calls, tx.Progress = a.rand, b.Origin, b.Seq, a.calls, s.progress
	tx.Allocating, tx.Yields = s.allocating, a.yields && a.broken == nil
	for cold := len(d.b); len(d.b) > 0 && d.err == nil; tx.Group++ {
		if len(d.b) <= cold {
			cold = len(d.b) - s.prefetch(d.b)
		}
		head, n := d.group(s.store.Level)
		if d.err != nil {
			break
		}
		if a.ends(tx) {
			return replies, nil
		}
		tx.DB, tx.WorkLimit, tx.Skip, tx.Woken, tx.Admitted = head.db, head.workLimit, false, false, false
		tx.Permit = head.Permit
		tx.Terms = exec.Terms{Waits: head.waits, Brief: head.brief, NoPops: head.noPops, Single: head.atomic || n <= 2} // with TX|WOKEN or TX|WAIT
		if more := int(min(n, uint64(len(d.b)))); more > cap(replies)-len(replies) {
			replies = slices.Grow(replies, max(more, likelyCommands(len(replies), len(b.Body)-len(d.b), len(d.b))))
		}
		tx.Place = len(replies)
		if head.atomic {
			more, err := s.applyAtomic(a, tx, &d, n)
			if err == nil {
				err = s.serveWaiters(a)
			}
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
	a.congestion.Check(tx, a.replied) // the next batch must not end before its first command
	return replies, d.err
}

// applyEach applies the commands of a group that is not atomic and appends their replies.
// Whole is false if the entry was full before the end. Commands such as TX|WATCH and
// TX|WOKEN concern the rest of their group, so it is not cut behind them.
func (s *State) applyEach(a *applying, tx *Tx, d *decoder, n uint64, replies []resp.Value) (_ []resp.Value, whole bool, err error) {
	for n > 0 && d.err == nil {
		if a.ends(tx) && !tx.Skip && !tx.Woken && !tx.Admitted {
			return replies, false, nil
		}
		first := len(replies)
		if tx.Place = first; tx.Large != nil {
			tx.Place = -1
		}
		if replies, err = s.applyRequest(a, tx, d, n-1, replies); err != nil {
			return nil, false, err
		}
		n -= uint64(len(replies) - first)
		if err := s.serveWaiters(a); err != nil {
			return nil, false, err
		}
		if last := &replies[len(replies)-1]; last.Kind == resp.Error && endsGroup(tx, replies[first:]) {
			return postponeRest(d, n, replies), true, d.err
		}
	}
	return replies, true, d.err
}

// applyRequest applies the next command and appends its reply. If that is a prefix, it goes on with those that the prefix
// is for. The group has so many more commands.
func (s *State) applyRequest(a *applying, tx *Tx, d *decoder, more uint64, replies []resp.Value) ([]resp.Value, error) {
	c, err := s.command(d)
	switch {
	case err != nil:
		return nil, err
	case c == txAtomic && tx.Has(level.Pipelines):
		return s.applyTransaction(a, tx, d, more, replies)
	case c == txWait && tx.Has(level.Waiters):
		return s.applyWait(a, tx, d, more, replies)
	}
	replies = append(replies, resp.Value{})
	return replies, s.applyAlone(a, tx, c, &replies[len(replies)-1])
}

// applyAlone applies the command in argv, which is not part of an atomic group. It stores the reply in place,
// since returning it through each level of calls would cost as much as a small command.
//
// If it fails and has written nothing, only its messages are dropped. If it has written
// something, the entry begins again (errAgain). The second time there is a savepoint to
// return to.
func (s *State) applyAlone(a *applying, tx *Tx, c *Command, reply *resp.Value) (err error) {
	if !a.guarded {
		tx.Meter = cost.Unlimited()
		return s.applyCommand(tx, c, reply)
	}
	if c == largeRun && tx.Large == nil {
		*reply, err = s.runLarge(a, tx)
		return err
	}
	if b := a.begin(); b != nil {
		*reply = tx.Permit.Explain(b.why, s.endedAlone(a, c, b.why))
		return nil
	}
	if tx.Judged() {
		if why := tx.Screen(c, s.argv); why != nil {
			*reply = tx.Permit.Explain(why, s.ended(c, why))
			return nil
		}
		tx.BeginActivity(c.Flags&spec.DenyOOM != 0)
	}
	db, skip, woken, admitted, terms := tx.DB, tx.Skip, tx.Woken, tx.Admitted, tx.Terms // what outlasts a command
	before := s.store.Mark()
	tx.BeginWrite(a.written, a.replied)
	var start *exec.Savepoint
	if c == restoreEnd && tx.Large == nil && !tx.Skip && tx.Has(level.FullRestores) {
		s.isolateRestore(a)
		tx.Yields = false
	}
	if a.broken != nil {
		start = new(s.saveAnew())
	}
	why, err := s.guard(tx, c, reply)
	if tx.WasCrowded() {
		return a.crowded()
	}
	if why == nil {
		why = tx.Judge(c.Flags&spec.Internal != 0 && !exec.Wraps(s.argv[0]))
	}
	a.add(usageOf(tx))
	if why == nil || err != nil {
		s.store.Recorder.Seal(before.Effects)
		return err
	}
	switch {
	case start != nil:
		s.store.Rollback(start)
	case s.store.Wrote(before):
		return a.breaks(c, why, tx)
	}
	s.store.DropOutbox(before)
	tx.DB, tx.Skip, tx.Woken, tx.Admitted, tx.Terms = db, skip, woken, admitted, terms
	*reply = tx.Permit.Explain(why, s.endedAlone(a, c, why))
	return nil
}

// saveAnew makes a savepoint in an entry that is applied again. Nothing returns to an earlier one, so what the
// undo log keeps for those can go.
func (s *State) saveAnew() exec.Savepoint {
	s.store.Keys.Undo.Forget()
	return s.store.Save()
}

// endedAlone returns the reply to the command in argv, which was ended and rolled back.
func (s *State) endedAlone(a *applying, c *Command, why any) resp.Value {
	keeper := script.NewKeeper(&s.store)
	keeper.Keep(s.argv)
	a.spent += keeper.Spent()
	return s.ended(c, why)
}

// arguments reads the next command into argv.
func (s *State) arguments(d *decoder) { s.argv, s.typed = d.arguments(s.argv[:0], s.typed[:0]) }

// command reads the next command into argv and returns its row.
func (s *State) command(d *decoder) (*Command, error) {
	s.arguments(d)
	if d.err == nil && len(s.argv) == 0 {
		d.fail()
	}
	if d.err != nil {
		return nil, d.err
	}
	previous := &s.previous[len(s.argv[0])%len(s.previous)]
	if *previous == nil || (*previous).Name != string(s.argv[0]) {
		*previous = exec.Lookup(string(s.argv[0]))
	}
	c := *previous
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
	if tx.Skip {
		*reply = resp.Value{Kind: resp.NullArray}
		return nil
	}
	s.sweep.Reclaim(&tx.Budget)
	if c.Flags&spec.DenyOOM != 0 && tx.Full() {
		*reply = errs.OOM
		return nil
	}
	tx.BeginCommand(c, s.argv, s.typed)
	if s.store.ReadsWanted != nil {
		tx.OnRead = tx.ReadListener()
	}
	if exec.Unobserved(tx) {
		*reply = c.Run(tx, s.argv)
	} else {
		*reply = tx.Call(c, s.argv)
	}
	tx.NoteReads(c, s.argv)
	if tx.Worker && s.store.Transit.Bytes > 0 && reply.Int > 0 {
		s.store.Transit.Push(c.Row, s.argv, tx.DB)
	}
	if tx.Judged() {
		tx.NoteActivity(c, s.argv, reply)
	}
	tx.Settle(c, s.argv)
	return tx.Fault
}

// raise applies the level that the entry asked for.
func (s *State) raise() {
	s.store.Level = max(s.store.Level, s.store.Raised)
	s.store.Raised = 0
}
