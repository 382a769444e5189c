package server

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/pipenet"
	"github.com/trivetdb/trivet/test/raw"
	"github.com/trivetdb/trivet/transport"
)

// hangGuard ends a wait for what should have come long ago.
const hangGuard = time.Minute

// A fixture is a server on two ports over a node that is alone.
type fixture struct {
	*Server
	t              testing.TB
	node           *alone
	redis, classic string            // addresses
	memory         transport.Network // nil for TCP
}

func start(t testing.TB, opts Options) *fixture {
	t.Helper()
	return startOn(t, nil, opts)
}

// startInMemory is start for tests of timeouts. They run under synctest, where time is exact and
// costs nothing, and connect with f.dial.
func startInMemory(t testing.TB, opts Options) *fixture {
	t.Helper()
	return startOn(t, pipenet.New().Host("here"), opts)
}

func startOn(t testing.TB, memory transport.Network, opts Options) *fixture {
	t.Helper()
	f := &fixture{t: t, node: newAlone(), memory: memory}
	opts.Backend = f.node
	opts.Hold = func() (holds fsm.Hold) {
		f.node.set(func() { holds = f.node.state.Hold() })
		return holds
	}
	opts.RunID = strings.Repeat("ab", 20)
	opts.Version = "0.0.0"
	f.Server = New(opts)
	f.node.deliver, f.node.configure, f.node.called = f.Deliver, f.Configure, f.Called
	f.node.users, f.node.refused, f.node.tracked = f.SetUsers, f.Refused, &f.Tracked
	serve := func(classic bool) string {
		l := f.listen()
		served := make(chan error, 1)
		go func() { served <- f.Serve(l, plainPort(classic)) }()
		t.Cleanup(func() {
			f.Shutdown(t.Context())
			if err := <-served; err != nil {
				t.Errorf("Serve: %v", err)
			}
		})
		return l.Addr().String()
	}
	f.redis, f.classic = serve(false), serve(true)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), hangGuard)
		defer cancel()
		if err := f.Shutdown(ctx); err != nil {
			t.Errorf("Shutdown: %v", err)
		}
	})
	return f
}

// plainPort describes the Redis port or the classic one, without TLS.
func plainPort(classic bool) Port {
	if classic {
		return Port{Name: ClassicPort, Classic: true}
	}
	return Port{Name: RedisPort}
}

// listen returns a listener on a free port of the fixture's network.
func (f *fixture) listen() (l net.Listener) {
	f.t.Helper()
	var err error
	if f.memory != nil {
		l, err = f.memory.Listen(":0")
	} else {
		l, err = net.Listen("tcp", "127.0.0.1:0")
	}
	if err != nil {
		f.t.Fatal(err)
	}
	return l
}

// dial connects on the fixture's network.
func (f *fixture) dial(addr string) *wire {
	f.t.Helper()
	if f.memory == nil {
		return dial(f.t, addr)
	}
	conn, err := f.memory.Dial(f.t.Context(), addr)
	if err != nil {
		f.t.Fatal(err)
	}
	return wireOf(f.t, conn)
}

// write applies a command without a connection.
func (f *fixture) write(name string, words ...string) {
	f.t.Helper()
	args := [][]byte{[]byte(name)}
	for _, word := range words {
		args = append(args, []byte(word))
	}
	var g fsm.Group
	g.Add(fsm.Lookup(name), args, nil)
	if _, _, err := f.node.Write(f.t.Context(), 0, &g); err != nil {
		f.t.Fatal(err)
	}
}

// awaitCommand waits until a session has taken up a command.
func (f *fixture) awaitCommand(name string) {
	f.t.Helper()
	eventually(f.t, "a session that is busy with "+name, func() bool {
		for _, s := range f.conns.List() {
			if r := s.Gauges.Last.Load(); r != nil && r.Name == name {
				return true
			}
		}
		return false
	})
}

// A wire is a raw.Client that sends commands inline.
type wire struct {
	*raw.Client
	t testing.TB
}

func dial(t testing.TB, addr string) *wire {
	t.Helper()
	return &wire{raw.Connect(t, addr), t}
}

func wireOf(t testing.TB, conn net.Conn) *wire { return &wire{raw.NewClient(t, conn), t} }

func (w *wire) send(text string)      { w.t.Helper(); w.SendText(text) }
func (w *wire) expect(want string)    { w.t.Helper(); w.Expect(want) }
func (w *wire) ask(line, want string) { w.t.Helper(); w.Ask(line+"\r\n", want) }
func (w *wire) closed()               { w.t.Helper(); w.ExpectEOF() }
func (w *wire) next() resp.Value      { w.t.Helper(); return w.Receive() }

// value sends a line and reads one value.
func (w *wire) value(line string) resp.Value {
	w.t.Helper()
	w.SendText(line + "\r\n")
	return w.Receive()
}

func TestPipeline(t *testing.T) {
	f := start(t, Options{})
	w := dial(t, f.redis)
	w.send("SET a 1\r\nINCR a\r\nINCR a\r\nGET a\r\nnosuch x\r\nDEL a\r\nGET a b\r\nSELECT 1\r\nSET b 2\r\nSELECT 0\r\nEXISTS b\r\n")
	w.expect("+OK\r\n:2\r\n:3\r\n$1\r\n3\r\n-ERR unknown command 'nosuch', with args beginning with: 'x' \r\n:1\r\n" +
		"-ERR wrong number of arguments for 'get' command\r\n+OK\r\n+OK\r\n+OK\r\n:0\r\n")
	f.node.mu.Lock()
	defer f.node.mu.Unlock()
	if got := f.node.groups; len(got) != 3 || got[0] != 4 || got[1] != 1 || got[2] != 1 {
		t.Errorf("groups of %v commands, want 4, 1 and 1", got)
	}
}

func TestHalfAPipeline(t *testing.T) {
	w := dial(t, start(t, Options{}).redis)
	w.send("SET a 1\r\nGET a\r\nSET b")
	w.expect("+OK\r\n$1\r\n1\r\n")
	w.send(" 2\r\n*2\r\n$3\r\nGET\r\n$1\r\n")
	w.expect("+OK\r\n")
	w.send("b\r\n")
	w.expect("$1\r\n2\r\n")
}

func TestLargePipeline(t *testing.T) {
	f := start(t, Options{})
	w := dial(t, f.redis)
	const n = 25_000
	go io.WriteString(w, strings.Repeat("INCR n\r\n", n)+"GET n\r\n")
	for i := range n {
		if v := w.next(); v.Int != int64(i+1) {
			t.Fatalf("reply %d is %v", i, v)
		}
	}
	w.expect("$5\r\n25000\r\n")
	f.node.mu.Lock()
	defer f.node.mu.Unlock()
	for _, size := range f.node.groups {
		if size > maxGroupCommands {
			t.Errorf("a group of %d commands", size)
		}
	}
}

func TestLargeValues(t *testing.T) {
	f := start(t, Options{})
	w := dial(t, f.redis)
	big := strings.Repeat("x", 1<<20)
	go func() {
		for range 4 {
			io.WriteString(w, "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1048576\r\n"+big+"\r\nGET a\r\n")
		}
	}()
	for range 4 {
		w.expect("+OK\r\n$1048576\r\n" + big + "\r\n")
	}
}

func TestProtocolErrors(t *testing.T) {
	f := start(t, Options{})
	for sent, want := range map[string]string{
		"SET a 1\r\n*1\r\n#4\r\nPING\r\n": "+OK\r\n-ERR Protocol error: expected '$', got '#'\r\n",
		"PING\r\n*x\r\nPING\r\n":          "+PONG\r\n-ERR Protocol error: invalid multibulk length\r\n",
		"foo 'a\r\n":                      "-ERR Protocol error: unbalanced quotes in request\r\n",
		"*1\r\n$-1\r\n":                   "-ERR Protocol error: invalid bulk length\r\n",
	} {
		w := dial(t, f.redis)
		w.send(sent)
		w.expect(want)
		w.closed()
	}
}

func TestQuitAnswersAndCloses(t *testing.T) {
	w := dial(t, start(t, Options{}).redis)
	w.send("SET a 1\r\nQUIT\r\nGET a\r\n")
	w.expect("+OK\r\n+OK\r\n")
	w.closed()
}

func TestHalfClosedClientGetsItsReplies(t *testing.T) {
	w := dial(t, start(t, Options{}).redis)
	w.send("SET a 1\r\nGET a\r\n")
	w.CloseWrite()
	w.expect("+OK\r\n$1\r\n1\r\n")
	w.closed()
}

func TestMaxClients(t *testing.T) {
	f := start(t, Options{Settings: fsm.Configured{"maxclients": "2"}})
	a := dial(t, f.redis)
	a.ask("PING", "+PONG\r\n") // or the next client could take its place
	dial(t, f.classic).ask("+PING", "+PONG\r\n")
	for _, addr := range []string{f.redis, f.classic} {
		w := dial(t, addr)
		w.send("PING\r\n")
		w.expect("-ERR max number of clients reached\r\n")
		w.closed()
	}
	a.Close()
	eventually(t, "a place", func() bool { return f.conns.Total() == 1 })
	dial(t, f.redis).ask("PING", "+PONG\r\n")
}

func TestAuth(t *testing.T) {
	f := start(t, Options{Passwords: []string{"sekret"}})
	const wrong = "-WRONGPASS invalid username-password pair or user is disabled.\r\n"
	const noAuth = "-NOAUTH Authentication required.\r\n"
	w := dial(t, f.redis)
	w.ask("GET a", noAuth)
	w.ask("GET", "-ERR wrong number of arguments for 'get' command\r\n")
	w.ask("CLIENT ID", noAuth)
	w.ask("HELLO 3", "-"+errHelloNoAuth.Str+"\r\n")
	w.ask("HELLO 3 AUTH default bad", wrong)
	w.ask("AUTH bad", wrong)
	w.ask("AUTH nobody sekret", wrong)
	w.ask("AUTH default sekret", "+OK\r\n")
	w.ask("GET a", "$-1\r\n")
	w.ask("RESET", "+RESET\r\n")
	w.ask("PING", noAuth)
	w.ask("AUTH sekret", "+OK\r\n")
	w.ask("PING", "+PONG\r\n")

	c := dial(t, f.classic)
	c.ask("+GET a", noAuth)
	c.ask("+AUTH sekret", "+OK\r\n")
	c.ask("+GET a", "$-1\r\n")

	open := dial(t, start(t, Options{}).redis)
	open.ask("AUTH x", "-ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?\r\n")
	open.ask("AUTH default x", "+OK\r\n")
	open.ask("AUTH x y", wrong)
}

func TestMoved(t *testing.T) {
	f := start(t, Options{Redirect: true})
	w, c := dial(t, f.redis), dial(t, f.classic)
	w.ask("SET a 1", "+OK\r\n")
	f.node.set(func() { f.node.follows = true })
	w.ask("SET a 2", "-MOVED 0 10.0.0.2:6379\r\n")
	w.ask("GET a", "$1\r\n1\r\n")
	w.ask("PUBLISH c m", ":0\r\n")
	w.ask(`SCRIPT LOAD "return 1"`, "$40\r\ne0e1f9fabfc9d4800c877a703b823ac0578ff8db\r\n")
	c.ask("+SET a 2", "-MOVED 0 10.0.0.2:31337\r\n")
	f.node.set(func() { f.node.noLeader = true })
	w.ask("SET a 2", "-LOADING this test has no leader\r\n")
	f.node.set(func() { f.node.follows, f.node.noLeader = false, false })
	w.ask("SET a 3", "+OK\r\n")

	f = start(t, Options{}) // forwards
	f.node.set(func() { f.node.follows = true })
	dial(t, f.redis).ask("SET a 1", "+OK\r\n")
}

func TestNoLeader(t *testing.T) {
	f := start(t, Options{})
	f.node.set(func() { f.node.noLeader = true })
	w := dial(t, f.redis)
	const loading = "-LOADING this test has no leader\r\n"
	w.send("SET a 1\r\nSET b 1\r\nGET a\r\nCLIENT READS LINEARIZABLE\r\nGET a\r\n")
	w.expect(loading + loading + "$-1\r\n+OK\r\n" + loading)
	f.node.set(func() { f.node.noLeader = false })
	w.ask("SET a 1", "+OK\r\n")
}

func TestUnknownOutcomeClosesWithoutAReply(t *testing.T) {
	f := start(t, Options{})
	w := dial(t, f.redis)
	w.ask("PING", "+PONG\r\n")
	f.node.set(func() { f.node.unknown = true })
	w.send("PING\r\nGET a\r\nSET a 1\r\nGET a\r\n")
	w.expect("+PONG\r\n$-1\r\n")
	w.closed()
}

func TestReadsModes(t *testing.T) {
	f := start(t, Options{Linearizable: true})
	w := dial(t, f.redis)
	w.ask("GET a", "$-1\r\n")
	w.ask("CLIENT READS", "$12\r\nlinearizable\r\n")
	w.ask("CLIENT READS local", "+OK\r\n")
	w.ask("GET a", "$-1\r\n")
	w.ask("CLIENT READS", "$5\r\nlocal\r\n")
	w.ask("CLIENT READS often", "-ERR syntax error\r\n")
	w.ask("RESET", "+RESET\r\n")
	w.ask("GET a", "$-1\r\n")
	f.node.mu.Lock()
	defer f.node.mu.Unlock()
	if got := f.node.linearizable; len(got) != 3 || !got[0] || got[1] || !got[2] {
		t.Errorf("linearizable reads: %v", got)
	}
}

// TestReadsPipelined has one linearizable read for what comes at once, and another
// for what comes later.
func TestReadsPipelined(t *testing.T) {
	f := start(t, Options{Linearizable: true})
	w := dial(t, f.redis)
	for range 2 {
		w.send("GET a\r\nSET a 1\r\nDBSIZE\r\nDEL a\r\nDBSIZE\r\n")
		w.expect("$-1\r\n+OK\r\n:1\r\n:1\r\n:0\r\n")
	}
	f.node.mu.Lock()
	defer f.node.mu.Unlock()
	if got := fmt.Sprint(f.node.linearizable); got != "[true false false true false false]" {
		t.Errorf("linearizable reads: %v", got)
	}
}

func TestPanicEndsOneConnection(t *testing.T) {
	f := start(t, Options{})
	other := dial(t, f.redis)
	other.ask("PING", "+PONG\r\n")
	w := dial(t, f.redis)
	f.node.set(func() { f.node.panics = true })
	w.send("GET a\r\n")
	w.closed()
	f.node.set(func() { f.node.panics = false })
	other.ask("GET a", "$-1\r\n")
}
