package exec

import (
	"cmp"
	"maps"
	"slices"

	"github.com/trivetdb/trivet/fsm/internal/keyspace"
)

// About what the parts of Waiters take, in bytes.
const (
	waiterBytes = 400
	lineBytes   = 160
	linkBytes   = 20 // a waiter's place in one line
)

// A Ticket names a blocked client. Its number is also that of the pop that serves it.
type Ticket struct {
	Origin Origin
	Number uint64
}

// A Waiter is a blocked client. Only its turn ever changes.
type Waiter struct {
	Ticket
	DB      int
	Command []byte // encoded as in a group
	Wait    Wait   // of that command
	Takes   bool   // the state may run the command for it, since it can undo that
	Turn    *Line  // from which its node was told to take something; nil for none

	order uint64
	lines []*Line
}

// A Line has the waiters of one key, the oldest first.
type Line struct {
	lineKey
	Waiters []*Waiter
	Readers int // those among them that wait for a consumer group

	ready bool
}

type lineKey struct {
	DB  int
	Key string
}

// Waiters are the blocked clients of all nodes. Between two requests no key has anything for one without a turn, beyond
// what the turns ahead of it are for. Changes are recorded in the undo log. The zero value has none.
type Waiters struct {
	Bytes int // that they take

	all     map[Ticket]*Waiter
	lines   map[lineKey]*Line
	origins map[Origin]int // how many each has
	last    uint64         // order
	ready   []*Line        // whose keys the running request has changed
}

// Len returns the number of waiters.
func (ws *Waiters) Len() int { return len(ws.all) }

// Find returns a waiter, or nil.
func (ws *Waiters) Find(t Ticket) *Waiter { return ws.all[t] }

// Origins returns those that have waiters, in no order.
func (ws *Waiters) Origins() []Origin { return slices.Collect(maps.Keys(ws.origins)) }

// Copy returns all waiters as they are now, in no order.
func (ws *Waiters) Copy() []Waiter {
	all := make([]Waiter, 0, len(ws.all))
	for _, w := range ws.all {
		all = append(all, *w)
	}
	return all
}

// ByAge orders waiters, the oldest first.
func ByAge(a, b *Waiter) int { return cmp.Compare(a.order, b.order) }

// HasRoomForWaiter reports whether a command of so many bytes and keys may wait. Waiters get half of the clients' share of memory.
func (s *Store) HasRoomForWaiter(bytes, keys int) bool {
	return s.Waiters.Bytes+waiterBytes+2*bytes+keys*(linkBytes+lineBytes) <= clientShare(s)/2
}

// Add puts a waiter at the end of the lines of its keys.
func (ws *Waiters) Add(u *keyspace.UndoLog, w *Waiter) {
	if ws.all == nil {
		ws.all, ws.lines, ws.origins = map[Ticket]*Waiter{}, map[lineKey]*Line{}, map[Origin]int{}
	}
	ws.last++
	w.order = ws.last
	w.lines = make([]*Line, 0, len(w.Wait.Keys))
	for _, key := range w.Wait.Keys {
		l := ws.lines[lineKey{w.DB, string(key)}]
		if l == nil {
			l = &Line{lineKey: lineKey{w.DB, string(key)}}
		}
		if ws.link(l, w) {
			w.lines = append(w.lines, l)
		}
	}
	w.Wait.Keys = nil // the lines have them
	ws.count(w, 1)
	u.OnUndo(func() { ws.unlink(w) })
}

// Remove ends a wait. What its turn was for goes to the others.
func (ws *Waiters) Remove(u *keyspace.UndoLog, w *Waiter) {
	ws.markReady(w.Turn)
	ws.unlink(w)
	u.OnUndo(func() {
		for _, l := range w.lines {
			ws.link(l, w)
		}
		ws.count(w, 1)
	})
}

// RemoveOf removes the waiters of an origin and of its earlier lives, and returns them, the oldest first.
func (ws *Waiters) RemoveOf(u *keyspace.UndoLog, o Origin) (gone []*Waiter) {
	for _, w := range ws.all {
		if w.Origin.ID == o.ID && w.Origin.Life <= o.Life {
			gone = append(gone, w)
		}
	}
	slices.SortFunc(gone, ByAge)
	for _, w := range gone {
		ws.Remove(u, w)
	}
	return gone
}

// SetTurn gives a waiter its turn in a line, or with nil ends that.
func (ws *Waiters) SetTurn(u *keyspace.UndoLog, w *Waiter, l *Line) {
	was := w.Turn
	ws.markReady(was)
	w.Turn = l
	u.OnUndo(func() { w.Turn = was })
}

// LineOf returns the waiter's line for a key, or nil.
func (w *Waiter) LineOf(key string) *Line {
	if at := slices.IndexFunc(w.lines, func(l *Line) bool { return l.Key == key }); at >= 0 {
		return w.lines[at]
	}
	return nil
}

// link reports false if the waiter is in the line already, since its command names a key twice.
func (ws *Waiters) link(l *Line, w *Waiter) bool {
	at, found := slices.BinarySearchFunc(l.Waiters, w, ByAge)
	if found {
		return false
	}
	if len(l.Waiters) == 0 {
		ws.lines[l.lineKey] = l
		ws.Bytes += lineBytes + len(l.Key)
	}
	l.Waiters = slices.Insert(l.Waiters, at, w)
	if w.Wait.Kind == WaitGroup {
		l.Readers++
	}
	return true
}

func (ws *Waiters) unlink(w *Waiter) {
	for _, l := range w.lines {
		if at, _ := slices.BinarySearchFunc(l.Waiters, w, ByAge); at > 0 {
			l.Waiters = slices.Delete(l.Waiters, at, at+1)
		} else { // the usual case moves nothing
			l.Waiters[0] = nil
			l.Waiters = l.Waiters[1:]
		}
		if w.Wait.Kind == WaitGroup {
			l.Readers--
		}
		if len(l.Waiters) == 0 {
			delete(ws.lines, l.lineKey)
			ws.Bytes -= lineBytes + len(l.Key)
		}
	}
	ws.count(w, -1)
}

// count adds a waiter to the totals, or with a sign of -1 takes it out.
func (ws *Waiters) count(w *Waiter, sign int) {
	ws.Bytes += sign * (waiterBytes + len(w.Command) + linkBytes*len(w.lines))
	ws.origins[w.Origin] += sign
	if ws.origins[w.Origin] == 0 {
		delete(ws.origins, w.Origin)
	}
	if sign > 0 {
		ws.all[w.Ticket] = w
	} else {
		delete(ws.all, w.Ticket)
	}
}

// hear marks the lines that a signal is about.
func (ws *Waiters) hear(sig Signal) {
	if !sig.All {
		ws.markReady(ws.lines[lineKey{sig.DB, sig.Key}])
		return
	}
	first := len(ws.ready)
	for _, l := range ws.lines {
		if l.DB == sig.DB {
			ws.markReady(l)
		}
	}
	slices.SortFunc(ws.ready[first:], func(a, b *Line) int { return cmp.Compare(a.Key, b.Key) })
}

func (ws *Waiters) markReady(l *Line) {
	if l != nil && !l.ready {
		l.ready = true
		ws.ready = append(ws.ready, l)
	}
}

// AnyReady reports whether EachReady has something to do.
func (ws *Waiters) AnyReady() bool { return len(ws.ready) > 0 }

// EachReady yields the lines whose keys have changed, in the order of the changes, including those that change meanwhile.
// It forgets them all, even if the loop ends early.
func (ws *Waiters) EachReady(yield func(*Line) bool) {
	defer ws.keepReady(0)
	for i := 0; i < len(ws.ready); i++ {
		l := ws.ready[i]
		l.ready = false
		if !yield(l) {
			return
		}
	}
}

// keepReady forgets all ready lines but the first n.
func (ws *Waiters) keepReady(n int) {
	for _, l := range ws.ready[n:] {
		l.ready = false
	}
	clear(ws.ready[n:])
	ws.ready = ws.ready[:n]
}
