package server

import (
	"fmt"
	"net"
	"net/url"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/counters"
	"github.com/trivetdb/trivet/node/server/internal/netio"
	"github.com/trivetdb/trivet/node/server/internal/pubsub"
	"github.com/trivetdb/trivet/resp"
)

// gauges are what CLIENT LIST shows of a session besides its identity. The session sets
// them, any goroutine may read them.
type gauges struct {
	sources sources

	last   atomic.Pointer[command.Row] // the last command; nil for none
	active atomic.Int64                // when the client last sent something, Unix milliseconds
	idle   atomic.Int64                // since when the session waits for a command, the same; 0 if it does not, or is a subscriber

	sub, psub, ssub    atomic.Int64 // subscriptions
	inTx, monitor      atomic.Bool
	commands           atomic.Int64 // queued by MULTI
	noEvict, noTouch   atomic.Bool
	tracks, broadcasts atomic.Bool
	redirect           atomic.Int64 // of CLIENT TRACKING, -1 if that is off
	brokenRedirect     atomic.Bool  // an invalidation has found that client gone

	watched atomic.Pointer[[]watched] // may be nil; the elements never change

	// Since the client connected: commands that have run, bytes and reads of the connection.
	ran, in, reads atomic.Int64
	pipelines      counters.Pipelines

	// Bytes: the buffer for requests, what is unread in it, the arguments of what is
	// carried out, and what MULTI and WATCH keep.
	buffer, unread, args, queue atomic.Int64
}

// watchedKeys returns the keys of WATCH, which must not be changed.
func (g *gauges) watchedKeys() []watched {
	if keys := g.watched.Load(); keys != nil {
		return *keys
	}
	return nil
}

func (g *gauges) setBuffer(unread, size int) {
	g.unread.Store(int64(unread))
	g.buffer.Store(int64(size))
}

func (g *gauges) setArgs(args [][]byte) {
	n := 0
	for _, arg := range args {
		n += len(arg)
	}
	if g.args.Load() != int64(n) {
		g.args.Store(int64(n))
	}
}

// updateGauges is called after all that may change them: local commands, and queueing. Others
// read the gauges instead of the session's own fields, which have no lock.
func (s *session) updateGauges() {
	g, names, t := &s.gauges, &s.feeds.subs.names, &s.feeds.tracking
	g.sub.Store(int64(len(names[pubsub.Channel])))
	g.psub.Store(int64(len(names[pubsub.Pattern])))
	g.ssub.Store(int64(len(names[pubsub.ShardChannel])))
	g.inTx.Store(s.tx.open)
	g.commands.Store(int64(s.tx.spooled.commands + len(s.tx.queue)))
	if len(s.tx.watched) != len(g.watchedKeys()) { // a command adds keys or drops all
		keys := s.tx.watched
		g.watched.Store(&keys)
	}
	g.monitor.Store(s.feeds.monitor)
	g.tracks.Store(t.On)
	g.broadcasts.Store(t.Broadcast)
	redirect := int64(-1)
	if t.On {
		redirect = t.Redirect
	}
	g.redirect.Store(redirect)
	g.queue.Store(int64(s.tx.resident()))
	if !s.tx.open {
		s.holds.queue, s.holds.kept = 0, min(s.holds.kept, s.tx.bytes+s.feeds.subs.bytes)
	}
	s.usage.Set(budget.Queue, max(s.tx.resident(), s.holds.queue))
	s.usage.Set(budget.Channels, s.feeds.subs.bytes)
}

// flags returns the letters of CLIENT LIST, in Redis's order. Any goroutine may call it.
func (s *session) flags() string {
	g, wait := &s.gauges, s.blocked.Load()
	var b strings.Builder
	for _, f := range []struct {
		set    bool
		letter byte
	}{
		{g.monitor.Load(), 'O'}, {g.subscribes(), 'P'}, {g.inTx.Load(), 'x'}, {wait != nil && !s.srv.pause.missed(wait), 'b'},
		{g.tracks.Load(), 't'}, {g.tracks.Load() && g.brokenRedirect.Load(), 'R'}, {g.broadcasts.Load(), 'B'},
		{s.operator, 'U'}, {g.noEvict.Load(), 'e'}, {g.noTouch.Load(), 'T'},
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

func (g *gauges) subscribes() bool { return g.sub.Load()+g.psub.Load()+g.ssub.Load() > 0 }

// kind returns the client's type for CLIENT LIST and KILL. Monitors are normal, as in Redis.
func (g *gauges) kind() string {
	if g.subscribes() {
		return "pubsub"
	}
	return "normal"
}

// idleSeconds returns how long ago the client last sent something.
func (g *gauges) idleSeconds(now time.Time) int64 {
	return max(0, now.UnixMilli()-g.active.Load()) / 1000
}

// queued returns how many commands wait for EXEC, -1 outside of MULTI.
func (g *gauges) queued() int64 {
	if !g.inTx.Load() {
		return -1
	}
	return g.commands.Load()
}

// sessionBytes is what a session takes at least.
const sessionBytes = int64(unsafe.Sizeof(session{}) + unsafe.Sizeof(netio.Output{}) + unsafe.Sizeof(budget.Account{}))

// describe returns the line of CLIENT LIST. Any goroutine may call it.
func (s *session) describe() string {
	s.who.mu.Lock()
	defer s.who.mu.Unlock()
	now := time.Now()
	last, proto, g := "NULL", 2, &s.gauges
	if r := g.last.Load(); r != nil {
		last = r.Full
	}
	if s.who.dialect == resp.RESP3 {
		proto = 3
	}
	unread, args, unsent := max(g.unread.Load(), s.usage.Get(budget.Requests)), g.args.Load(), int64(s.out.Len())
	buffer, overflow := max(g.buffer.Load(), unread), max(unsent-netio.FlushAt, 0)
	return fmt.Sprintf("id=%d addr=%s laddr=%s fd=%d name=%s age=%d idle=%d flags=%s db=%d sub=%d psub=%d ssub=%d multi=%d watch=%d "+
		"qbuf=%d qbuf-free=%d argv-mem=%d multi-mem=%d rbs=0 rbp=0 obl=%d oll=0 omem=%d omem-shared=0 omem-unshared=%d tot-mem=%d "+
		"events=r cmd=%s user=%s redir=%d resp=%d lib-name=%s lib-ver=%s io-thread=0 tot-net-in=%d tot-net-out=%d tot-cmds=%d "+
		"read-events=%d avg-pipeline-len-sum=%d avg-pipeline-len-cnt=%d %s node=%s waits-for=%s\n",
		s.id, s.conn.RemoteAddr(), s.conn.LocalAddr(), descriptor(s.conn), s.who.name,
		int64(now.Sub(s.who.born).Seconds()), g.idleSeconds(now), s.flags(),
		s.who.db, g.sub.Load(), g.psub.Load(), g.ssub.Load(), g.queued(), len(g.watchedKeys()),
		unread, buffer-unread, args, g.queue.Load(), min(unsent, netio.FlushAt), overflow, overflow,
		sessionBytes+buffer+args+g.queue.Load()+max(unsent, s.usage.Get(budget.Replies))+s.usage.Get(budget.Channels),
		last, s.who.user, g.redirect.Load(), proto, s.who.libName, s.who.libVer, g.in.Load(), s.out.Sent(), g.ran.Load(),
		g.reads.Load(), g.pipelines.Commands.Load(), g.pipelines.Count.Load(), &g.sources, s.srv.opts.Name, s.waitsFor())
}

const (
	maxWaitsFor = 5   // keys in CLIENT LIST
	maxKeyShown = 100 // bytes of each
)

// waitsFor returns the keys that the client waits for, escaped so that none has a space or a
// comma.
func (s *session) waitsFor() string {
	b := s.blocked.Load()
	if b == nil || b.row == nil {
		return ""
	}
	w, _ := fsm.WaitOf(b.row.Command, b.args)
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
