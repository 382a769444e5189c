// Package client has a server's connections: who each client is, how it waits, and how it ends. It also has
// the commands that need nothing else, such as most of CLIENT.
//
// A [Registry] accepts connections and knows them all. A [Conn] belongs to the goroutine that serves it, which
// is called its session. Others may use what is atomic, and the methods that say so.
package client

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/netio"
	"github.com/trivetdb/trivet/resp"
)

// A Conn is the connection to one client.
type Conn struct {
	ID     int64
	Born   time.Time
	Net    net.Conn
	Ctx    context.Context // ends with the connection
	Reader *resp.Reader
	Ahead  netio.ReadAhead // what Reader reads before it reads from Net
	Out    *netio.Output
	Usage  *budget.Account

	Port          // that it came in on
	Simple   bool // a classic client that speaks simpledb's dialect
	Operator bool // came by the socket in the data directory: no limit on clients applies
	Visitor  bool // came by HTTP
	Proxy    bool // stands for a client of another member, and has no socket; see Registry.OpenProxy

	Who     Identity // the session changes it by Set; others read it by Identity
	Gauges  Gauges
	End     Ending
	Blocked atomic.Pointer[Wait] // nil while the client does not wait
	Silent  atomic.Int64         // since when the session waits for a client that holds memory, in Unix nanoseconds; else 0
	Urgent  atomic.Bool          // the client must read in time, even if nobody waits for memory
	Asked   time.Duration        // how long the current command has waited for other members' answers

	all      *Registry
	mu       sync.Mutex           // guards Who
	acting   backend.ActorContext // what Ctx points to
	cancel   context.CancelFunc
	addr     string   // see Address
	held     bool     // messages wait for replies; see HoldPushes
	standing standing // guarded by all.mu
	isNew    bool     // the session has not called strangers.loggedIn yet
	isGuest  bool     // it has called strangers.addGuest
}

// An Identity is what a client has set of its connection.
type Identity struct {
	Dialect      resp.Dialect
	DB           int
	User         string
	Authed       bool
	Linearizable bool
	LeaderAware  bool // CLUSTER has told it the topology
	Name         string
	LibName      string
	libVer       string
	capa         string // letters, by CLIENT CAPA
}

// Set changes the identity.
func (c *Conn) Set(change func(*Identity)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&c.Who)
}

// Identity returns a copy of Who. Any goroutine may call it.
func (c *Conn) Identity() Identity {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.Who
}

// VisitorName is the name in CLIENT LIST of connections that came by HTTP.
const VisitorName = "console"

// Become changes the user, and the actor that the client's writes are recorded for.
func (c *Conn) Become(user string) {
	c.Set(func(who *Identity) { who.User = user })
	a := &backend.Actor{Source: "client", User: user, Addr: c.Net.RemoteAddr(), Client: c.ID}
	if c.Visitor {
		a.Source = VisitorName
	}
	c.acting.Actor.Store(a)
}

// Now is time.Now for measuring durations, at half the cost: it reads the monotonic clock alone.
func (c *Conn) Now() time.Time { return c.Born.Add(time.Since(c.Born)) }

// Address returns the client's address.
func (c *Conn) Address() string {
	if c.addr == "" {
		c.addr = c.Net.RemoteAddr().String()
	}
	return c.addr
}

// Handshake does the TLS handshake, if the listener speaks TLS. It may take as long as the client may be a newcomer.
// A failure is counted, unless the client said nothing at all: that may be a probe of the port.
func (c *Conn) Handshake() error {
	conn, ok := c.Net.(interface{ HandshakeContext(context.Context) error })
	if !ok {
		return nil
	}
	err := conn.HandshakeContext(c.Ctx)
	if err != nil && !errors.Is(err, io.EOF) && c.Ctx.Err() == nil {
		c.all.Counts.Handshakes.Add(1)
		c.all.Log.Debug("no TLS with a client", "client", c.Net.RemoteAddr(), "err", err)
	}
	return err
}

// Received notes that n bytes were read from the connection.
func (c *Conn) Received(n int) {
	c.Gauges.Active.Store(time.Now().UnixMilli())
	c.Gauges.in.Add(int64(n))
	c.Gauges.reads.Add(1)
	c.all.Counts.In.Add(uint64(n))
	c.all.Counts.Reads.Add(1)
	c.Out.Heard(n > 0)
}

// Exempt reports whether the client neither waits for memory nor is ended for it.
func (c *Conn) Exempt() bool { return c.Operator || c.Gauges.NoEvict.Load() }

// patient implements netio.Config.Patient. A client may be busy for any time, unless it keeps a job from
// other workers or its session from ending.
func (c *Conn) patient() bool {
	return c.Usage.Waits() || !(c.Urgent.Load() || c.Out.Marked() || c.End.Over.Load() || c.Ending())
}

// Stalled returns for how long the session has waited for its client in vain. Any goroutine may call it.
func (c *Conn) Stalled() time.Duration {
	if c.Usage.Waits() {
		return 0
	}
	if d, waiting := c.Out.Stalled(); waiting {
		return d
	}
	if since := c.Silent.Load(); since != 0 {
		return time.Since(time.Unix(0, since))
	}
	return 0
}

// Trust says whether the client is authenticated. Others may only send small requests.
func (c *Conn) Trust(authed bool) {
	c.Set(func(who *Identity) { who.Authed = authed })
	limits := resp.GuestLimits
	if authed {
		limits = c.requestLimits()
	}
	c.Reader.SetLimits(limits)
}

// maxRequest bounds a request on the largest node, in bytes. It is Redis's client-query-buffer-limit.
const maxRequest = 1 << 30

// requestLimits returns the limits of an authenticated client's requests. They grow with the node's
// memory for clients, since libraries add a whole backlog with one command.
func (c *Conn) requestLimits() resp.Limits {
	limits := resp.DefaultLimits
	if total := int(min(c.all.Memory/3*2, maxRequest)); total > limits.Total && !c.Classic {
		limits.Args, limits.Total = total/(limits.Total/limits.Args), total
	}
	return limits
}
