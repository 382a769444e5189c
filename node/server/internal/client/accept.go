package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/server/internal/counters"
	"github.com/trivetdb/trivet/node/server/internal/netio"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/transport"
)

// Serve passes on the connections of a listener until Stop, and returns nil then. It closes l.
func (r *Registry) Serve(l net.Listener, accept func(net.Conn)) error {
	defer l.Close()
	if !r.listen(l) {
		return nil
	}
	defer r.unlisten(l)
	delay := time.Duration(0)
	for {
		conn, err := l.Accept()
		switch {
		case err == nil:
			delay = 0
			accept(conn)
		case r.Stopping.Load():
			return nil
		case errors.Is(err, net.ErrClosed):
			return err
		default:
			// Most likely the process has no file descriptors left: wait for some.
			delay = min(max(2*delay, 5*time.Millisecond), time.Second)
			r.Log.Warn("cannot accept a connection from a client; trying again", "err", err, "again", delay)
			_ = task.Sleep(r.Ctx, delay) // the next Accept fails if the server has ended
		}
	}
}

// listen adds a listener, to be closed by Stop. It reports false if the server stops already.
func (r *Registry) listen(l net.Listener) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.Stopping.Load() {
		return false
	}
	r.listeners[l] = true
	return true
}

func (r *Registry) unlisten(l net.Listener) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.listeners, l)
}

// Addresses describes the listeners as INFO does.
func (r *Registry) Addresses() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var found []string
	for l := range r.listeners {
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

// Open sets up c, which is part of its session, for a socket. The client is a newcomer, and has no user yet.
func (r *Registry) Open(c *Conn, conn net.Conn, reader *resp.Reader) {
	c.all, c.ID, c.Born, c.isNew = r, r.lastID.Add(1), time.Now(), true
	c.Net, c.Reader, c.Usage = conn, reader, r.Budget.NewAccount()
	c.acting.Context, c.cancel = context.WithCancel(r.Ctx)
	c.Ctx = &c.acting // outermost, since every write looks for it
	c.Out = netio.NewOutput(netio.Config{
		Conn: conn, Try: transport.TryWriter(conn), Unacked: func() (int, error) { return transport.Unacked(conn) },
		Timeout: r.WriteTimeout, Abort: c.Kill, Account: c.Usage, Untracked: r.warnUntracked, Patient: c.patient,
		Bytes: &r.Counts.Out, Writes: &r.Counts.Writes, TimedOut: &r.Counts.Silent,
	})
	_, c.Operator = conn.RemoteAddr().(*net.UnixAddr)
	c.Who.Linearizable = r.Linearizable
	c.Gauges.Active.Store(c.Born.UnixMilli())
	c.Gauges.Redirect.Store(-1)
}

// OpenProxy sets up c for the commands that another member runs here; see Everywhere.
func (r *Registry) OpenProxy(c *Conn) { c.all, c.Ctx, c.Proxy = r, r.Ctx, true }

// ErrMaxClients is the reply to a connection that is refused.
var ErrMaxClients = resp.Err("ERR max number of clients reached")

// Start runs the session of an open connection in a goroutine. If there would be more than most, it refuses the
// client instead.
func (r *Registry) Start(c *Conn, most int, session interface{ Run() }) (full bool) {
	full, stopping, oldest := r.add(c, most)
	if oldest != nil {
		oldest.EndFor(counters.EndedAsNewcomer)
	}
	switch {
	case stopping:
		c.Kill()
	case full:
		r.Counts.Rejected.Add(1)
		go func() {
			defer r.running.Done()
			c.Net.SetDeadline(time.Now().Add(time.Second)) // TLS reads before it writes
			c.Net.Write(ErrMaxClients.Append(nil, 0))
			netio.Linger(c.Net)
			c.Close()
		}()
	default:
		r.Counts.Accepted.Add(1)
		go func() {
			defer r.running.Done()
			defer r.remove(c)
			r.Budget.Connected(1)
			defer r.Budget.Connected(-1)
			session.Run()
		}()
	}
	return full
}

// warnUntracked logs, once, that the kernel cannot say which replies have arrived.
func (r *Registry) warnUntracked(err error) {
	r.untracked.Do(func() {
		r.Log.Warn("this system does not report which replies clients have received; as in Redis, a popped element is lost if its connection breaks after the reply is written", "err", err)
	})
}
