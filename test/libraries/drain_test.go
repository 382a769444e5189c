//go:build libraries && linux

package libraries

import (
	"context"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sys/unix"

	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/internal/confine"
	"github.com/trivetdb/trivet/test/raw"
)

// A shortage is a way for a cluster to be full.
type shortage struct {
	name    string
	refusal string  // part of the error
	routes  []route // on which TestDrain runs every library
	jobSize int     // the least that a job with a key of its own takes of what is short
	// start returns a cluster, and a function that makes it full.
	start func(t *testing.T, nodes int) (c *cluster.Cluster, fill func())
}

var shortages = []shortage{
	{"disk", "No space left on device", []route{direct}, 64, clusterOnVolume},             // it has its ID twice
	{"memory", "command not allowed when used memory", routes, 10, clusterInLittleMemory}, // the pinned part of a key
}

// delay is how long each job waits that is added beyond a limit, if a node cannot tell who sends it.
const delay = 500 * time.Millisecond

var madeUp = library{
	name: "made-up", install: python("madeup"), produce: script,
	workers: func(tools toolset, _ string, _ []string) [][]string {
		app := []string{tools.bin("python"), tools.file("app.py")}
		return [][]string{slices.Concat(app, []string{"work"}), slices.Concat(app, []string{"schedule"})}
	},
}

// eachBacklog runs a test in parallel for each route, and each library that keeps a backlog.
func eachBacklog(t *testing.T, routes []route, test func(*testing.T, route, library)) {
	for _, r := range routes {
		for _, l := range slices.Concat(libraries, []library{laravel("phpredis"), laravel("predis"), madeUp}) {
			if l.name == taskiqPubSub.name {
				continue
			}
			t.Run(r.name+"/"+l.name, func(t *testing.T) {
				t.Parallel()
				test(t, r, l)
			})
		}
	}
}

// An overload is a scenario in which workers start on a backlog that is over some limit.
type overload struct {
	*scenario
	refusal string // part of the limit's error
	entry   string // the address for producers
}

// newOverload builds a backlog of all kinds of jobs. No worker runs yet.
func newOverload(t *testing.T, c *cluster.Cluster, r route, l library, refusal string) *overload {
	t.Helper()
	workers, producers := r.open(t, c)
	s := &scenario{t: t, library: l, mode: url, dir: t.TempDir(), cluster: c, home: c.Settled(), only: workers, tools: l.install(t, url)}
	s.env = append(s.environment(), s.tools.env...)
	s.produce("JOBS=40", "PAUSE=0", "NO_RESULTS=yes", "STOP="+s.dir, "NODES="+producers)
	if status := s.producers[0].ends(patience); status != 0 {
		t.Fatalf("the first producer ended with status %d", status)
	}
	if r.renamed {
		for _, key := range raw.Connect(t, s.home.Redis).Do("KEYS", "*").Elems {
			if slices.ContainsFunc(keyWords, func(word string) bool { return strings.Contains(key.Str, word) }) {
				t.Fatalf("the key %q is not renamed", key.Str)
			}
		}
	}
	return &overload{s, refusal, producers}
}

// A flood is a producer that adds plain jobs as fast as it can.
type flood struct {
	*process
	ledger *ledger
	stop   string // once this file exists, it ends after its next accepted job
}

func (o *overload) flood() flood {
	stop := filepath.Join(o.t.TempDir(), "stop")
	o.produce("JOBS=1", "STEADY=yes", "NO_RESULTS=yes", "NODES="+o.entry, "STOP="+stop)
	return flood{o.producers[len(o.producers)-1], &o.ledger, stop}
}

func (f flood) accepted() int { return f.count(slices.Values(f.ledger.made)) }
func (f flood) refused() int  { return f.count(maps.Keys(f.ledger.unsure)) }

func (f flood) count(jobs iter.Seq[string]) (n int) {
	for job := range jobs {
		if strings.HasPrefix(job, f.name+"-") {
			n++
		}
	}
	return n
}

// answered waits until a flood has had so many more replies, of either kind.
func (o *overload) answered(f flood, more int) {
	o.t.Helper()
	o.ledger.follow(o.t, o.dir)
	want := f.accepted() + f.refused() + more
	o.until(f.name+" is answered", func(*ledger) bool { return f.accepted()+f.refused() >= want })
}

// startWorkers starts the first and the last of the library's workers, which differ most.
func (o *overload) startWorkers() {
	all := o.library.workers(o.tools, o.mode, o.nodes())
	o.workers = []*process{o.start("worker1", all[0]), o.start("worker2", all[len(all)-1])}
}

// ran waits until all jobs have run that a producer, or any if the name is empty, was told are accepted.
func (o *overload) ran(producer string) {
	o.t.Helper()
	o.until("the accepted jobs have run", func(l *ledger) bool {
		if line := o.complaint(); line != "" {
			o.t.Fatalf("a worker was refused: %s", line)
		}
		return !slices.ContainsFunc(l.missing(), func(job string) bool { return strings.HasPrefix(job, producer) })
	})
}

// finish stops the workers once all jobs have run, and checks that each ran once and no refused one did.
func (o *overload) finish() {
	o.t.Helper()
	o.ran("")
	o.stopWorkers()
	if line := o.complaint(); line != "" {
		o.t.Errorf("a worker was refused: %s", line)
	}
	o.workers = nil
	end := read(o.t, o.dir)
	o.t.Logf("%d jobs ran, %d failed once as told, %d were refused", len(end.runs), len(end.fails), len(end.unsure))
	swept := o.library.name == saq.name // a worker that starts may sweep the job that another has just taken
	if len(end.repeated()) > 0 && !swept || len(end.wrong) > 0 {
		o.t.Errorf("ran twice: %.300q; wrong: %.300q", end.repeated(), end.wrong)
	}
	for job, why := range end.unsure {
		if end.runs[job] > 0 || !strings.Contains(why, o.refusal) && !strings.HasPrefix(why, "SendTaskError") { // taskiq hides the cause
			o.t.Fatalf("%s ran %d times after the error %q", job, end.runs[job], why)
		}
	}
	o.cluster.SameState()
}

// TestDrain builds a backlog without workers, and makes the cluster full. Workers that start then must run
// all of it, with its retries and chains. A producer is refused all the while, or slowed if it could be a worker.
func TestDrain(t *testing.T) {
	for _, short := range shortages {
		t.Run(short.name, func(t *testing.T) {
			eachBacklog(t, short.routes, func(t *testing.T, r route, l library) { drainFull(t, short, r, l) })
		})
	}
}

// moves returns how many of a producer's jobs may count as moved, which no limit refuses. A push of dramatiq
// sometimes also removes dead processes from a sorted set, and a test leaves four.
func moves(l library) int {
	if l.name == dramatiq.name {
		return 4
	}
	return 0
}

// passes returns how many of a producer's jobs a full cluster may take for other data, of which a connection may store 16 KiB.
// So it does with arq's short sorted set of IDs, and with streaQ's stream until a worker gives it a group.
func (s shortage) passes(l library) int {
	if l.name == arq.name || l.name == streaq.name {
		return 16 << 10 / s.jobSize
	}
	return moves(l)
}

func drainFull(t *testing.T, short shortage, r route, l library) {
	c, fill := short.start(t, r.nodes)
	o := newOverload(t, c, r, l, short.refusal)
	fill()
	f := o.flood()
	o.until("a producer is refused", func(*ledger) bool { return f.refused() > 0 || f.accepted() > short.passes(l) })
	admin := raw.Connect(t, o.home.Redis)
	keys, before := admin.Do("DBSIZE").Int, f.accepted()
	o.answered(f, 4)
	if left := admin.Do("DBSIZE").Int - keys; left > 0 && f.accepted() == before || f.accepted() > short.passes(l) {
		t.Fatalf("before any worker has started, %d jobs were accepted, and there are %d more keys", f.accepted(), left)
	}

	began := time.Now()
	o.startWorkers()
	o.ran("producer1-")
	o.answered(f, 4) // the cluster is still full
	if r.shared() {
		// If it were killed, the job that it waits for could reach a worker that is stopping, and so come twice.
		if err := os.WriteFile(f.stop, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	} else {
		f.cmd.Process.Kill()
	}
	f.ends(patience)
	o.producers = nil // or its end would count as a crash
	accepted, took := f.accepted(), time.Since(began)
	switch {
	case !r.shared() && accepted > short.passes(l):
		t.Errorf("%d jobs of a producer were accepted", accepted)
	case r.shared() && (accepted == before || accepted > int(took/delay)+1+short.passes(l) && l.name != arq.name):
		t.Errorf("%d jobs from the workers' address were accepted in %v", accepted, took)
	}
	o.finish()
}

// TestDrainPaused resumes a queue in a full cluster, from a host without workers.
func TestDrainPaused(t *testing.T) {
	for _, l := range actionLibraries {
		if !l.pauses {
			continue
		}
		t.Run(l.name, func(t *testing.T) {
			c, fill := clusterInLittleMemory(t, 3)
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

// harmless matches the refusals that a library's workers get over, before their address has taken a job.
var harmless = map[string]*regexp.Regexp{
	// They greet each other through lists, and log a traceback if they cannot.
	celery.name: regexp.MustCompile(`(?m)^redis\.exceptions\..*|Control command error.*`),
	// Its script pushes due jobs without removing them from their sorted set. It is rolled back, and runs each second.
	saq.name: regexp.MustCompile(`, in schedule\n( .*\n)*redis\.exceptions\..*`),
}

// complaint returns a line in which a worker has logged a refusal, or "".
func (o *overload) complaint() string {
	for _, w := range o.workers {
		text, err := os.ReadFile(w.log)
		if err != nil {
			o.t.Fatal(err)
		}
		if excused := harmless[o.library.name]; excused != nil {
			text = excused.ReplaceAll(text, nil)
		}
		for line := range strings.Lines(string(text)) {
			if strings.Contains(line, o.refusal) {
				return w.name + ": " + line
			}
		}
	}
	return ""
}

// clusterOnVolume runs nodes on one file system. Filling it leaves each node the rest of its
// current log segment, and a little for other files.
func clusterOnVolume(t *testing.T, nodes int) (*cluster.Cluster, func()) {
	t.Helper()
	dir := confine.NewVolume(t, 2048).Dir
	c := cluster.New(t, "--on-follower", "forward")
	for i := range nodes {
		c.Add("--bootstrap-expect", strconv.Itoa(nodes), "--data", filepath.Join(dir, strconv.Itoa(i))).Start()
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

// clusterInLittleMemory runs nodes with a memory limit. Filling it adds long keys, which stay in
// memory, until there are so many that draining does not get below the limit.
func clusterInLittleMemory(t *testing.T, nodes int) (*cluster.Cluster, func()) {
	t.Helper()
	const memory = 128 << 20
	c := cluster.New(t, "--on-follower", "forward")
	for range nodes {
		n := c.Add("--bootstrap-expect", strconv.Itoa(nodes))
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
