package client

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/counters"
)

const (
	// QuietTime is how long a connection must have been quiet before a server that stops
	// closes it between two commands.
	QuietTime = 500 * time.Millisecond
	// maxOperators bounds the connections to the socket in the data directory. They count
	// apart, so that an operator gets in when clients have taken all other places.
	maxOperators = 32
)

// Config is what a Registry needs. All fields are required.
type Config struct {
	Ctx          context.Context // ends when the remaining connections are cut off
	Node         string          // its name, for CLIENT LIST
	FirstID      int64           // client IDs begin after it
	Linearizable bool            // how new connections read
	WriteTimeout time.Duration
	GuestTime    time.Duration
	SessionBytes int64 // the size of a session, with its Conn
	Memory       int64 // for all clients, by the node's flag
	Budget       *budget.Budget
	Counts       *counters.Totals
	Log          *slog.Logger
	Backend      backend.Backend // asks the other members
	HasUser      func(name string) bool
	Members      func() int           // of the cluster
	Serving      func() time.Duration // for how long the node has been running; 0 once it drains
}

// A Registry has a server's listeners and connections. Any goroutine may call its methods.
type Registry struct {
	Config
	Pause       Pause
	MaxMessages atomic.Int64 // unread bytes of a subscriber or monitor; 0 is no limit
	Stopping    atomic.Bool  // set under the lock

	untracked sync.Once // see warnUntracked
	lastID    atomic.Int64
	running   sync.WaitGroup // sessions, refusals, and snapshots that clients asked for

	mu        sync.Mutex // guards what follows
	listeners map[net.Listener]bool
	conns     map[int64]*Conn
	strangers strangers // among conns
	places    int       // how many clients there could be when the last one came
	operators int       // among conns
}

// NewRegistry returns one without listeners.
func NewRegistry(cfg Config) *Registry {
	r := &Registry{Config: cfg, listeners: map[net.Listener]bool{}, conns: map[int64]*Conn{}}
	r.lastID.Store(cfg.FirstID)
	return r
}

// add adds a session unless there are too many. Oldest is a stranger that made room for it
// and must be ended. A refusal counts as running too, so that Stop waits for it.
func (r *Registry) add(c *Conn, most int) (full, stopping bool, oldest *Conn) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.Stopping.Load() {
		return false, true, nil
	}
	r.running.Add(1)
	if c.Operator {
		if full = r.operators >= maxOperators; !full {
			r.operators++
			r.conns[c.ID] = c
		}
		return full, false, nil
	}
	full = len(r.conns)-r.operators >= most
	r.places = most
	oldest = r.strangers.displaced(most, full)
	if oldest != nil {
		r.drop(oldest)
		full = false
	}
	if !full {
		r.conns[c.ID] = c
		r.strangers.addNewcomer(c)
	}
	return full, false, oldest
}

func (r *Registry) remove(c *Conn) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.drop(c)
}

// drop forgets a session, if it was not dropped before. It needs the lock.
func (r *Registry) drop(c *Conn) {
	if r.conns[c.ID] == nil {
		return
	}
	delete(r.conns, c.ID)
	if c.Operator {
		r.operators--
	}
	r.strangers.remove(c)
}

// takeLate removes and returns the newcomers whose time is over.
func (r *Registry) takeLate() []*Conn {
	r.mu.Lock()
	defer r.mu.Unlock()
	late := r.strangers.late(r.GuestTime)
	for _, c := range late {
		r.drop(c)
	}
	return late
}

// Find returns the session with an ID, or nil.
func (r *Registry) Find(id int64) *Conn {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.conns[id]
}

// List returns the connections, the oldest first.
func (r *Registry) List() []*Conn {
	list := r.unordered()
	slices.SortFunc(list, func(a, b *Conn) int { return int(a.ID - b.ID) })
	return list
}

func (r *Registry) unordered() []*Conn {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.AppendSeq(make([]*Conn, 0, len(r.conns)), maps.Values(r.conns))
}

// Count returns the number of connections on the port with a name.
func (r *Registry) Count(port string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := 0
	for _, c := range r.conns {
		if c.Port.Name == port {
			n++
		}
	}
	return n
}

func (r *Registry) Total() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.conns)
}

// ComeIn is called for each command. It makes a newcomer an ordinary client once it has authenticated, and
// until then a guest if its port is public.
func (c *Conn) ComeIn() {
	switch {
	case !c.isNew:
	case c.Who.Authed:
		c.isNew = false
		c.all.loggedIn(c)
	case c.Public && !c.isGuest:
		c.isGuest = true
		if surplus := c.all.addGuest(c); surplus != nil {
			surplus.EndFor(counters.EndedAsNewcomer)
		}
	}
}

func (r *Registry) loggedIn(c *Conn) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.strangers.loggedIn(c)
}

// addGuest returns another guest that has made room and must be ended, or nil.
func (r *Registry) addGuest(c *Conn) *Conn {
	r.mu.Lock()
	defer r.mu.Unlock()
	surplus := r.strangers.addGuest(c, r.places)
	if surplus != nil {
		r.drop(surplus)
	}
	return surplus
}

// EndIdle closes the connections of newcomers that are late, and of clients that were silent for longer than
// limit, unless that is 0. As in Redis, the limit does not apply to blocked clients and subscribers.
func (r *Registry) EndIdle(limit time.Duration) {
	for _, c := range r.takeLate() {
		c.EndFor(counters.EndedAsNewcomer)
	}
	if limit == 0 {
		return
	}
	for _, c := range r.List() {
		if since := c.Gauges.Idle.Load(); since != 0 && time.Since(time.UnixMilli(since)) > limit {
			c.Kill()
		}
	}
}

// Go runs f in a goroutine that Stop waits for.
func (r *Registry) Go(f func(context.Context)) { r.running.Go(func() { f(r.Ctx) }) }

// Stop closes the listeners, and ends each session once its client is quiet. Sessions in the middle of a request
// finish it. It reports whether all have ended before ctx.
func (r *Registry) Stop(ctx context.Context) bool {
	r.mu.Lock()
	r.Stopping.Store(true)
	for l := range r.listeners {
		l.Close()
	}
	r.mu.Unlock()
	r.EndReads(QuietTime)
	done := make(chan struct{})
	go func() {
		r.running.Wait()
		close(done)
	}()
	select {
	case <-done:
		return true
	case <-ctx.Done():
		return false
	}
}

// EndReads ends each session's wait for more requests once its client has been quiet for a time. A read that is
// ended this way does not end a session in the middle of a request.
func (r *Registry) EndReads(quiet time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	for _, c := range r.conns {
		since := now
		if idle := c.Gauges.Idle.Load(); idle != 0 {
			since = time.UnixMilli(idle)
		}
		c.Net.SetReadDeadline(since.Add(quiet))
		if b := c.Blocked.Load(); b != nil {
			b.Notify(Nothing)
		}
	}
}
