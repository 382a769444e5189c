package client

import (
	"fmt"
	"net"
	"net/url"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/counters"
	"github.com/trivetdb/trivet/node/server/internal/netio"
	"github.com/trivetdb/trivet/resp"
)

// Gauges are what CLIENT LIST shows of a session besides its identity. The session sets
// them, any goroutine may read them.
type Gauges struct {
	Sources sources

	Last   atomic.Pointer[command.Row] // the last command; nil for none
	Active atomic.Int64                // when the client last sent something, Unix milliseconds
	Idle   atomic.Int64                // since when the session waits for a command, the same; 0 if it does not, or is a subscriber

	Sub, PSub, SSub    atomic.Int64 // subscriptions
	Subscribed         atomic.Int64 // their bytes
	InTx               atomic.Bool  // from MULTI until EXEC has run its commands
	Monitor            atomic.Bool
	Commands           atomic.Int64 // queued by MULTI
	NoEvict, NoTouch   atomic.Bool
	Tracks, Broadcasts atomic.Bool
	Redirect           atomic.Int64 // of CLIENT TRACKING, -1 if that is off
	BrokenRedirect     atomic.Bool  // an invalidation has found that client gone

	Watched atomic.Pointer[[]Watched] // may be nil; the elements never change

	// Since the client connected: commands that have run, bytes and reads of the connection.
	Ran, in, reads atomic.Int64
	Pipelines      counters.Pipelines

	// Bytes: the buffer for requests, what is unread in it, the arguments of what is
	// carried out, and what MULTI and WATCH keep.
	buffer, Unread, Args, Queue atomic.Int64
}

// A Watched is a key with its revision at the time of WATCH.
type Watched struct {
	Key
	Revision int64
}

// A Key is a name in a database.
type Key struct {
	DB   int
	Name string
}

// WatchedKeys returns the keys of WATCH, which must not be changed.
func (g *Gauges) WatchedKeys() []Watched {
	if keys := g.Watched.Load(); keys != nil {
		return *keys
	}
	return nil
}

// SetBuffer records the size of the buffer for requests, and how much of it is unread.
func (g *Gauges) SetBuffer(unread, size int) {
	g.Unread.Store(int64(unread))
	g.buffer.Store(int64(size))
}

// SetArgs records the size of the command at hand.
func (g *Gauges) SetArgs(args [][]byte) {
	n := 0
	for _, arg := range args {
		n += len(arg)
	}
	if g.Args.Load() != int64(n) {
		g.Args.Store(int64(n))
	}
}

// flags returns the letters of CLIENT LIST, in Redis's order. Any goroutine may call it.
func (c *Conn) flags() string {
	g, wait := &c.Gauges, c.Blocked.Load()
	var b strings.Builder
	for _, f := range []struct {
		set    bool
		letter byte
	}{
		{g.Monitor.Load(), 'O'}, {g.Subscribes(), 'P'}, {g.InTx.Load(), 'x'}, {wait != nil && !c.all.Pause.missed(wait), 'b'},
		{g.Tracks.Load(), 't'}, {g.Tracks.Load() && g.BrokenRedirect.Load(), 'R'}, {g.Broadcasts.Load(), 'B'},
		{c.Operator, 'U'}, {g.NoEvict.Load(), 'e'}, {g.NoTouch.Load(), 'T'},
	} {
		if f.set {
			b.WriteByte(f.letter)
		}
	}
	if b.Len() == 0 {
		return "N"
	}
	return b.String()
}

// Subscribes reports whether the client has any subscription.
func (g *Gauges) Subscribes() bool { return g.Sub.Load()+g.PSub.Load()+g.SSub.Load() > 0 }

// kind returns the client's type for CLIENT LIST and KILL. Monitors are normal, as in Redis.
func (g *Gauges) kind() string {
	if g.Subscribes() {
		return "pubsub"
	}
	return "normal"
}

// idleSeconds returns how long ago the client last sent something.
func (g *Gauges) idleSeconds(now time.Time) int64 {
	return max(0, now.UnixMilli()-g.Active.Load()) / 1000
}

// queued returns how many commands wait for EXEC, -1 outside of MULTI.
func (g *Gauges) queued() int64 {
	if !g.InTx.Load() {
		return -1
	}
	return g.Commands.Load()
}

// linkBytes is what a connection takes at least, besides its session.
const linkBytes = int64(unsafe.Sizeof(netio.Output{}) + unsafe.Sizeof(budget.Account{}))

// Describe returns the line of CLIENT LIST. Any goroutine may call it.
func (c *Conn) Describe() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	last, proto, g := "NULL", 2, &c.Gauges
	if r := g.Last.Load(); r != nil {
		last = r.Full
	}
	if c.Who.Dialect == resp.RESP3 {
		proto = 3
	}
	unread, args, unsent := max(g.Unread.Load(), c.Usage.Get(budget.Requests)), g.Args.Load(), int64(c.Out.Len())
	buffer, overflow := max(g.buffer.Load(), unread), max(unsent-netio.FlushAt, 0)
	return fmt.Sprintf("id=%d addr=%s laddr=%s fd=%d name=%s age=%d idle=%d flags=%s db=%d sub=%d psub=%d ssub=%d multi=%d watch=%d "+
		"qbuf=%d qbuf-free=%d argv-mem=%d multi-mem=%d rbs=0 rbp=0 obl=%d oll=0 omem=%d omem-shared=0 omem-unshared=%d tot-mem=%d "+
		"events=r cmd=%s user=%s redir=%d resp=%d lib-name=%s lib-ver=%s io-thread=0 tot-net-in=%d tot-net-out=%d tot-cmds=%d "+
		"read-events=%d avg-pipeline-len-sum=%d avg-pipeline-len-cnt=%d %s node=%s waits-for=%s\n",
		c.ID, c.Net.RemoteAddr(), c.Net.LocalAddr(), descriptor(c.Net), c.Who.Name,
		int64(now.Sub(c.Born).Seconds()), g.idleSeconds(now), c.flags(),
		c.Who.DB, g.Sub.Load(), g.PSub.Load(), g.SSub.Load(), g.queued(), len(g.WatchedKeys()),
		unread, buffer-unread, args, g.Queue.Load(), min(unsent, netio.FlushAt), overflow, overflow,
		c.all.SessionBytes+linkBytes+buffer+args+g.Queue.Load()+max(unsent, c.Usage.Get(budget.Replies))+g.Subscribed.Load(),
		last, c.Who.User, g.Redirect.Load(), proto, c.Who.LibName, c.Who.libVer, g.in.Load(), c.Out.Sent(), g.Ran.Load(),
		g.reads.Load(), g.Pipelines.Commands.Load(), g.Pipelines.Count.Load(), &g.Sources, c.all.Node, c.waitsFor())
}

const (
	maxWaitsFor = 5   // keys in CLIENT LIST
	maxKeyShown = 100 // bytes of each
)

// waitsFor returns the keys that the client waits for, escaped so that none has a space or a
// comma.
func (c *Conn) waitsFor() string {
	b := c.Blocked.Load()
	if b == nil || b.Row == nil {
		return ""
	}
	w, _ := b.Row.Command.Handler.Wait(b.Args)
	names := make([]string, 0, maxWaitsFor)
	for _, key := range w.Keys[:min(len(w.Keys), maxWaitsFor)] {
		names = append(names, url.QueryEscape(string(key[:min(len(key), maxKeyShown)])))
	}
	return strings.Join(names, ",")
}

// descriptor returns the number of a connection's file descriptor, -1 for none.
func descriptor(conn net.Conn) int {
	number := -1
	if secure, ok := conn.(interface{ NetConn() net.Conn }); ok {
		conn = secure.NetConn()
	}
	if socket, ok := conn.(syscall.Conn); ok {
		if raw, err := socket.SyscallConn(); err == nil {
			raw.Control(func(fd uintptr) { number = int(fd) })
		}
	}
	return number
}

// sources are the keys that a client has lately taken jobs from. CLIENT LIST shows them, which is the only trace of the
// workers of some libraries.
type sources struct {
	pops uint8 // a worker's keys seldom change, so they are only read when this wraps, or their size differs
	size int
	keys atomic.Pointer[string]
}

// Note is called for each command that takes jobs.
func (s *sources) Note(r *command.Row, args [][]byte) {
	const most = 1 << 10 // bytes
	size := 0
	for _, arg := range args {
		size += 1 + len(arg)
	}
	if s.pops++; s.pops != 0 && size == s.size {
		return
	}
	s.size = size
	var names []string
	bytes := 0
	for _, at := range r.KeysOf(args) {
		if bytes += len(args[at]) + 1; bytes <= most {
			names = append(names, url.QueryEscape(string(args[at])))
		}
	}
	if bytes > most {
		names = append(names, "*") // no escaped key looks like that
	}
	s.keys.Store(new("takes-with=" + strings.ToLower(r.Name) + " takes-from=" + strings.Join(names, ",")))
}

// String returns the fields for CLIENT LIST.
func (s *sources) String() string {
	if keys := s.keys.Load(); keys != nil {
		return *keys
	}
	return "takes-with= takes-from="
}
