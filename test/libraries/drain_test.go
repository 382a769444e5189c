//go:build libraries && linux

package libraries

import (
	"context"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sys/unix"

	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/internal/confine"
)

// A shortage is a way for a cluster to be full.
type shortage struct {
	name    string
	refusal string // part of the error
	// start returns a cluster, and a function that makes it full.
	start func(t *testing.T) (c *cluster.Cluster, fill func())
}

var shortages = []shortage{
	{"disk", "No space left on device", clusterOnVolume},
	{"memory", "command not allowed when used memory", clusterInLittleMemory},
}

// TestDrain builds a backlog without workers, and makes the cluster full. Workers that start then
// must run all of it, with its retries and chains, while a producer on another host keeps being refused.
func TestDrain(t *testing.T) {
	for _, short := range shortages {
		for _, l := range libraries {
			if l.name == taskiqPubSub.name { // it keeps no backlog
				continue
			}
			t.Run(short.name+"/"+l.name, func(t *testing.T) { drainFull(t, short, l) })
		}
	}
}

func drainFull(t *testing.T, short shortage, l library) {
	tools := l.install(t, url)
	c, fill := short.start(t)
	s := newScenario(t, c, l, url, tools)
	backlog := []string{"JOBS=200", "PAUSE=0", "NO_RESULTS=yes", "STOP=" + s.dir}
	if l.name == sidekiq.name || l.name == asynq.name {
		backlog = append(backlog, "STEADY=yes")
	}
	s.produce(backlog...)
	if status := s.producers[0].ends(patience); status != 0 {
		t.Fatalf("the first producer ended with status %d", status)
	}
	// A push of dramatiq that also removes a dead process from a sorted set counts as a move.
	passes := 0
	if l.name == dramatiq.name {
		passes = 2
	}
	accepted := func(l *ledger) bool {
		return len(slices.DeleteFunc(slices.Clone(l.made), func(job string) bool { return !strings.HasPrefix(job, "producer2-") })) > passes
	}

	fill()
	s.produce("JOBS=1", "STEADY=yes", "NO_RESULTS=yes", "NODES="+fromOtherHost(t, s.home.Redis))
	s.until("a producer is refused", func(l *ledger) bool { return len(l.unsure) > 0 || accepted(l) })
	client := s.home.Client()
	defer client.Close()
	keys, refused := client.DBSize(t.Context()).Val(), len(s.ledger.unsure)
	s.until("it is refused again", func(l *ledger) bool { return len(l.unsure) > refused+3 || accepted(l) })
	if now := client.DBSize(t.Context()).Val(); now > keys {
		t.Errorf("refused jobs have left %d keys", now-keys)
	}

	if l.name == celery.name || l.name == huey.name { // their retries and chains look like this producer's jobs
		s.produce("JOBS=1", "STEADY=yes")
	}
	s.work()
	s.until("the backlog has run", func(l *ledger) bool { return len(l.missing()) == 0 || s.complaint(short) != "" })
	refused = len(s.ledger.unsure)
	s.until("the cluster is still full", func(l *ledger) bool { return len(l.unsure) > refused || accepted(l) })
	for _, p := range s.producers[1:] {
		p.cmd.Process.Signal(syscall.SIGKILL)
		p.ends(patience)
	}
	s.producers = s.producers[:1] // or their end would count as a crash
	s.until("all that was accepted has run", func(l *ledger) bool { return len(l.missing()) == 0 || s.complaint(short) != "" })
	s.stopWorkers()

	end := read(t, s.dir)
	t.Logf("%d jobs ran, %d failed once as told, %d were refused", len(end.runs), len(end.fails), len(end.unsure))
	registry := l.name == arq.name // a short sorted set of IDs counts as one, and takes them until its share is used
	swept := l.name == saq.name    // a worker that starts may sweep the job that another has just taken
	if accepted(end) && !registry || len(end.repeated()) > 0 && !swept || len(end.wrong) > 0 {
		t.Errorf("accepted from another host: %t; ran twice: %.300q; wrong: %.300q", accepted(end), end.repeated(), end.wrong)
	}
	for job, why := range end.unsure {
		if end.runs[job] > 0 || !strings.Contains(why, short.refusal) && !strings.HasPrefix(why, "SendTaskError") { // taskiq hides the cause
			t.Fatalf("%s ran %d times after the error %q", job, end.runs[job], why)
		}
	}
	if line := s.complaint(short); line != "" {
		t.Errorf("a worker was refused: %s", line)
	}
	c.SameState()
}

// TestDrainWithoutHosts gives each of the workers' connections an address of its own, so a node has only the
// requests to go by. That is also all it has if producers on the workers' host have borrowed what they can.
func TestDrainWithoutHosts(t *testing.T) {
	short := shortages[1]
	for _, l := range []library{celery, sidekiq, taskiqList, taskiqStream} {
		t.Run(l.name, func(t *testing.T) {
			tools := l.install(t, url)
			c, fill := short.start(t)
			s := newScenario(t, c, l, url, tools)
			s.produce("JOBS=200", "PAUSE=0", "NO_RESULTS=yes", "STOP="+s.dir)
			if status := s.producers[0].ends(patience); status != 0 {
				t.Fatalf("the producer ended with status %d", status)
			}
			fill()
			var hosts atomic.Int32
			s.env = append(s.env, "NODES="+relayFrom(t, s.home.Redis, func() net.IP { return net.IPv4(127, 0, 1, byte(hosts.Add(1))) }))
			s.work()
			s.until("the backlog has run", func(l *ledger) bool { return len(l.missing()) == 0 || s.complaint(short) != "" })
			s.stopWorkers()
			if line := s.complaint(short); line != "" || len(s.ledger.fails) == 0 || hosts.Load() < 2 {
				t.Errorf("%d jobs were retried, on %d connections; refused: %s", len(s.ledger.fails), hosts.Load(), line)
			}
		})
	}
}

// TestDrainPaused resumes a queue in a full cluster, from a host without workers.
func TestDrainPaused(t *testing.T) {
	for _, l := range actionLibraries {
		if !l.pauses {
			continue
		}
		t.Run(l.name, func(t *testing.T) {
			c, fill := clusterInLittleMemory(t)
			a := connectActionTestTo(t, l, c)
			a.ask("add")
			a.ask("pause")
			fill()
			a.act(queues.Resume, "")
			a.expect(jobCounts{Waiting: 1})
			a.act(queues.Pause, "")
			a.expect(jobCounts{Waiting: 1, Paused: true})
			if strings.HasPrefix(l.name, "bullmq") {
				a.ask("resume")
				a.expect(jobCounts{Waiting: 1})
			}
			if err := a.redis.LPush(t.Context(), "other", "job").Err(); !redis.HasErrorPrefix(err, "OOM") {
				t.Errorf("a producer on that host: %v", err)
			}
		})
	}
}

func fromOtherHost(t *testing.T, node string) string {
	return relayFrom(t, node, func() net.IP { return net.IPv4(127, 0, 0, 2) })
}

// relayFrom returns the address of a relay to a node, whose connections come from other loopback addresses.
func relayFrom(t *testing.T, node string, source func() net.IP) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	relay := func(to, from net.Conn) {
		io.Copy(to, from)
		to.Close()
	}
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: source()}}
			if server, err := dialer.Dial("tcp", node); err == nil {
				go relay(server, client)
				go relay(client, server)
			} else {
				client.Close()
			}
		}
	}()
	return l.Addr().String()
}

// harmless matches the refusals that workers get over. Celery's workers greet each other through
// lists, and log a traceback if they cannot. asynq's first heartbeat may come before a job is taken, and
// it may aggregate a group on a connection that has taken none.
var harmless = regexp.MustCompile(`Control command error|^redis\.exceptions\.|Failed to write server state|` + refusedAggregation.String())

var refusedAggregation = regexp.MustCompile(`Failed to enqueue aggregated task.*QUEUEFULL`)

// complaint returns a line in which a worker has logged a refusal, or "".
func (s *scenario) complaint(short shortage) string {
	return s.logged(func(line string) bool { return strings.Contains(line, short.refusal) && !harmless.MatchString(line) })
}

// logged returns a matching line from a worker's log, or "".
func (s *scenario) logged(match func(line string) bool) string {
	for _, w := range s.workers {
		text, err := os.ReadFile(w.log)
		if err != nil {
			s.t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			if match(line) {
				return w.name + ": " + line
			}
		}
	}
	return ""
}

// clusterOnVolume runs three nodes on one file system. Filling it leaves each node the rest of its
// current log segment, and a little for other files.
func clusterOnVolume(t *testing.T) (*cluster.Cluster, func()) {
	t.Helper()
	dir := confine.NewVolume(t, 2048).Dir
	c := cluster.New(t, "--on-follower", "forward")
	for _, name := range []string{"a", "b", "c"} {
		c.Add("--bootstrap-expect", "3", "--data", filepath.Join(dir, name)).Start()
	}
	c.Leveled()
	return c, func() {
		for _, n := range c.Nodes {
			n.Stop()
		}
		// Writing until the spare segments are used up would take much longer.
		command(t, dir, "sh", "-c", "rm -f */wal/spare; sync -f .")
		fillVolume(t, dir, 16<<20)
		for _, n := range c.Nodes {
			n.Start()
		}
		c.Settled()
		c.Until("all nodes refuse producers", time.Minute, func(ctx context.Context) bool {
			return !slices.ContainsFunc(c.Nodes, func(n *cluster.Node) bool { return !refuses(ctx, n) })
		})
	}
}

// clusterInLittleMemory runs three nodes with a memory limit. Filling it adds long keys, which stay in
// memory, until there are so many that draining does not get below the limit.
func clusterInLittleMemory(t *testing.T) (*cluster.Cluster, func()) {
	t.Helper()
	const memory = 128 << 20
	c := cluster.New(t, "--on-follower", "forward")
	for range 3 {
		n := c.Add("--bootstrap-expect", "3")
		n.Through = []string{"env", "GOMEMLIMIT=" + strconv.Itoa(memory)}
		n.Start()
	}
	c.Leveled()
	return c, func() {
		client := c.Settled().Client()
		defer client.Close()
		batch := func(first, n int) (keys []string, err error) {
			var pairs []any
			for i := first; i < first+n; i++ {
				key := strconv.Itoa(i) + strings.Repeat("k", 32<<10)
				keys, pairs = append(keys, key), append(pairs, key, "")
			}
			return keys, client.MSet(t.Context(), pairs...).Err()
		}
		const size = 32
		var last []string
		for first := 0; ; first += size {
			keys, err := batch(first, size)
			if err == nil && first<<15 < memory {
				last = keys
				continue
			}
			if err == nil || !strings.HasPrefix(err.Error(), "OOM") {
				t.Fatalf("after %d keys: %v", first, err)
			}
			// One write may cross the limit by a 32nd, which is two batches.
			client.Del(t.Context(), last...)
			if _, err := batch(first, size*7/4); err != nil {
				t.Fatal(err)
			}
			return
		}
	}
}

// refuses reports whether both a node and the replicated state refuse a push for lack of space.
func refuses(ctx context.Context, n *cluster.Node) bool {
	const code = "MISCONF"
	client := n.Client()
	defer client.Close()
	plain := client.LPush(ctx, "probe", "x").Err()
	script := client.Eval(ctx, "return redis.call('LPUSH', 'probe', 'x')", nil).Err()
	return plain != nil && script != nil && strings.HasPrefix(plain.Error(), code) && strings.HasPrefix(script.Error(), code)
}

// fillVolume allocates all but some bytes of a file system.
func fillVolume(t *testing.T, dir string, leave int64) {
	t.Helper()
	var fs unix.Statfs_t
	f, err := os.Create(filepath.Join(dir, "filler"))
	if err == nil {
		defer f.Close()
		err = unix.Statfs(dir, &fs)
	}
	if err == nil {
		err = unix.Fallocate(int(f.Fd()), 0, 0, int64(fs.Bavail)*int64(fs.Bsize)-leave)
	}
	if err != nil {
		t.Fatal(err)
	}
}
