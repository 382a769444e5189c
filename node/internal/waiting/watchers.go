package waiting

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/task"
)

const (
	// minClaimPause is the least time between two looks at what can be claimed. Where a client tries in vain, others were faster.
	minClaimPause = 50 * time.Millisecond
	// maxClaimPause is the most. XCLAIM and RESTORE can bring forward the time of the next one.
	maxClaimPause = time.Second
	// maxCounted bounds the claimable entries that a look counts. Clients that it leaves asleep are woken when the first ones leave.
	maxCounted = 256
)

// watchers are the clients that are woken from this node's own state, as many as a key has something for, in the order in
// which they came. Mu may be held while the state is read, never the other way round.
type watchers struct {
	view  func(func(*fsm.State))
	now   func() int64
	count atomic.Int64

	mu   task.HotMutex // guards what follows, and each watch
	keys map[key][]*Place
}

// A key names a key of a database.
type key struct {
	db   int
	name string
}

// A watch is a client's part of the watchers.
type watch struct {
	claimsOnly bool        // the state tells it of all else
	woken      bool        // and has not tried yet
	timer      *time.Timer // for the next entry that it can claim; may be nil
	ended      bool
}

// Watch has the client woken once this node's state has something for it, which may be at once. It is called after each attempt
// that has found nothing. If the client waits in the state too, only pending entries that it can claim count.
func (p *Place) Watch(inState bool) {
	if inState && !p.wait.Claims && p.watch == nil {
		return
	}
	ws := &p.of.watchers
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if p.watch == nil {
		ws.add(p)
	}
	p.watch.claimsOnly, p.watch.woken = inState, false
	ws.lookFor(p)
	if p.wait.Claims {
		ws.planClaim(p)
	}
}

func (ws *watchers) add(p *Place) {
	p.watch = new(watch)
	for _, name := range p.wait.Keys {
		k := key{p.db, string(name)}
		if all := ws.keys[k]; len(all) == 0 || all[len(all)-1] != p { // it may name a key twice
			ws.keys[k] = append(all, p)
		}
	}
	ws.count.Add(1) // before the first look, so that either the look or the next entry finds what there is
}

// remove forgets a client. If it was woken, it may have left something for the next ones.
func (ws *watchers) remove(p *Place) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	ws.count.Add(-1)
	if p.watch.ended = true; p.watch.timer != nil {
		p.watch.timer.Stop()
	}
	for _, name := range p.wait.Keys {
		k := key{p.db, string(name)}
		if ws.keys[k] = slices.DeleteFunc(ws.keys[k], func(other *Place) bool { return other == p }); len(ws.keys[k]) == 0 {
			delete(ws.keys, k)
		}
	}
	if p.watch.woken && p.wait.Kind != fsm.WaitStream {
		ws.lookFor(p)
	}
}

// planClaim sets a timer for when a pending entry will have been idle for long enough. No write tells of that.
func (ws *watchers) planClaim(p *Place) {
	var ms int64
	ws.view(func(s *fsm.State) { ms = s.Claimable(p.db, &p.wait, ws.now()) })
	if p.watch.timer != nil {
		p.watch.timer.Stop()
	}
	pause := time.Duration(min(ms, maxClaimPause.Milliseconds())) * time.Millisecond
	p.watch.timer = time.AfterFunc(max(pause, minClaimPause), func() {
		ws.mu.Lock()
		defer ws.mu.Unlock()
		if !p.watch.ended {
			ws.lookFor(p)
			ws.planClaim(p)
		}
	})
}

// Watching reports whether Applied wants signals.
func (cs *Clients) Watching() bool { return cs.watchers.count.Load() > 0 }

// Applied looks at the keys that an entry has changed. It must be called without the state's lock.
func (cs *Clients) Applied(signals []fsm.Signal) {
	ws := &cs.watchers
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for _, s := range signals {
		if !s.All {
			ws.look(key{s.DB, s.Key})
			continue
		}
		for k := range ws.keys {
			if k.db == s.DB {
				ws.look(k)
			}
		}
	}
}

// lookFor looks at all keys of a client.
func (ws *watchers) lookFor(p *Place) {
	for _, name := range p.wait.Keys {
		ws.look(key{p.db, string(name)})
	}
}

// look wakes the clients for which a key has something.
func (ws *watchers) look(k key) {
	if len(ws.keys[k]) == 0 {
		return
	}
	ws.view(func(s *fsm.State) {
		l := look{state: s, key: k, now: ws.now()}
		l.offer = s.Offer(k.db, k.name, l.now)
		for _, p := range ws.keys[k] {
			if l.finds(p) && !p.watch.woken {
				p.watch.woken = true
				p.wake()
			}
		}
	})
}

// A look goes through the clients of one key.
type look struct {
	state *fsm.State
	key
	now     int64
	offer   fsm.Offer
	claimed map[string]int // pending entries, by consumer group
}

// finds reports whether there is something for the next client, and sets that aside.
func (l *look) finds(p *Place) bool {
	w := &p.wait
	switch {
	case w.Kind == fsm.WaitStream:
		return l.state.Arrived(l.db, l.name, w, l.now)
	case w.Claims && l.claims(w):
		return true
	case p.watch.claimsOnly || !l.offer.Has(w):
		return false
	}
	l.offer.Claim(w)
	return true
}

func (l *look) claims(w *fsm.Wait) bool {
	ahead := l.claimed[w.Group]
	if ahead >= maxCounted || l.state.ClaimableNow(l.db, l.name, w, l.now, ahead+1) <= ahead {
		return false
	}
	if l.claimed == nil {
		l.claimed = map[string]int{}
	}
	l.claimed[w.Group] += int(min(cmp.Or(w.Count, maxCounted), maxCounted))
	return true
}
