package server

import (
	"container/list"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// quietTime is how long a connection must have been quiet before a server that stops
	// closes it between two commands.
	quietTime = 500 * time.Millisecond
	// newcomerGrace is how long a newcomer keeps its place for certain.
	newcomerGrace = time.Second
	// maxOperators bounds the connections to the socket in the data directory. They count
	// apart, so that an operator gets in when clients have taken all other places.
	maxOperators = 32
)

// conns are a server's listeners and sessions.
//
// A newcomer is a session whose client has not authenticated, or not sent any command yet.
// Anybody can open any number of these. So they are ended after Options.GuestTime, take at
// most half of the places, and when all places are taken the oldest one makes room.
type conns struct {
	lastID  atomic.Int64
	running sync.WaitGroup // sessions, refusals, and snapshots that clients asked for

	stopping atomic.Bool // set under the lock

	mu        sync.Mutex // guards what follows
	listeners map[net.Listener]bool
	sessions  map[int64]*session
	newcomers list.List // of *session, the oldest first
	operators int       // among sessions
}

// listen adds a listener, to be closed by stop. It reports false if the server stops already.
func (c *conns) listen(l net.Listener) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stopping.Load() {
		return false
	}
	c.listeners[l] = true
	return true
}

func (c *conns) unlisten(l net.Listener) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.listeners, l)
}

// add adds a session unless there are too many. Oldest is a newcomer that made room for it
// and must be ended. A refusal counts as running too, so that Shutdown waits for it.
func (c *conns) add(se *session, most int) (full, stopping bool, oldest *session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stopping.Load() {
		return false, true, nil
	}
	c.running.Add(1)
	if se.operator {
		if full = c.operators >= maxOperators; !full {
			c.operators++
			c.sessions[se.id] = se
		}
		return full, false, nil
	}
	full = len(c.sessions)-c.operators >= most
	if full || c.newcomers.Len() >= max(1, most/2) {
		if oldest = c.oldestNewcomer(newcomerGrace); oldest != nil {
			c.drop(oldest)
			full = false
		}
	}
	if !full {
		c.sessions[se.id] = se
		se.newcomer = c.newcomers.PushBack(se)
	}
	return full, false, oldest
}

func (c *conns) remove(se *session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.drop(se)
}

// drop forgets a session, if it was not dropped before. It needs the lock.
func (c *conns) drop(se *session) {
	if c.sessions[se.id] == nil {
		return
	}
	delete(c.sessions, se.id)
	if se.operator {
		c.operators--
	}
	c.promote(se)
}

// promote makes a newcomer an ordinary client. It needs the lock.
func (c *conns) promote(se *session) {
	if se.newcomer != nil {
		c.newcomers.Remove(se.newcomer)
		se.newcomer = nil
	}
}

// oldestNewcomer returns the oldest one if it is older than age, else nil. It needs the
// lock.
func (c *conns) oldestNewcomer(age time.Duration) *session {
	first := c.newcomers.Front()
	if first == nil {
		return nil
	}
	se := first.Value.(*session)
	if time.Since(se.who.born) < age { // born never changes
		return nil
	}
	return se
}

// takeNewcomer removes and returns a newcomer that is older than age, nil for none.
func (c *conns) takeNewcomer(age time.Duration) *session {
	c.mu.Lock()
	defer c.mu.Unlock()
	se := c.oldestNewcomer(age)
	if se != nil {
		c.drop(se)
	}
	return se
}

// stop closes the listeners, and ends each session once its client is quiet. Sessions in the
// middle of a request finish it.
func (c *conns) stop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stopping.Store(true)
	for l := range c.listeners {
		l.Close()
	}
	c.endReads(quietTime)
}

// end ends each session's wait for more requests.
func (c *conns) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.endReads(0)
}

// endReads ends each session's wait for more requests once its client has been quiet for
// a time. It needs the lock. A read that is ended this way does not end a session in the
// middle of a request; see source.Read.
func (c *conns) endReads(quiet time.Duration) {
	now := time.Now()
	for _, se := range c.sessions {
		since := now
		if idle := se.gauges.idle.Load(); idle != 0 {
			since = time.UnixMilli(idle)
		}
		se.conn.SetReadDeadline(since.Add(quiet))
		if b := se.blocked.Load(); b != nil {
			b.notify(nothing)
		}
	}
}

// find returns the session with an ID, or nil.
func (c *conns) find(id int64) *session {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sessions[id]
}

// list returns the sessions, the oldest first.
func (c *conns) list() []*session {
	c.mu.Lock()
	defer c.mu.Unlock()
	list := make([]*session, 0, len(c.sessions))
	for _, se := range c.sessions {
		list = append(list, se)
	}
	slices.SortFunc(list, func(a, b *session) int { return int(a.id - b.id) })
	return list
}

// count returns the number of sessions on the classic port, or on the other.
func (c *conns) count(classic bool) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := 0
	for _, se := range c.sessions {
		if se.classic == classic {
			n++
		}
	}
	return n
}

func (c *conns) total() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.sessions)
}

// addresses describes the listeners as INFO does.
func (c *conns) addresses() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var found []string
	for l := range c.listeners {
		host, port, err := net.SplitHostPort(l.Addr().String())
		if err != nil {
			found = append(found, "name=unix,bind="+l.Addr().String())
			continue
		}
		found = append(found, fmt.Sprintf("name=tcp,bind=%s,port=%s", host, port))
	}
	slices.Sort(found)
	return found
}
