package consensus

import (
	"context"
	"net"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/logging"
	"github.com/trivetdb/trivet/transport"
)

// newNetworkTransport returns Raft's own transport on the peer port, with no pool of connections.
func newNetworkTransport(cfg Config) *raft.NetworkTransport {
	return raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:                  streamLayer{cfg.Mux.Raft(), cfg.Mux, hostPort(cfg.Addr)},
		Timeout:                 messageTimeout,
		Logger:                  logging.HCLog(cfg.Log),
		MsgpackUseNewTimeFormat: true,
	})
}

// target is an address that also says who must be there.
func target(id raft.ServerID, addr raft.ServerAddress) raft.ServerAddress {
	return raft.ServerAddress(id) + "@" + addr
}

// streamLayer implements raft.StreamLayer.
type streamLayer struct {
	net.Listener
	mux  *transport.Mux
	self hostPort
}

// Dial connects to a target. Names are resolved each time, so that a pod with a new IP address is
// found.
func (s streamLayer) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	id, addr, _ := strings.Cut(string(to), "@")
	return s.mux.DialRaft(ctx, addr, id)
}

// Addr returns the address that other nodes know.
func (s streamLayer) Addr() net.Addr { return s.self }

// A hostPort is an address as configured. Unlike a net.TCPAddr it can hold a DNS name.
type hostPort string

func (hostPort) Network() string  { return "tcp" }
func (a hostPort) String() string { return string(a) }
