package node

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"

	"github.com/trivetdb/trivet/node/internal/web"
	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/transport"
)

// addresses are where others reach this node, as host:port.
type addresses struct {
	redis, classic, peer, http string
	ports                      server.Ports
}

// add notes the address of a port. The main Redis port must come first.
func (a *addresses) add(p server.Port, addr string) {
	switch {
	case p.Classic:
		a.classic = addr
	case p.Sentinel && p.TLS:
		a.ports.SentinelTLS = addr
	case p.Sentinel:
		a.ports.SentinelPlain = addr
	case p.TLS:
		a.ports.RedisTLS = addr
	default:
		a.ports.RedisPlain = addr
	}
	a.redis = cmp.Or(a.redis, addr)
}

// listeners are the ports for clients and probes.
type listeners struct {
	clients    []clientListener // in the order of Config.clientPorts
	http       net.Listener
	profiles   net.Listener // may be nil
	advertised addresses
	bound      []slog.Attr // where each listens, by the name of its flag
}

type clientListener struct {
	net.Listener
	port server.Port
}

// listen opens the ports, and has onClose close them.
func listen(c *Config, onClose func(func())) (l listeners, err error) {
	open := func(flag, addr string) (net.Listener, error) {
		ln, err := c.Host.Listen("tcp", addr)
		if err != nil {
			return nil, listenError(flag, addr, err)
		}
		onClose(func() { ln.Close() })
		l.bound = append(l.bound, slog.String(flag, ln.Addr().String()))
		return ln, nil
	}
	for _, p := range c.clientPorts() {
		ln, err := open(p.Name, p.listen)
		if err != nil {
			return l, err
		}
		l.addClients(c, p, ln)
	}
	if l.http, err = open("http", c.HTTP); err != nil {
		return l, err
	}
	l.advertised.http = c.advertised(c.HTTP, l.http.Addr())
	if certs := c.files.clients; certs != nil {
		l.http = web.AllowTLS(l.http, certs.ServerConfig())
	}
	if c.Profiles != "" {
		l.profiles, err = open("pprof", c.Profiles)
	}
	return l, err
}

// addClients takes the listener of a port.
func (l *listeners) addClients(c *Config, p clientPort, ln net.Listener) {
	addr := c.advertised(p.listen, ln.Addr())
	if !p.Classic {
		p.Addr = ln.Addr().String()
		addr = cmp.Or(p.announce, atHostOf(c.Announce, addr))
	}
	l.advertised.add(p.Port, addr)
	ln = transport.DirectListener(ln)
	if p.TLS {
		ln = tls.NewListener(ln, c.files.clients.ServerConfig())
	}
	l.clients = append(l.clients, clientListener{ln, p.Port})
}

// atHostOf returns addr with the host of other, unless that is "".
func atHostOf(other, addr string) string {
	host, _, errHost := net.SplitHostPort(other)
	_, port, errPort := net.SplitHostPort(addr)
	if errHost != nil || errPort != nil {
		return addr
	}
	return net.JoinHostPort(host, port)
}

// main returns the main Redis port.
func (l *listeners) main() server.Port { return l.clients[0].port }

// classicAddr returns where the classic port listens, or "" if it is off.
func (l *listeners) classicAddr() string {
	for _, c := range l.clients {
		if c.port.Classic {
			return c.Addr().String()
		}
	}
	return ""
}

// bracketIPv6 turns fd00::1:30370 into [fd00::1]:30370. Kubernetes expands $(HOST_IP):30370 that
// way, and a manifest cannot know the host's address family. It leaves fd00::1:6379 alone, which
// could be an address without a port.
func bracketIPv6(addr string) string {
	i := strings.LastIndexByte(addr, ':')
	if i < 0 || net.ParseIP(addr) != nil || net.ParseIP(addr[:i]) == nil {
		return addr
	}
	return net.JoinHostPort(addr[:i], addr[i+1:])
}

func listenError(flag, addr string, err error) error {
	return fmt.Errorf("cannot listen on %s for --%s: %w; is another node or a redis-server running there? Choose another port with --%s", addr, flag, err, flag)
}

// SocketName is the socket in the data directory. It lets an operator on the machine in when
// clients have taken all connections.
const SocketName = "trivet.sock"

// listenOnSocket opens the socket in the data directory, which this node has locked. It returns nil
// if the file system has no sockets, or the path is too long.
func listenOnSocket(c *Config) net.Listener {
	if c.Host.Shared {
		return nil
	}
	path := filepath.Join(c.DataDir, SocketName)
	os.Remove(path) // left by a process that died
	l, err := net.Listen("unix", path)
	if err == nil {
		if err = os.Chmod(path, 0o600); err != nil {
			l.Close()
		}
	}
	if err != nil {
		c.Log.Info("cannot create trivet.sock in the data directory; use the Redis port instead", "err", err)
		return nil
	}
	return l
}
