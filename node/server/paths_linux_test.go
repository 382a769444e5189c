package server

import (
	"crypto/tls"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/test/certs"
	"github.com/trivetdb/trivet/transport"
)

// A path is a way from a client to the server.
type path struct {
	name             string
	unix, tls, proxy bool
	wrap             func(net.Listener) net.Listener // beneath TLS; may be nil
}

var (
	directPaths = []path{{name: "TCP"}, {name: "TLS", tls: true}}
	allPaths    = append([]path{
		{name: "proxy", proxy: true}, {name: "TLS through a proxy", tls: true, proxy: true}, {name: "Unix", unix: true},
	}, directPaths...)
)

// A workplace is a server with real sockets, which workers reach by one path.
type workplace struct {
	*fixture
	path          path
	admin         *wire
	network, addr string
	secure        *tls.Config // nil without TLS
}

// onPaths runs a test on a server of its own for each path.
func onPaths(t *testing.T, paths []path, opts Options, test func(*testing.T, *workplace)) {
	for _, p := range paths {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			test(t, newWorkplace(t, p, opts))
		})
	}
}

func newWorkplace(t *testing.T, p path, opts Options) *workplace {
	f := start(t, opts)
	w := &workplace{fixture: f, path: p, admin: dial(t, f.redis), network: "tcp", addr: "127.0.0.1:0"}
	if p.unix {
		dir, err := os.MkdirTemp("", "trivet") // t.TempDir can be too long for a socket's name
		must(t, err)
		t.Cleanup(func() { os.RemoveAll(dir) })
		w.network, w.addr = "unix", filepath.Join(dir, "socket")
	}
	l, err := net.Listen(w.network, w.addr)
	must(t, err)
	if w.addr = l.Addr().String(); p.wrap != nil {
		l = p.wrap(l)
	}
	if l = transport.DirectListener(l); p.tls {
		authority, dir := certs.New(t), t.TempDir()
		authority.Issue(t, dir)
		files, err := transport.LoadServerCertificates(filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key"), "", tls.NoClientCert)
		must(t, err)
		l, w.secure = tls.NewListener(l, files.ServerConfig()), authority.Client(t, dir)
		w.secure.ServerName = "127.0.0.1"
	}
	go f.Serve(l, plainPort(false))
	if p.proxy {
		w.addr = startProxy(t, w.addr)
	}
	return w
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startProxy forwards connections as a load balancer does: it passes a half-close on, and
// otherwise ends its connection to the server with a reset.
func startProxy(t *testing.T, to string) (addr string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { l.Close() })
	forward := func(client net.Conn) {
		defer client.Close()
		conn, err := net.Dial("tcp", to)
		if err != nil {
			return
		}
		server := conn.(*net.TCPConn)
		server.SetLinger(0)
		defer server.Close()
		go func() {
			if _, err := io.Copy(struct{ io.Writer }{server}, client); err != nil {
				server.Close()
			}
			server.CloseWrite()
		}()
		io.Copy(struct{ io.Writer }{client}, struct{ io.Reader }{server}) // splice would drop data at a reset
	}
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			go forward(client)
		}
	}()
	return l.Addr().String()
}

// A worker is a client that has greeted the server, so its kernel delays acknowledgments.
type worker struct {
	*wire
	socket  halfCloser // beneath TLS
	session *client.Conn
}

type halfCloser interface {
	net.Conn
	syscall.Conn
	CloseWrite() error
}

func (w *workplace) connect() *worker {
	w.t.Helper()
	socket, err := net.Dial(w.network, w.addr)
	must(w.t, err)
	w.t.Cleanup(func() { socket.Close() })
	conn := socket
	if w.secure != nil {
		conn = tls.Client(socket, w.secure)
	}
	k := &worker{wire: wireOf(w.t, conn), socket: socket.(halfCloser)}
	k.session = w.conns.Find(k.value("CLIENT ID").Int)
	k.ask("PING", "+PONG\r\n")
	return k
}

// control calls f with the descriptor of a connection.
func control(t testing.TB, conn net.Conn, f func(fd int) error) {
	t.Helper()
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	raw, err := conn.(syscall.Conn).SyscallConn()
	must(t, err)
	must(t, raw.Control(func(fd uintptr) { err = f(int(fd)) }))
	must(t, err)
}

// awaitHangUp waits until the server's kernel knows that the worker sends no more.
func (k *worker) awaitHangUp() {
	eventually(k.t, "the end of the worker's stream", func() bool {
		events := []unix.PollFd{{Events: unix.POLLRDHUP}}
		control(k.t, k.session.Net, func(fd int) error {
			events[0].Fd = int32(fd)
			unix.Poll(events, 0)
			return nil
		})
		return events[0].Revents != 0
	})
}

// awaitOutcome waits until the workers' sessions have ended and every pop is settled.
func (w *workplace) awaitOutcome(workers ...*worker) {
	w.t.Helper()
	eventually(w.t, "the outcome of all pops", func() (known bool) {
		for _, k := range workers {
			if w.conns.Find(k.session.ID) != nil {
				return false
			}
		}
		w.node.set(func() { known = len(w.node.state.Undelivered()) == 0 })
		return known
	})
}

// elements returns what a list or sorted set holds.
func (w *workplace) elements(key string) string {
	v := w.admin.value("LRANGE " + key + " 0 -1")
	if v.IsError() {
		v = w.admin.value("ZRANGE " + key + " 0 -1")
	}
	var all []string
	for _, e := range v.Elems {
		all = append(all, e.Str)
	}
	return strings.Join(all, " ")
}
