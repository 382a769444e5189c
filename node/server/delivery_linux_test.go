package server

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/test/faults/load"
	"github.com/trivetdb/trivet/test/random"
)

// A popRequest takes a and b, or only a, from a key that holds a b c.
type popRequest struct {
	lines []string // the commands, with $key for the key
	left  string
}

var popRequests = []popRequest{
	{[]string{"LPOP $key"}, "b c"},
	{[]string{"BLPOP $key 0"}, "b c"},
	{[]string{"BZPOPMIN $key 0"}, "b c"},
	{[]string{"LPOP $key", "LPOP $key"}, "c"},
	{[]string{"MULTI", "LPOP $key", "LPOP $key", "EXEC"}, "c"},
	{[]string{`EVAL "return redis.call('LPOP', KEYS[1], 2)" 1 $key`}, "c"},
}

// A taking is a worker that is about to send a request for a key of its own.
type taking struct {
	*worker
	popRequest
	key string
}

func (w *workplace) prepare(r popRequest) taking {
	k := taking{worker: w.connect(), popRequest: r}
	if k.key = fmt.Sprint("jobs", k.session.ID); strings.Contains(r.lines[0], "ZPOP") {
		w.admin.ask("ZADD "+k.key+" 1 a 2 b 3 c", ":3\r\n")
	} else {
		w.admin.ask("RPUSH "+k.key+" a b c", ":3\r\n")
	}
	return k
}

func (k taking) request() {
	k.send(strings.ReplaceAll(strings.Join(k.lines, "\r\n"), "$key", k.key) + "\r\n")
}

func (k taking) readReplies() {
	for range k.lines {
		if v := k.next(); v.IsError() || nullOf(v) {
			k.t.Fatalf("%q: %v", k.lines, v)
		}
	}
}

func (w *workplace) expectLeft(k taking, how, want string) {
	w.t.Helper()
	w.awaitOutcome(k.worker)
	if got := w.elements(k.key); got != want {
		w.t.Errorf("%q, %s: the key holds %q, want %q", k.lines, how, got, want)
	}
}

// A hangUp is a way in which a client ends its connection. Prepare returns the function that does it.
type hangUp struct {
	name    string
	resets  bool
	prepare func(*worker) func()
}

var hangUps = []hangUp{
	{"close", false, func(k *worker) func() { return func() { k.Close() } }},
	{"reset", true, func(k *worker) func() { return k.reset }},
	{"SIGKILL", false, (*worker).moveToProcess},
	{"SIGKILL with SO_LINGER 0", true, func(k *worker) func() { k.noLinger(); return k.moveToProcess() }},
}

func (k *worker) noLinger() {
	if tcp, ok := k.socket.(*net.TCPConn); ok {
		tcp.SetLinger(0)
	}
}

func (k *worker) reset() {
	k.noLinger()
	k.socket.Close()
}

// moveToProcess shares the socket with a new process. The function that it returns leaves the
// socket to that process, and kills it.
func (k *worker) moveToProcess() func() {
	sleep, err := exec.LookPath("sleep")
	must(k.t, err)
	var pid int
	control(k.t, k.socket, func(fd int) (err error) {
		pid, err = syscall.ForkExec(sleep, []string{"sleep", "600"}, &syscall.ProcAttr{Files: []uintptr{uintptr(fd)}})
		return err
	})
	kill := sync.OnceFunc(func() {
		k.socket.Close()
		syscall.Kill(pid, syscall.SIGKILL)
		syscall.Wait4(pid, nil, 0, nil)
	})
	k.t.Cleanup(kill)
	return kill
}

func (w *workplace) clientKill(k *worker) {
	w.admin.ask(fmt.Sprint("CLIENT KILL ID ", k.session.ID), ":1\r\n")
}

// holdWrites keeps every write from being applied until release is called.
func (w *workplace) holdWrites() (release func()) {
	hold := make(chan struct{})
	w.node.set(func() { w.node.hold = hold })
	release = sync.OnceFunc(func() { close(hold) })
	w.t.Cleanup(release)
	return release
}

// awaitWrite waits until a session has taken up the last command of its request.
func (k taking) awaitWrite() {
	name, _, _ := strings.Cut(k.lines[len(k.lines)-1], " ")
	eventually(k.t, "a session that is busy with "+name, func() bool { return k.session.Gauges.Last.Load().Name == name })
}

// A reply that its client has read is delivered, however the connection ends and although the
// client's kernel has not acknowledged it yet.
func TestReadRepliesStayDelivered(t *testing.T) {
	t.Parallel()
	onPaths(t, allPaths, Options{}, func(t *testing.T, w *workplace) {
		ends := append([]hangUp{
			{name: "half-close", prepare: func(k *worker) func() { return func() { k.socket.CloseWrite() } }},
			{name: "CLIENT KILL", prepare: func(k *worker) func() { return func() { w.clientKill(k) } }},
			{name: "CLIENT KILL and reset", prepare: func(k *worker) func() { return func() { w.clientKill(k); k.reset() } }},
		}, hangUps...)
		for _, end := range ends {
			for _, r := range popRequests {
				k := w.prepare(r)
				hangUp := end.prepare(k.worker)
				k.request()
				k.readReplies()
				hangUp()
				defer w.expectLeft(k, end.name, r.left)
			}
		}
	})
}

// A client that half-closes after its request still reads the reply, and may then reset.
func TestHalfClosedClientGetsItsReply(t *testing.T) {
	t.Parallel()
	onPaths(t, allPaths, Options{}, func(t *testing.T, w *workplace) {
		for _, end := range hangUps[:2] {
			for _, r := range popRequests {
				k := w.prepare(r)
				release := w.holdWrites()
				k.request()
				k.awaitWrite()
				must(t, k.socket.CloseWrite())
				k.awaitHangUp()
				release()
				k.readReplies()
				end.prepare(k.worker)()
				defer w.expectLeft(k, "half-close and "+end.name, r.left)
			}
		}
	})
}

// A client that times out and ends its connection before the reply is sent never gets it.
func TestRepliesToGoneClientsReturn(t *testing.T) {
	t.Parallel()
	onPaths(t, allPaths, Options{}, func(t *testing.T, w *workplace) {
		for _, end := range hangUps {
			for _, r := range popRequests {
				k := w.prepare(r)
				hangUp := end.prepare(k.worker)
				release := w.holdWrites()
				k.request()
				k.awaitWrite()
				hangUp()
				k.awaitHangUp()
				release()
				want := "a b c"
				if w.path.proxy && !end.resets {
					want = r.left // the proxy takes the reply, as it would for a half-closed client
				}
				defer w.expectLeft(k, end.name, want)
			}
		}
	})
}

// A worker that waits is served by a push, and closes its connection at once. Only a reset could bring the job back.
func TestWokenWorkerCloses(t *testing.T) {
	t.Parallel()
	onPaths(t, allPaths, Options{}, func(t *testing.T, w *workplace) {
		k := w.connect()
		k.send("BRPOP jobs 0\r\n")
		w.awaitBlocked(1)
		w.admin.send("LPUSH jobs a\r\n")
		k.expect("*2\r\n$4\r\njobs\r\n$1\r\na\r\n")
		k.Close()
		w.admin.expect(":1\r\n")
		if w.awaitOutcome(k); w.elements("jobs") != "" {
			t.Error("the job is in the list again")
		}
	})
}

// Jedis closes with a reset. With a connection for each pop it takes each job once.
func TestConnectionPerPop(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t, path{}, Options{})
	jobs := random.Size(20, 2000)
	for i := range jobs {
		w.admin.value(fmt.Sprint("LPUSH jobs ", i))
	}
	var workers []*worker
	for i := range jobs {
		k := w.connect()
		if v := k.value("RPOP jobs"); v.Str != fmt.Sprint(i) {
			t.Fatalf("pop %d gave %v", i, v)
		}
		k.reset()
		workers = append(workers, k)
	}
	if w.awaitOutcome(workers...); w.elements("jobs") != "" {
		t.Errorf("left: %s", w.elements("jobs"))
	}
}

// A reply that waits in the client's kernel can be read after the server has closed the connection.
func TestIdleTimeoutKeepsRepliesDelivered(t *testing.T) {
	t.Parallel()
	var checks []func()
	for _, p := range allPaths {
		w := newWorkplace(t, p, Options{})
		k := w.prepare(popRequests[0])
		k.request()
		eventually(t, "the pop", func() bool { return w.elements(k.key) == k.left })
		w.admin.ask("CONFIG SET timeout 1", "+OK\r\n")
		checks = append(checks, func() {
			w.awaitOutcome(k.worker)
			k.readReplies()
			w.write("SETTINGS|SET", "timeout", "0")
			w.admin = dial(t, w.redis)
			w.expectLeft(k, p.name, k.left)
		})
	}
	for _, check := range checks {
		check()
	}
}

// The server ends a connection in the middle of a long pipeline, which its client does not read
// until later. All jobs return, because a library would discard those that it has.
func TestStalledPipelineReturns(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*workplace, *worker){
		"CLIENT KILL":   (*workplace).clientKill,
		"write timeout": func(*workplace, *worker) {},
		"deleted user":  func(w *workplace, _ *worker) { w.admin.ask("ACL DELUSER ann", ":1\r\n") },
		"shutdown out of time": func(w *workplace, _ *worker) {
			ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
			defer cancel()
			w.Shutdown(ctx)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			opts := Options{}
			if name == "write timeout" {
				opts.WriteTimeout = time.Second
			}
			var all sync.WaitGroup
			for _, p := range allPaths { // they spend their time waiting, so they do not queue for -parallel
				all.Go(func() { t.Run(p.name, func(t *testing.T) { stallPipeline(t, newWorkplace(t, p, opts), end) }) })
			}
			all.Wait()
		})
	}
}

func stallPipeline(t *testing.T, w *workplace, end func(*workplace, *worker)) {
	const jobs = 1000
	job := func(i int) string { return fmt.Sprintf("%01000d", i) }
	push := []string{"RPUSH", "jobs"}
	for i := range jobs {
		push = append(push, job(i))
	}
	w.admin.sendWords(push...)
	w.admin.next()
	w.admin.ask("ACL SETUSER ann on nopass ~* +@all", "+OK\r\n")
	k := w.connect()
	k.ask("AUTH ann x", "+OK\r\n")
	control(t, k.session.Net, func(fd int) error { return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUF, 100<<10) })
	length := func() int { // without a connection, since the server may have stopped
		v, err := w.node.Read(t.Context(), fsm.Request{Command: fsm.Lookup("LLEN"), Args: [][]byte{nil, []byte("jobs")}}, false)
		must(t, err)
		return int(v.Int)
	}
	k.send(strings.Repeat("LPOP jobs\r\n", jobs))
	eventually(t, "all jobs are popped, or the write has timed out", func() bool { return length() == 0 || w.conns.Find(k.session.ID) == nil })
	end(w, k)
	if w.path.proxy { // it may have taken everything, and then nothing times out
		k.socket.CloseWrite()
	}
	w.awaitOutcome(k)
	got := 0
	for v, err := k.Conn.Receive(); err == nil; v, err = k.Conn.Receive() {
		if v.Str != job(got) {
			t.Fatalf("reply %d is %.20v", got, v)
		}
		got++
	}
	if left := length(); left != jobs && (!w.path.proxy || got != jobs || left != 0) {
		t.Errorf("of %d jobs the client has %d, and the list %d", jobs, got, left)
	}
}

// The state protects only so many bytes of pops. Workers that are frozen must not take more jobs than the memory
// for clients allows, even if the kernel accepts their replies, and must give way to one that reads.
func TestFrozenWorkersGiveWay(t *testing.T) {
	t.Parallel()
	const jobs, size = 8, 300 << 10
	onPaths(t, directPaths, Options{ClientMemory: 2 * replyCopies * size, WriteTimeout: 2 * time.Second}, func(t *testing.T, w *workplace) {
		for range jobs {
			w.admin.sendWords("RPUSH", "jobs", strings.Repeat("x", size))
			w.admin.next()
		}
		for range jobs {
			k := w.connect()
			control(t, k.socket, func(fd int) error { return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, 16<<10) })
			control(t, k.session.Net, func(fd int) error { return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUF, size) })
			k.send("LPOP jobs\r\n")
			eventually(t, "a pop or a wait", func() bool { return k.session.Out.Marked() || k.session.Usage.Waits() || k.session.Usage.Ended() })
		}
		live := w.connect()
		live.SetDeadline(time.Now().Add(time.Minute))
		live.send("LPOP jobs\r\n")
		if v := live.next(); len(v.Str) != size {
			t.Errorf("a worker that reads got %.20v", v)
		}
		eventually(t, "a job that returns", func() bool { return w.pops.Returned() > 0 })
	})
}

// Replies that the network drops return, whichever side ends the connection.
func TestDroppedRepliesReturn(t *testing.T) {
	t.Parallel()
	onPaths(t, directPaths, Options{}, func(t *testing.T, w *workplace) {
		for name, end := range map[string]func(*worker){
			"close":       func(k *worker) { k.Close() },
			"CLIENT KILL": w.clientKill,
			"reset after a retransmission": func(k *worker) {
				eventually(t, "a retransmission timeout", func() (missed bool) {
					control(t, k.session.Net, func(fd int) error {
						info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
						missed = err == nil && info.Retransmits > 0
						return err
					})
					return missed
				})
				k.reset()
			},
		} {
			k := w.prepare(popRequests[0])
			load.Vanish(k.socket)
			k.request()
			eventually(t, "the pop", func() bool { return w.elements(k.key) == k.left })
			end(k.worker)
			defer w.expectLeft(k, name, "a b c")
		}
	})
}

// They also return if neither side ends it.
func TestDroppedRepliesTimeOut(t *testing.T) {
	t.Parallel()
	onPaths(t, directPaths, Options{WriteTimeout: 2 * time.Second}, func(t *testing.T, w *workplace) {
		k := w.prepare(popRequests[0])
		before := w.logged()
		load.Vanish(k.socket)
		k.request()
		eventually(t, "the pop", func() bool { return w.logged() > before }) // its job may be back already
		w.expectLeft(k, "silence", "a b c")
	})
}

// An opaqueConn is a TCP connection on which every ioctl fails, as SIOCOUTQ does under gVisor.
type opaqueConn struct {
	*net.TCPConn
	null *os.File
}

func (c opaqueConn) SyscallConn() (syscall.RawConn, error) { return c.null.SyscallConn() }

type opaqueListener struct {
	net.Listener
	null *os.File
}

func (l opaqueListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return opaqueConn{conn.(*net.TCPConn), l.null}, nil
}

func TestKernelThatCannotTell(t *testing.T) {
	t.Parallel()
	null, err := os.Open(os.DevNull)
	must(t, err)
	t.Cleanup(func() { null.Close() })
	var log strings.Builder // the handler serializes its writes, and they are over when it is read
	opaque := path{tls: true, wrap: func(l net.Listener) net.Listener { return opaqueListener{l, null} }}
	w := newWorkplace(t, opaque, Options{Log: slog.New(slog.NewTextHandler(&log, nil))})
	for _, r := range popRequests {
		k := w.prepare(r)
		k.request()
		k.readReplies()
		k.Close()
		w.expectLeft(k, "close", r.left)
	}
	if n := strings.Count(log.String(), "does not report which replies"); n != 1 {
		t.Errorf("%d warnings in %q", n, log.String())
	}
}

// Nothing returns what these remove, so they must not run for a client that has timed out in line.
func TestAbandonedTakesDoNotRun(t *testing.T) {
	t.Parallel()
	const size = 2 << 20
	onPaths(t, directPaths, Options{ClientMemory: size}, func(t *testing.T, w *workplace) {
		for _, key := range []string{"slow", "slow", "jobs", "jobs"} {
			w.admin.sendWords("RPUSH", key, strings.Repeat("x", size))
			w.admin.next()
		}
		const take = "MULTI\r\nLRANGE jobs 0 0\r\nLTRIM jobs 1 -1\r\nEXEC\r\n"
		w.admin.exchange(take, 4)
		eventually(t, "free memory", func() bool { return w.usage.Bytes() == 0 })
		slow, k := w.connect(), w.connect()
		control(t, slow.socket, func(fd int) error { return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, 16<<10) })
		slow.send("LPOP slow 2\r\n")
		eventually(t, "a pop", slow.session.Out.Keeps)
		k.send(take)
		eventually(t, "a wait", k.session.Usage.Waits)
		k.socket.Close()
		time.Sleep(client.LeftPoll)
		slow.socket.Close()
		eventually(t, "the session's end", func() bool { return w.conns.Find(k.session.ID) == nil })
		w.admin.ask("LLEN jobs", ":1\r\n")
	})
}

// The client discards what it has popped when it gives up on a later command that blocks.
func TestPopBeforeBlockingReturns(t *testing.T) {
	t.Parallel()
	onPaths(t, directPaths, Options{}, func(t *testing.T, w *workplace) {
		for _, r := range popRequests {
			for _, rest := range []string{"BLPOP none 0", "INCR n\r\nXREAD BLOCK 0 STREAMS none $", strings.Repeat("BLPOP none 0\r\n", 5000)} {
				k := w.prepare(r)
				k.send(strings.ReplaceAll(strings.Join(k.lines, "\r\n"), "$key", k.key) + "\r\n" + rest + "\r\n")
				k.readReplies()
				eventually(t, "a wait", func() bool { return k.session.Blocked.Load() != nil })
				k.socket.Close()
				w.expectLeft(k, rest[:12], "a b c")
			}
		}
	})
}

// An error makes libraries discard the other replies, too.
func TestRefusedPopReturnsPipeline(t *testing.T) {
	t.Parallel()
	onPaths(t, directPaths[:1], Options{}, func(t *testing.T, w *workplace) {
		w.admin.ask(`EVAL "for i = 1, 3000 do redis.call('RPUSH', 'long', unpack({('x'):rep(100):byte(1, -1)})) end return 1" 0`, ":1\r\n")
		w.admin.ask("CONFIG SET work-memory 16mb", "+OK\r\n")
		for _, r := range popRequests {
			for _, at := range []int{0, len(r.lines)} {
				k := w.prepare(r)
				k.lines = slices.Insert(slices.Clone(r.lines), at, "LPOP long 300000")
				k.request()
				for i := range k.lines {
					if v := k.next(); v.IsError() != (i == at) {
						t.Fatalf("%q: %.80v", k.lines, v.Str)
					}
				}
				k.socket.Close()
				w.awaitOutcome(k.worker)
				if left := w.elements(k.key); len(left) != len("a b c") {
					t.Errorf("%q: the key holds %q", k.lines, left)
				}
			}
		}
	})
}
