package node

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"

	"github.com/trivetdb/trivet/node/internal/web"
	"github.com/trivetdb/trivet/transport"
)

// addresses are where others reach this node, as host:port.
type addresses struct{ redis, classic, peer, http string }

// listeners are the ports for clients and probes.
type listeners struct {
	redis, classic, http net.Listener
	profiles             net.Listener // may be nil
	advertised           addresses
}

// listen opens the ports, and has onClose close them.
func listen(c *Config, onClose func(func())) (l listeners, err error) {
	for _, p := range []struct {
		name, addr string
		to         *net.Listener
		advertised *string
	}{
		{"redis", c.Redis, &l.redis, &l.advertised.redis},
		{"classic", c.Classic, &l.classic, &l.advertised.classic},
		{"http", c.HTTP, &l.http, &l.advertised.http},
		{"pprof", c.Profiles, &l.profiles, new(string)},
	} {
		if p.addr == "" {
			continue
		}
		ln, err := c.Host.Listen("tcp", p.addr)
		if err != nil {
			return l, listenError(p.name, p.addr, err)
		}
		onClose(func() { ln.Close() })
		*p.to, *p.advertised = ln, c.advertised(p.addr, ln.Addr())
	}
	l.redis, l.classic = transport.DirectListener(l.redis), transport.DirectListener(l.classic)
	if certs := c.files.clients; certs != nil {
		l.redis = tls.NewListener(l.redis, certs.ServerConfig())
		l.classic = tls.NewListener(l.classic, certs.ServerConfig())
		l.http = web.AllowTLS(l.http, certs.ServerConfig())
	}
	l.advertised.redis = cmp.Or(c.Announce, l.advertised.redis)
	return l, nil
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
