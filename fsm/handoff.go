package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/resp"
)

// serveWaiters follows each request. It gives what that has added to the oldest waiters of the keys.
func (s *State) serveWaiters(a *applying) error {
	if !s.store.Waiters.AnyReady() {
		return nil
	}
	return s.serveReady(a)
}

func (s *State) serveReady(a *applying) error {
	for line := range s.store.Waiters.EachReady {
		if err := s.serveLine(a, line); err != nil {
			return err
		}
	}
	return nil
}

func (s *State) serveLine(a *applying, line *exec.Line) error {
	offer := s.offerAt(line.DB, line.Key, s.store.Now)
	for at := 0; at < len(line.Waiters) && (line.Readers > 0 || offer.HasElements()); {
		w := line.Waiters[at]
		if w.Turn == nil && offer.Has(&w.Wait) {
			served, err := s.handOver(a, w, &offer)
			if err != nil {
				return err
			}
			if served { // and has left the line
				continue
			}
			s.store.Waiters.SetTurn(&s.store.Keys.Undo, w, line)
			s.store.Tell(w, Notice{})
		}
		if w.Turn == line {
			offer.Claim(&w.Wait)
		}
		at++
	}
	return nil
}

// handOver runs a waiter's command as a request of its own, if it may, and reports whether that has ended the wait.
func (s *State) handOver(a *applying, w *exec.Waiter, offer *Offer) (served bool, err error) {
	if !w.Takes || !s.store.MayHandOver(offer.size()) {
		return false, nil
	}
	c, err := s.command(&decoder{b: w.Command})
	if err != nil {
		return false, err
	}
	tx := s.store.ReuseTx(&s.serving, true)
	defer func() { s.serving = Tx{} }()
	tx.Rand, tx.Origin, tx.DB, tx.Place, tx.Progress = a.rand, w.Origin, w.DB, -1, s.progress
	tx.Allocating, tx.Yields = s.allocating, a.yields && a.broken == nil
	tx.Worker, tx.Terms = true, exec.Terms{Brief: true, Single: true}
	var reply resp.Value
	if err := s.retry(a, tx, w, c, &reply); err != nil || s.store.Waiters.Find(w.Ticket) != nil {
		return false, err
	}
	s.store.Tell(w, Notice{Served: true, Reply: reply})
	return true, nil
}
