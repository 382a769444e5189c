package gossip

import (
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/trivetdb/trivet/node/internal/host"
	"github.com/trivetdb/trivet/transport"
)

// How much memberlist may read. A cluster has nine members at most, plus some that are gone,
// and the state of each takes less than a kilobyte.
const (
	maxConns  = 32        // accepted connections at a time
	maxStream = 512 << 10 // bytes of a connection, decompressed too
	maxPacket = 64 << 10  // bytes of a packet, decompressed
	maxNodes  = 256       // nodes that are known, or told of in one message
)

// A guard stands between the network and memberlist, which allocates memory on the word of
// any sender: 20 MB that are said to follow on a connection, 40 MB for a few compressed
// bytes, a million nodes that a header announces. The guard bounds the connections and how
// much is read of each. Where no key is needed it also checks messages before memberlist
// sees them.
type guard struct {
	memberlist.NodeAwareTransport
	open    bool // clear text is understood
	conns   *transport.Strangers
	streams chan net.Conn
	packets chan *memberlist.Packet
	stop    chan struct{}
	once    sync.Once
	tasks   sync.WaitGroup
}

func newGuard(to memberlist.NodeAwareTransport, open bool) *guard {
	g := &guard{
		NodeAwareTransport: to, open: open, conns: transport.NewStrangers(maxConns),
		streams: make(chan net.Conn), packets: make(chan *memberlist.Packet), stop: make(chan struct{}),
	}
	g.tasks.Go(g.passStreams)
	g.tasks.Go(g.passPackets)
	return g
}

// passStreams hands memberlist its connections. They count as strangers until they are
// closed, since memberlist uses each for one exchange.
func (g *guard) passStreams() {
	for {
		select {
		case conn := <-g.NodeAwareTransport.StreamCh():
			g.conns.Enter(conn)
			held := &stream{Conn: conn, guard: g}
			select {
			case g.streams <- held:
			case <-g.stop:
				held.Close()
				return
			}
		case <-g.stop:
			return
		}
	}
}

// passPackets hands memberlist its packets, without those that plain refuses.
func (g *guard) passPackets() {
	for {
		select {
		case p := <-g.NodeAwareTransport.PacketCh():
			if g.open {
				if p.Buf = plain(p.Buf); p.Buf == nil {
					continue
				}
			}
			select {
			case g.packets <- p:
			case <-g.stop:
				return
			}
		case <-g.stop:
			return
		}
	}
}

// StreamCh implements memberlist.Transport.
func (g *guard) StreamCh() <-chan net.Conn { return g.streams }

// PacketCh implements memberlist.Transport.
func (g *guard) PacketCh() <-chan *memberlist.Packet { return g.packets }

// DialTimeout implements memberlist.Transport.
func (g *guard) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return g.DialAddressTimeout(memberlist.Address{Addr: addr}, timeout)
}

// DialAddressTimeout implements memberlist.NodeAwareTransport. An answer needs the same
// checks as an incoming message.
func (g *guard) DialAddressTimeout(addr memberlist.Address, timeout time.Duration) (net.Conn, error) {
	conn, err := g.NodeAwareTransport.DialAddressTimeout(addr, timeout)
	if err != nil {
		return nil, err
	}
	return &stream{Conn: conn, guard: g}, nil
}

// Shutdown implements memberlist.Transport.
func (g *guard) Shutdown() error {
	g.once.Do(func() { close(g.stop) })
	// The transport's listeners deliver what they have until they end.
	drained := make(chan struct{})
	go func() {
		for {
			select {
			case conn := <-g.NodeAwareTransport.StreamCh():
				conn.Close()
			case <-g.NodeAwareTransport.PacketCh():
			case <-drained:
				return
			}
		}
	}()
	err := g.NodeAwareTransport.Shutdown()
	close(drained)
	g.tasks.Wait()
	return err
}

// A stream is a connection of which memberlist can read a limited number of bytes. It reads
// from one goroutine.
type stream struct {
	net.Conn
	guard *guard

	looked bool
	r      io.Reader // what memberlist reads
	err    error
}

// Read implements net.Conn. The first call checks the message. It does so in memberlist's
// goroutine for this connection, so a slow sender holds up only itself.
func (s *stream) Read(b []byte) (int, error) {
	if !s.looked {
		s.looked = true
		s.r = io.LimitReader(s.Conn, maxStream)
		if s.guard.open {
			s.r, s.err = sift(s.r)
		}
	}
	if s.err != nil {
		return 0, s.err
	}
	return s.r.Read(b)
}

// Close implements net.Conn.
func (s *stream) Close() error {
	s.guard.conns.Leave(s.Conn) // does nothing for one that was dialed, or has left
	return s.Conn.Close()
}

// listen opens the host's gossip transport, or memberlist's own, behind a guard. Port 0 picks a port, which is then
// set in the configuration.
func listen(machine *host.Host, c *memberlist.Config, open bool) (*guard, error) {
	if machine.Gossip != nil {
		t, err := machine.Gossip(c.BindAddr, c.BindPort)
		if err != nil {
			return nil, err
		}
		return newGuard(t, open), nil
	}
	var err error
	for range 10 {
		var nt *memberlist.NetTransport
		nt, err = memberlist.NewNetTransport(&memberlist.NetTransportConfig{
			BindAddrs: []string{c.BindAddr}, BindPort: c.BindPort, Logger: c.Logger,
		})
		if err == nil {
			if c.BindPort == 0 {
				c.BindPort = nt.GetAutoBindPort()
				c.AdvertisePort = c.BindPort
			}
			return newGuard(nt, open), nil
		}
		if c.BindPort != 0 {
			break // else a port that is free for TCP may be taken for UDP
		}
	}
	return nil, err
}

// errTooMany says why a node is not taken into account.
var errTooMany = errors.New("too many nodes are known")

// NotifyAlive implements memberlist.AliveDelegate. It refuses a new node when maxNodes are
// known.
func (p *peers) NotifyAlive(n *memberlist.Node) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.known[n.Name] == nil && n.Name != p.self && len(p.known) >= maxNodes {
		return fmt.Errorf("%w: %d", errTooMany, maxNodes)
	}
	return nil
}
