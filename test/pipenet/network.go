// Package pipenet is a network inside one process, for tests of code that takes a transport.Network.
package pipenet

import (
	"context"
	"fmt"
	"net"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// dialTimeout bounds a dial across a partition.
const dialTimeout = 2 * time.Second

// backlog is how many connections may wait for an Accept.
const backlog = 128

// A Network can be partitioned and slowed down, and
// its hosts killed. Hosts have names, and addresses look like "a:1". It blocks only on channels,
// conditions and timers, so it works with testing/synctest. All methods may be called
// concurrently.
type Network struct {
	delay atomic.Int64 // one way, a time.Duration

	mu        sync.Mutex // guards what follows; taken before a pipe's lock
	listeners map[string]*listener
	conns     map[*conn]bool
	cut       map[[2]string]bool
	healed    chan struct{} // closed and renewed by each heal
	lastPort  int
}

// New returns a network without hosts, partitions or delay.
func New() *Network {
	return &Network{
		listeners: make(map[string]*listener),
		conns:     make(map[*conn]bool),
		cut:       make(map[[2]string]bool),
		healed:    make(chan struct{}),
		lastPort:  40000, // above those that tests choose by hand
	}
}

// Host returns the network of one host, which listens on its own addresses and dials from them.
func (m *Network) Host(name string) Host { return Host{m, name} }

// Delay sets the one-way latency of what is sent from now on.
func (m *Network) Delay(d time.Duration) { m.delay.Store(int64(d)) }

// Partition cuts two hosts off from each other, both ways. Bytes between them are held back
// without an error, and dials time out.
func (m *Network) Partition(a, b string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.cut[between(a, b)] = true
	m.applyCuts()
}

// Heal ends the partition of two hosts. Bytes that were held back arrive.
func (m *Network) Heal(a, b string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.cut, between(a, b))
	m.applyCuts()
}

// HealAll ends all partitions.
func (m *Network) HealAll() {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.cut)
	m.applyCuts()
}

// Kill closes all listeners and connections of a host, like the end of its process. The host
// may listen again.
func (m *Network) Kill(host string) {
	m.mu.Lock()
	var dead []interface{ Close() error }
	for _, l := range m.listeners {
		if l.addr.host() == host {
			dead = append(dead, l)
		}
	}
	for c := range m.conns {
		if c.local.host() == host {
			dead = append(dead, c)
		}
	}
	m.mu.Unlock()
	for _, d := range dead {
		d.Close()
	}
}

// applyCuts cuts or heals all connections according to the partitions. m.mu is held.
func (m *Network) applyCuts() {
	for c := range m.conns {
		cut := m.cut[between(c.local.host(), c.remote.host())]
		c.in.setCut(cut)
		c.out.setCut(cut)
	}
	close(m.healed)
	m.healed = make(chan struct{})
}

// between returns the key of a pair of hosts, in either order.
func between(a, b string) [2]string { return [2]string{min(a, b), max(a, b)} }

// address is "host:port".
type address string

func (address) Network() string  { return "memory" }
func (a address) String() string { return string(a) }

func (a address) host() string {
	host, _, _ := net.SplitHostPort(string(a))
	return host
}

// Host is one host's view of a Network.
type Host struct {
	network *Network
	name    string
}

// Listen takes "name:port" or ":port"; port 0 chooses a free one.
func (h Host) Listen(addr string) (net.Listener, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	if host != "" && host != h.name {
		return nil, fmt.Errorf("host %s cannot listen on %s: %w", h.name, addr, syscall.EADDRNOTAVAIL)
	}
	m := h.network
	m.mu.Lock()
	defer m.mu.Unlock()
	if port == "0" {
		port = m.freePort()
	}
	full := address(net.JoinHostPort(h.name, port))
	if m.listeners[string(full)] != nil {
		return nil, fmt.Errorf("listen on %s: %w", full, syscall.EADDRINUSE)
	}
	l := &listener{network: m, addr: full, conns: make(chan net.Conn, backlog), done: make(chan struct{})}
	m.listeners[string(full)] = l
	return l, nil
}

func (m *Network) freePort() string {
	m.lastPort++
	return strconv.Itoa(m.lastPort)
}

// Dial takes a round trip, as a TCP handshake does, and waits across a partition until that
// heals or it times out.
func (h Host) Dial(ctx context.Context, addr string) (net.Conn, error) {
	fail := func(err error) (net.Conn, error) {
		return nil, &net.OpError{Op: "dial", Net: "memory", Addr: address(addr), Err: err}
	}
	timer := time.NewTimer(dialTimeout)
	defer timer.Stop()
	pair := between(h.name, address(addr).host())
	trip := time.After(2 * time.Duration(h.network.delay.Load()))
	select {
	case <-trip:
	case <-ctx.Done():
		return fail(ctx.Err())
	}
	for {
		conn, healed, err := h.network.connect(h.name, addr, pair)
		if healed == nil {
			if err != nil {
				return fail(err)
			}
			return conn, nil
		}
		select {
		case <-healed:
		case <-ctx.Done():
			return fail(ctx.Err())
		case <-timer.C:
			return fail(os.ErrDeadlineExceeded)
		}
	}
}

// connect returns what to wait for if the pair is cut.
func (m *Network) connect(from, addr string, pair [2]string) (net.Conn, <-chan struct{}, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.cut[pair] {
		return nil, m.healed, nil
	}
	l := m.listeners[addr]
	if l == nil || len(l.conns) == cap(l.conns) {
		return nil, nil, syscall.ECONNREFUSED
	}
	there, back := newPipe(&m.delay), newPipe(&m.delay)
	local := address(net.JoinHostPort(from, m.freePort()))
	near := &conn{network: m, in: back, out: there, local: local, remote: l.addr}
	far := &conn{network: m, in: there, out: back, local: l.addr, remote: local}
	m.conns[near], m.conns[far] = true, true
	l.conns <- far // has room: only this function sends, under the lock
	return near, nil, nil
}

// A listener is in its Network's table until closed.
type listener struct {
	network *Network
	addr    address
	conns   chan net.Conn
	done    chan struct{}
}

func (l *listener) Addr() net.Addr { return l.addr }

func (l *listener) Accept() (net.Conn, error) {
	select {
	case <-l.done:
		return nil, net.ErrClosed
	default:
	}
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

// Close also closes the connections that nobody has accepted.
func (l *listener) Close() error {
	l.network.mu.Lock()
	if l.network.listeners[string(l.addr)] != l {
		l.network.mu.Unlock()
		return net.ErrClosed
	}
	delete(l.network.listeners, string(l.addr))
	close(l.done)
	l.network.mu.Unlock()
	for { // no connection can join the queue any more
		select {
		case conn := <-l.conns:
			conn.Close()
		default:
			return nil
		}
	}
}
