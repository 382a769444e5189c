//go:build redis

package redis

import (
	"context"
	"flag"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/grammar"
	"github.com/trivetdb/trivet/test/reference"
)

var otherServers = flag.String("servers", "", "paths of more servers that the tests of replication use, separated by commas")

// eachServer runs a subtest for the reference and for each of -servers, with its name and version, such as "Redis 7.2".
func eachServer(t *testing.T, run func(t *testing.T, program, version string)) {
	for program := range strings.SplitSeq(strings.TrimSuffix(reference.Server(t)+","+*otherServers, ","), ",") {
		out, err := exec.Command(program, "--version").Output()
		name, number, ok := strings.Cut(string(out), " server v=")
		if err != nil || !ok {
			t.Fatalf("%s --version: %q, %v", program, out, err)
		}
		version := name + " " + strings.Join(strings.SplitN(number, ".", 3)[:2], ".")
		t.Run(version, func(t *testing.T) { run(t, program, version) })
	}
}

// noDelay has a Redis end waits on time, which it does only at its next tick.
const noDelay = "hz 500"

func (c *client) must(args ...string) string {
	c.t.Helper()
	v := c.do(args...)
	if v.IsError() {
		c.t.Fatalf("%.200q: %s", args, v.Str)
	}
	return v.Str
}

func (c *client) info(field string) string {
	c.t.Helper()
	_, rest, _ := strings.Cut(c.must("INFO"), "\n"+field+":")
	text, _, _ := strings.Cut(rest, "\r")
	return text
}

func (c *client) replicaOf(addr string) {
	c.t.Helper()
	host, port, _ := net.SplitHostPort(addr)
	c.must("REPLICAOF", host, port)
}

// awaitCopy waits until replicas have all that their primary has now.
func awaitCopy(c *cluster.Cluster, primary *client, replicas ...*client) {
	primary.t.Helper()
	mark := strconv.FormatInt(time.Now().UnixNano(), 10)
	primary.must("SET", "mark", mark)
	for _, replica := range replicas {
		c.Until("the replica has caught up", time.Minute, func(context.Context) bool {
			if replica.info("link_state") == "stopped" {
				replica.t.Fatal(replica.info("link_detail"))
			}
			return replica.do("GET", "mark").Str == mark
		})
	}
}

// trivet runs the command line against a cluster, and returns all that it has printed.
func trivet(t *testing.T, status int, addr string, args ...string) string {
	t.Helper()
	out, errs, got := cluster.Run(t, append(args, "--addr", addr)...)
	if got != status {
		t.Fatalf("trivet %q: status %d, want %d\n%s%s", args, got, status, out, errs)
	}
	return out + errs
}

func wantText(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("got %q, want %q in it", got, want)
	}
}

// write sends random writes. Unlike those of a pair they may depend on the clock and on chance.
func write(g *grammar.Generator, to *client, n int, skipped ...string) {
	var all [][]string
	for n > 0 {
		args := g.Command()
		row := rowOf(args)
		if row == nil || row.Flags&(spec.Write|spec.Logged|spec.MayReplicate) == 0 || slices.Contains(skipped, row.Name) ||
			answeredTwice(args) || unordered(args) || overflows(args) || row.Name == "SORT" && (sortsFreely(args) || has(args, "ALPHA")) {
			continue
		}
		if row.Flags&spec.Blocking != 0 {
			args = repeatable(g, args)[0]
			if at := slices.Index(args, "0.001"); at > 0 { // which Redis 6.2 rounds to forever
				args[at] = "0.002"
			}
		}
		// Valkey 9.1 can stall in a pipeline that goes on after a blocking command.
		if all, n = append(all, args), n-1; n == 0 || row.Flags&spec.Blocking != 0 {
			to.send(all)
			for ; len(all) > 0; all = all[1:] {
				to.receive()
			}
		}
	}
}

// followAtRandom writes to a primary, in rounds that begin without data, and compares its replica after each.
func followAtRandom(t *testing.T, c *cluster.Cluster, ours, theirs *client, oursLeads bool, program, version string, link func()) {
	primary, replicas := ours, []*client{theirs}
	if !oursLeads { // an approximate trim can leave Redis's own replica with other entries, so that is the reference
		primary, theirs = theirs, startServer(t, program)
		replicas = []*client{theirs, ours}
		theirs.replicaOf(primary.addr())
		awaitCopy(c, primary, theirs)
	}
	var skipped []string
	if !oursLeads { // Redis sends these as they are, and the order of equal distances is open
		skipped = []string{"GEOSEARCHSTORE", "GEORADIUS", "GEORADIUSBYMEMBER"}
		if version == "Redis 6.2" { // it lets the smallest integer overflow, which stops the link
			skipped = append(skipped, "DECRBY")
		}
	} else if version != "Redis 8.8" { // it cannot hold released entries
		skipped = []string{"XNACK"}
	}
	t.Logf("random choices come from -side-seed %d", *sideSeed)
	g := grammar.New(*sideSeed, 0, sharedShapes)
	const round = 1000
	for done := 0; done < max(*commands/4, 2*round); done += round {
		primary.must("FLUSHALL")
		if write(g, primary, round/2, skipped...); done == 0 {
			link()
		}
		write(g, primary, round/2, skipped...)
		awaitCopy(c, primary, replicas...)
		if version == "Redis 8.8" {
			sameStreamState(t, ours, theirs, oursLeads)
		}
		wantText(t, trivet(t, 0, ours.addr(), "verify", "redis://"+theirs.addr()), " 0 different, 0 not compared")
	}
}

// sameStreamState compares what verify leaves out. Redis does not replicate a consumer that has claimed nothing.
func sameStreamState(t *testing.T, ours, theirs *client, withIdleConsumers bool) {
	t.Helper()
	same := sameStream("radix-tree-keys", "radix-tree-nodes", "seen-time", "active-time", "iids-duplicates", "lag")
	for _, key := range theirs.do("KEYS", "*").Elems {
		args := []string{"XINFO", "STREAM", key.Str, "FULL", "COUNT", "0"}
		d := difference{args: args, theirs: theirs.do(args...), ours: ours.do(args...), skew: time.Second}
		for _, consumers := range append(fieldsNamed(&d.theirs, "consumers"), fieldsNamed(&d.ours, "consumers")...) {
			consumers.Elems = slices.DeleteFunc(consumers.Elems, func(c resp.Value) bool {
				return !withIdleConsumers && fieldsNamed(&c, "pel-count")[0].Int == 0
			})
		}
		// After XSETID a group may have read more than was added. XGROUP SETID, which replicates the count, caps it.
		for _, info := range []*resp.Value{&d.theirs, &d.ours} {
			for _, read := range fieldsNamed(info, "entries-read") {
				read.Int = min(read.Int, fieldsNamed(info, "entries-added")[0].Int)
			}
		}
		if !same(d) {
			t.Fatalf("%q\nRedis:  %q\ntrivet: %q", args, text(d.theirs), text(d.ours))
		}
	}
}

func TestRedisFollowsAtRandom(t *testing.T) {
	c := cluster.Start(t, 1)
	ours := newestLevel(t, c)
	eachServer(t, func(t *testing.T, program, version string) {
		if version == "Redis 6.2" {
			t.Log("it is too old to be a replica")
			return
		}
		theirs, ours := startServer(t, program), dial(t, ours.addr())
		followAtRandom(t, c, ours, theirs, true, program, version, func() {
			theirs.replicaOf(ours.addr())
			awaitCopy(c, ours, theirs)
		})
		if n := theirs.info("unexpected_error_replies"); n != "0" {
			t.Errorf("%s commands have failed on the replica: %s", n, theirs.must("INFO", "errorstats"))
		}
	})
}

func TestFollowsRedisAtRandom(t *testing.T) {
	c := cluster.Start(t, 1)
	ours := newestLevel(t, c)
	eachServer(t, func(t *testing.T, program, version string) {
		theirs, ours := startServer(t, program, noDelay), dial(t, ours.addr())
		followAtRandom(t, c, ours, theirs, false, program, version, func() {
			wantText(t, trivet(t, 0, ours.addr(), "import", "--follow", "--replace", "redis://"+theirs.addr()), ": up")
		})
		if n := theirs.info("sync_full"); n != "2" {
			t.Errorf("%s full syncs for two replicas", n)
		}
	})
}

// fillLarge stores values that a full sync has to split.
func fillLarge(c *client) {
	c.must("EVAL", `local pad = string.rep('x', 100)
		for i = 1, 5000 do
			redis.call('rpush', 'list', i .. pad) redis.call('sadd', 'set', i .. pad) redis.call('zadd', 'zset', i / 7, i .. pad)
			redis.call('hset', 'hash', i, pad) redis.call('xadd', 'stream', i .. '-1', 'f', redis.sha1hex(i) .. pad)
		end
		redis.call('pexpire', 'list', 1e8) redis.pcall('hpexpire', 'hash', 1e8, 'FIELDS', 2, 1, 4000)
		redis.call('xgroup', 'create', 'stream', 'g', 0)`, "0")
	c.must("XREADGROUP", "GROUP", "g", "worker", "COUNT", "1200", "STREAMS", "stream", ">")
	c.must("XDEL", "stream", "7-1")
	c.must("SET", "long", strings.Repeat("0123456789", 100_000))
}

// The commands of docs/import.md, there and back, with passwords on both sides.
func TestMoveInAndOut(t *testing.T) {
	eachServer(t, func(t *testing.T, program, version string) {
		c := cluster.Start(t, 1)
		addr := c.Nodes[0].Redis
		ours, theirs := dial(t, addr), startServer(t, program, noDelay)
		ours.must("ACL", "SETUSER", "default", "resetpass", ">ours")
		t.Setenv("TRIVET_PASSWORD", "ours")
		theirs.must("ACL", "SETUSER", "mover", "on", ">theirs", "~*", "&*", "+@all")
		url := "redis://mover:theirs@" + theirs.addr()
		fillLarge(theirs)

		ours.must("SET", "earlier", "key")
		wantText(t, trivet(t, 1, addr, "import", "--follow", url), "add --replace")
		wantText(t, trivet(t, 1, addr, "cutover", url), "Nothing was changed")
		trivet(t, 0, addr, "import", "--follow", "--replace", url)
		wantText(t, ours.do("SET", "k", "v").Str, "READONLY")
		wantText(t, trivet(t, 0, addr, "status"), "read-only, following "+theirs.addr()+": up")
		wantText(t, trivet(t, 0, addr, "verify", url), "6 keys, 0 different")
		if out, _, _ := cluster.Run(t, "backup", "--output", "-", "--addr", addr); !strings.Contains(out, "stream") || strings.Contains(out, "theirs") {
			t.Error("a backup lacks the data, or has the primary's password")
		}
		if version == "Redis 6.2" {
			trivet(t, 0, addr, "cutover", url)
			wantText(t, dial(t, theirs.addr()).do("SET", "k", "v").Str, "NOREPLICAS")
			ours.must("SET", "k", "v")
			wantText(t, trivet(t, 1, addr, "verify", url), `key "k": missing in Redis`)
			return
		}

		switched := filepath.Join(t.TempDir(), "switched")
		wantText(t, trivet(t, 0, addr, "cutover", url, "--reverse", addr, "--switch", "touch "+switched), "Writes paused for")
		if _, err := filepath.EvalSymlinks(switched); err != nil {
			t.Error(err)
		}
		theirs = dial(t, theirs.addr())
		wantText(t, theirs.do("SET", "k", "v").Str, "READONLY")
		ours.must("LPOP", "list", "10")
		awaitCopy(c, ours, theirs)

		trivet(t, 0, addr, "cutover", url, "--back")
		ours = dial(t, addr)
		ours.must("AUTH", "ours")
		wantText(t, ours.do("SET", "k", "v").Str, "READONLY")
		awaitCopy(c, theirs, ours)
		wantText(t, trivet(t, 0, addr, "verify", url), "7 keys, 0 different")
		if n := theirs.info("sync_full"); n != "1" {
			t.Errorf("Redis has sent %s full syncs, want only the first", n)
		}
	})
}

func TestRDBFiles(t *testing.T) {
	c := cluster.Start(t, 1)
	ours := newestLevel(t, c)
	fillLarge(ours)
	write(grammar.New(*sideSeed, 0, sharedShapes), ours, 1000, "XNACK", "FLUSHALL", "FLUSHDB", "SWAPDB")
	ours.must("QUEUE", "ADD", "later", "job", "DELAY", "1000000")
	eachServer(t, func(t *testing.T, program, version string) {
		format := map[string]string{"Redis 7.2": "redis-7.2", "Redis 8.8": "redis-8.8", "Valkey 9.1": "valkey-9"}[version]
		if format == "" {
			t.Log("it is too old to read the files")
			return
		}
		opens := func(dir string) {
			theirs := startServer(t, program, "dir "+strconv.Quote(dir))
			wantText(t, trivet(t, 0, ours.addr(), "verify", "redis://"+theirs.addr()), " 0 different")
		}
		dir := t.TempDir()
		wantText(t, trivet(t, 0, ours.addr(), "backup", "--format", "rdb", "--force", "--for", format, "--output", dir+"/dump.rdb"), "delayed or scheduled jobs: 1")
		opens(dir)
		if version == "Redis 7.2" { // newer ones would find that fields no longer expire
			dir = t.TempDir()
			if out, err := exec.Command(filepath.Dir(program)+"/redis-cli", "-u", "redis://"+ours.addr(), "--rdb", dir+"/dump.rdb").CombinedOutput(); err != nil {
				t.Fatalf("%s%v", out, err)
			}
			opens(dir)
		}
	})
}

func TestLinkStopsAtWhatTrivetCannotHold(t *testing.T) {
	c := cluster.Start(t, 1)
	ours, theirs := newestLevel(t, c), startRedis(t, noDelay, "databases 32")
	url := "redis://" + theirs.addr()
	ours.must("SET", "earlier", "key")
	theirs.must("ARSET", "an array", "0", "x")
	wantText(t, trivet(t, 1, ours.addr(), "import", "--follow", "--replace", url), `"an array"`)
	if ours.must("GET", "earlier") != "key" {
		t.Error("the cluster's data are gone")
	}
	theirs.must("DEL", "an array")
	trivet(t, 0, ours.addr(), "import", "--follow", url)
	theirs.must("SET", "before", "it")
	theirs.must("SELECT", "20")
	theirs.must("SET", "far", "away")
	c.Until("the link stops", time.Minute, func(context.Context) bool { return ours.info("link_state") == "stopped" })
	wantText(t, trivet(t, 1, ours.addr(), "status"), `"SELECT" "20"`)
	wantText(t, trivet(t, 1, ours.addr(), "cutover", url, "--timeout", "200ms"), "bytes behind")
	if theirs.must("SET", "still", "writable"); ours.must("GET", "before") != "it" {
		t.Error("the write before the bad one is missing")
	}
}

// A cutover that could not fence the primary leaves that writable, and the cluster read-only.
func TestCutoverWithoutRightsIsRefused(t *testing.T) {
	c := cluster.Start(t, 1)
	ours, theirs := newestLevel(t, c), startRedis(t, noDelay)
	theirs.must("ACL", "SETUSER", "mover", "on", ">pw", "~*", "+@all", "-config")
	url := "redis://mover:pw@" + theirs.addr()
	trivet(t, 0, ours.addr(), "import", "--follow", url)
	wantText(t, trivet(t, 1, ours.addr(), "cutover", url), "does not let this user run CONFIG GET, CONFIG SET")
	awaitCopy(c, theirs, ours)
	wantText(t, ours.do("SET", "k", "v").Str, "READONLY")
}

func TestKilledCutoverIsFinished(t *testing.T) {
	c := cluster.Start(t, 1)
	ours, theirs := newestLevel(t, c), startRedis(t, noDelay)
	url := "redis://" + theirs.addr()
	wantText(t, trivet(t, 1, ours.addr(), "cutover", url, "--finish"), "is writable too")
	trivet(t, 0, ours.addr(), "import", "--follow", url)
	wantText(t, trivet(t, 1, ours.addr(), "cutover", url, "--finish"), "leave out --finish")
	theirs.must("CLIENT", "PAUSE", "600000", "WRITE") // as a cutover does that is killed after the promotion
	ours.must("REPLICAOF", "NO", "ONE")
	ours.must("SET", "k", "v")
	wantText(t, trivet(t, 1, ours.addr(), "cutover", url), "add --finish")
	unrelated := startRedis(t, "min-replicas-to-write 1")
	wantText(t, trivet(t, 1, ours.addr(), "cutover", "redis://"+unrelated.addr(), "--finish"), "took over from another server")
	wantText(t, trivet(t, 0, ours.addr(), "cutover", url, "--finish", "--reverse", ours.addr()), "is complete")
	awaitCopy(c, ours, dial(t, theirs.addr()))
}

func TestSlowSwitchDoesNotLeaveRedisPaused(t *testing.T) {
	c := cluster.Start(t, 1)
	ours, theirs := newestLevel(t, c), startRedis(t, noDelay)
	url := "redis://" + theirs.addr()
	trivet(t, 0, ours.addr(), "import", "--follow", url)
	wantText(t, trivet(t, 1, ours.addr(), "cutover", url, "--switch", "exec sleep 60", "--switch-timeout", "50ms"), "undone: only Redis")
	theirs.must("SET", "k", "v")
}

func TestOpenTransactionFailsOnceTheClusterFollows(t *testing.T) {
	c := cluster.Start(t, 1)
	ours, theirs := newestLevel(t, c), startRedis(t, noDelay)
	ours.must("MULTI")
	ours.must("SET", "k", "v")
	trivet(t, 0, ours.addr(), "import", "--follow", "redis://"+theirs.addr())
	wantText(t, ours.do("EXEC").Str, "EXECABORT Transaction discarded because of: READONLY")
}

func TestVerifyWhileWritesGoOn(t *testing.T) {
	c := cluster.Start(t, 1)
	ours, theirs := newestLevel(t, c), startRedis(t, noDelay)
	url := "redis://" + theirs.addr()
	fillLarge(theirs)
	trivet(t, 0, ours.addr(), "import", "--follow", url)
	stop := keepCounting(t, theirs.addr())
	wantText(t, trivet(t, 0, ours.addr(), "verify", url, "--pause", "30s"), " 0 different, 0 not compared")
	stop()
	awaitCopy(c, theirs, ours)
	trivet(t, 0, ours.addr(), "promote", "--force")
	for _, change := range []string{"LSET list 4321 x", "HSET hash 9 x", "SREM set 1" + strings.Repeat("x", 100), "ZINCRBY zset 1 new", "XACK stream g 1100-1", "EXPIRE long 999"} {
		ours.must(strings.Fields(change)...)
	}
	wantText(t, trivet(t, 1, ours.addr(), "verify", url), " 6 different")
}
