//go:build redis

package move

import (
	"context"
	"flag"
	"fmt"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/reference"
)

var oldRedis = flag.String("old-redis", reference.Any, "a Redis before 7.2, such as Debian 12's")

// following returns a cluster that follows a Redis with keys.
func following(t *testing.T, setup reference.Setup) (ours, theirs *side, both []*side) {
	ours, theirs = start(t, reference.Setup{}, emptyTrivet), start(t, setup, primary)
	relate(t, ours, theirs, follows)
	return ours, theirs, []*side{ours, theirs}
}

func config(lines ...string) reference.Setup { return reference.Setup{Config: lines} }

func TestSourcesThatCannotBeFollowed(t *testing.T) {
	t.Parallel()
	ours, web := start(t, reference.Setup{}, emptyTrivet), httptest.NewServer(nil)
	defer web.Close()
	for name, setup := range map[string]reference.Setup{
		"no replication": config(`rename-command PSYNC ""`, `rename-command SYNC ""`, `rename-command REPLCONF ""`, `rename-command CONFIG ""`),
		"no PSYNC":       config(`rename-command PSYNC ""`),
		"no right":       config("user default on nopass ~* &* +@all -psync"),
	} {
		theirs := start(t, setup, primary)
		theirs.must(t, "SET", name, "expires", "EX", 100000)
		refused(t, []*side{ours, theirs}, "trivet import, without --follow", "import", "--follow", theirs.url())
		trivet(t, ours.server, "import", theirs.url()).want(t, 0, "13 keys written")
		trivet(t, ours.server, "verify", theirs.url()).want(t, 0, "13 keys, 0 different")
		ours.must(t, "FLUSHALL")
	}
	refused(t, []*side{ours}, "not a Redis port", "import", "--follow", "redis://"+web.Listener.Addr().String())
	refused(t, []*side{ours}, "not a Redis port", "import", "redis://"+web.Listener.Addr().String())
	locked := start(t, reference.Setup{Password: "secret"}, primary)
	refused(t, []*side{ours}, "needs a password", "import", "--follow", locked.url())
	refused(t, []*side{ours}, "WRONGPASS", "import", "--follow", "redis://:wrong@"+locked.addr)
	ours.must(t, "FUNCTION", "LOAD", "#!lua name=own\nredis.register_function('f', function() end)")
	refused(t, []*side{ours}, `libraries "own"`, "import", "--follow", "redis://:secret@"+locked.addr)
}

// The link needs no more rights than the docs name, and the command line need not know its password.
func TestFollowsWithLeastRights(t *testing.T) {
	t.Parallel()
	setup, file := reference.Setup{Password: "secret", Config: []string{"user link on >word +psync +replconf"}}, t.TempDir()+"/password"
	if err := os.WriteFile(file, []byte("word"), 0o600); err != nil {
		t.Fatal(err)
	}
	ours := startTrivet(t, reference.Setup{}, "--primary-user", "link", "--primary-password-file", file)
	trivet(t, ours, "import", "--follow", start(t, setup, shard).url()).want(t, 1, "one shard")
	theirs := start(t, setup, primary)
	trivet(t, ours, "import", "--follow", theirs.url()).want(t, 0, ": up")
	trivet(t, ours, "verify", "redis://link:word@"+theirs.addr).want(t, 1, "Redis at "+theirs.addr+" does not let", "verify needs")
	theirs.must(t, words("ACL SETUSER reader on >word ~* +@read +@transaction +info +select +function|list")...)
	trivet(t, ours, "verify", "redis://reader:word@"+theirs.addr).want(t, 0, "0 different")
	theirs.must(t, words("ACL SETUSER mover on >word ~* +info +dbsize +del +client +config +replicaof")...)
	trivet(t, ours, "cutover", "redis://mover:word@"+theirs.addr, "--reverse", ours.addr).want(t, 0, "Users are not compared")
}

func words(line string) (args []any) {
	for word := range strings.FieldsSeq(line) {
		args = append(args, word)
	}
	return args
}

func TestCutoverLooksFirst(t *testing.T) {
	t.Parallel()
	ours, theirs, both := following(t, reference.Setup{})
	other, script := start(t, reference.Setup{}, emptyTrivet), t.TempDir()+"/not-executable"
	if err := os.WriteFile(script, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range [][]string{
		{"cannot be run", "--switch", "./point-clients-at-trivet"}, {"cannot be run", "--switch", "no-such-program now"},
		{"cannot be run", "--switch", script}, {"not valid", "--switch", "echo 'open"},
		{"connection refused", "--reverse", reference.Closed(t)}, {"not trivet at " + ours.addr, "--reverse", other.addr},
	} {
		refused(t, both, c[0], append([]string{"cutover", theirs.url()}, c[1:]...)...)
	}
	for _, command := range []string{"client|pause", "client|unpause", "client|kill", "client|list", "config|set", "config|rewrite", "replicaof", "del"} {
		theirs.must(t, "ACL", "SETUSER", "mover", "reset", "on", ">word", "~*", "+@all", "-"+command)
		refused(t, both, strings.ToUpper(strings.ReplaceAll(command, "|", " ")), "cutover", "redis://mover:word@"+theirs.addr, "--reverse", ours.addr)
	}
	theirs.must(t, "CONFIG", "SET", "replica-read-only", "no")
	refused(t, both, "replica-read-only", "cutover", theirs.url(), "--reverse", ours.addr)
	theirs.must(t, "CONFIG", "SET", "replica-read-only", "yes")

	// An operator who insists on another server's address loses nothing, and is told the truth.
	data := theirs.data()
	o := trivet(t, ours.server, "cutover", theirs.url(), "--reverse", other.addr, "--force", "--timeout", "2s")
	o.want(t, 1, "is not up", "Only "+ours.name()+" is writable", "--finish", "--back")
	if !subset(data, theirs.data()) || strings.Contains(o.text, "follows "+other.addr) {
		t.Fatalf("Redis has %q after %v", theirs.data(), o)
	}
	trivet(t, ours.server, "cutover", theirs.url(), "--reverse", ours.addr, "--finish").want(t, 0, "follows "+ours.addr)
}

func TestOldRedisIsNoWayBack(t *testing.T) {
	t.Parallel()
	ours, theirs, both := following(t, reference.Setup{Program: *oldRedis})
	if version := theirs.info("redis_version"); version >= "7.2" {
		t.Fatalf("%s has version %s: name an older one with -old-redis", *oldRedis, version)
	}
	refused(t, both, "only 7.2 or later", "cutover", theirs.url(), "--reverse", ours.addr)
	trivet(t, ours.server, "cutover", theirs.url()).want(t, 0, "min-replicas-to-write")

	// Pointed at the cluster by hand, it asks for one full sync after the other.
	again := reference.Setup{Program: *oldRedis}.Start(t, "replicaof 127.0.0.1 "+reference.Port(ours.addr))
	reference.Until(t, "the replica is told to wait", func(context.Context) bool { return ours.info("errorstat_LOADING") != "" })
	if n, _ := strconv.Atoi(ours.info("sync_full")); n > 4 {
		t.Errorf("%s has got %d full syncs", again.Addr, n)
	}
}

func TestWayBackAfterAFence(t *testing.T) {
	t.Parallel()
	setup := reference.Setup{Config: []string{"masteruser own", "masterauth its-own"}}
	ours, theirs, both := following(t, setup)
	theirs.must(t, "CONFIG", "SET", "min-replicas-to-write", "1")
	settings := func() string {
		return theirs.do("CONFIG", "GET", "min-replicas-to-write") + theirs.do("CONFIG", "GET", "masteruser") + theirs.do("CONFIG", "GET", "masterauth")
	}
	before, users := settings(), ours.do("ACL", "USERS")
	trivet(t, ours.server, "cutover", theirs.url()).want(t, 0)
	refused(t, both, "a cutover has fenced", "import", "--follow", "--replace", theirs.url())
	trivet(t, ours.server, "cutover", theirs.url(), "--finish", "--reverse", ours.addr).want(t, 0)
	refused(t, both, "follows this cluster", "import", "--follow", "--replace", theirs.url())
	ours.must(t, "QUEUE", "ADD", "later", "job", "DELAY", 1000000)
	refused(t, both, "1 leased or delayed job", "cutover", theirs.url(), "--back")
	trivet(t, ours.server, "cutover", theirs.url(), "--back", "--force").want(t, 0)
	if why := untrueOfCutover(ours, theirs, true, true); why != "" || settings() != before || ours.do("ACL", "USERS") != users {
		t.Errorf("%s; Redis has %s, and had %s; the cluster has %s", why, settings(), before, ours.do("ACL", "USERS"))
	}
}

func TestUsersComeAlong(t *testing.T) {
	t.Parallel()
	ours, theirs := start(t, reference.Setup{}, emptyTrivet), start(t, reference.Setup{Password: "old", Config: []string{
		"notify-keyspace-events Ex", "user app on >secret ~jobs:* &* +@all -@dangerous (~other +get)", "user open on nopass +ping", "user gone off",
	}}, primary)
	both, url := []*side{ours, theirs}, "redis://:old@"+theirs.addr
	trivet(t, ours.server, "import", "--follow", url).want(t, 0)
	ours.must(t, "ACL", "SETUSER", "default", "resetpass", ">new")
	options := *ours.client.Options()
	options.Password = "new"
	ours.client = redis.NewClient(&options)
	defer ours.client.Close()
	refused(t, both, `user "default" cannot log in`, "cutover", url, "--password", "new") // the test is such a client
	ours.must(t, "ACL", "SETUSER", "default", ">old")
	refused(t, both, `user "open" cannot log in`, "cutover", url, "--password", "new")
	theirs.must(t, "ACL", "DELUSER", "open")
	trivet(t, ours.server, "cutover", url, "--password", "new", "--reverse", ours.addr).want(t, 0)
	got := fmt.Sprint(ours.do("ACL", "DRYRUN", "app", "GET", "other"), ours.do("ACL", "DRYRUN", "app", "SET", "jobs:1", "x"), ours.do("CONFIG", "GET", "notify-keyspace-events"),
		theirs.do("CONFIG", "GET", "masterauth"), ours.do("AUTH", "app", "secret"))
	if want := "OKOKmap[notify-keyspace-events:xE][masterauth old]OK"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// Redis closes the connection during each full sync, as it does when its output buffer overflows.
func TestFailingFullSyncsBackOff(t *testing.T) {
	t.Parallel()
	ours := start(t, reference.Setup{}, emptyTrivet)
	theirs := start(t, config("client-output-buffer-limit replica 1kb 0 0", "rdb-key-save-delay 100000", "repl-backlog-size 16kb"), primary)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() {
		for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
			theirs.do("SET", "hot", strings.Repeat("x", 100_000))
		}
	}()
	trivet(t, ours.server, "import", "--follow", theirs.url()).want(t, 1, "client-output-buffer-limit", "trivet promote")
	if n, _ := strconv.Atoi(theirs.info("sync_full")); n > 4 {
		t.Errorf("Redis has forked %d times", n)
	}
}

// Producers may be back before the link is, so the Redis need not be empty.
func TestRedisThatComesBackWithoutItsData(t *testing.T) {
	t.Parallel()
	for _, pushed := range []bool{false, true} {
		ours, r := start(t, reference.Setup{}, emptyTrivet), reference.Setup{}.Start(t)
		theirs, url := ofRedis(r), "redis://late:word@"+r.Addr
		admit := func() { theirs.must(t, "ACL", "SETUSER", "late", "on", ">word", "+@all", "~*") }
		fill(t, theirs)
		admit()
		trivet(t, ours.server, "import", "--follow", url).want(t, 0)
		padding := strings.Repeat("x", 10_000)
		theirs.must(t, "RPUSH", "padding", padding)
		reference.Until(t, "the link has the padding", func(context.Context) bool { return len(ours.data()) == 13 })
		data := ours.data()
		if r.Restart(); pushed { // with a replica of its own it reaches a similar offset
			reference.Setup{}.Replica(t, r.Addr)
			theirs.must(t, "RPUSH", "padding", padding)
		}
		admit()
		reference.Until(t, "the link stops", func(context.Context) bool { return ours.info("link_state") == "stopped" || !subset(data, ours.data()) })
		refused(t, []*side{ours}, "--replace", "import", "--follow", url)
		if !subset(data, ours.data()) {
			t.Fatalf("the cluster has only %q", ours.data())
		}
		trivet(t, ours.server, "import", "--follow", "--replace", url).want(t, 0)
		trivet(t, ours.server, "verify", url).want(t, 0)
	}
}

func TestRedisCluster(t *testing.T) {
	t.Parallel()
	ours, theirs := start(t, reference.Setup{}, emptyTrivet), start(t, reference.Setup{Password: "secret"}, shard)
	url := func(i int) string { return "redis://:secret@" + theirs.shards[i].addr }
	refused(t, []*side{ours, theirs}, "trivet import, without --follow", "import", "--follow", url(0))
	for i := range theirs.shards { // as a script does that takes each primary in turn
		trivet(t, ours.server, "import", url(i)).want(t, 0)
	}
	trivet(t, ours.server, "verify", url(1)).want(t, 0, "12 keys, 0 different")
	for _, s := range theirs.shards {
		ours.must(t, "DEL", strings.Split(s.data()[0], "=")[0])
	}
	ours.must(t, "SET", "extra", "key")
	ours.must(t, "COPY", "extra", "extra", "DB", 3)
	trivet(t, ours.server, "verify", url(2)).want(t, 1, " 5 different")

	theirs.shards[1].must(t, "CLUSTER", "SETSLOT", 6000, "MIGRATING", theirs.shards[2].do("CLUSTER", "MYID"))
	refused(t, []*side{ours}, "moving slots", "import", "--replace", url(0))
	theirs.shards[1].kill()
	refused(t, []*side{ours}, "does not answer", "import", "--replace", url(0))
	trivet(t, ours.server, "verify", url(0)).want(t, 1, "does not answer")
}

// The old primary gets a new replication ID and a full sync, but has not restarted.
func TestLinkOutlivesAFailover(t *testing.T) {
	t.Parallel()
	ours, theirs, _ := following(t, reference.Setup{})
	next := ofRedis(reference.Setup{}.Replica(t, theirs.addr))
	theirs.must(t, "RPUSH", "padding", strings.Repeat("x", 10_000))
	reference.Until(t, "Redis has run for a while", func(context.Context) bool {
		seconds, _ := strconv.Atoi(theirs.info("uptime_in_seconds"))
		return seconds > 10 && next.do("LLEN", "padding") == "1"
	})
	next.must(t, "REPLICAOF", "NO", "ONE")
	theirs.must(t, "RPUSH", "lost", "in the failover")
	theirs.must(t, "REPLICAOF", "127.0.0.1", reference.Port(next.addr))
	reference.Until(t, "the link goes on or stops", func(context.Context) bool {
		return ours.info("link_replid") == next.info("master_replid") || ours.info("link_state") == "stopped"
	})
	if !ours.linked() {
		t.Error(ours.info("link_detail"))
	}
}

func TestImportOfOneDatabaseAndOfADamagedFile(t *testing.T) {
	t.Parallel()
	ours, theirs := start(t, reference.Setup{}, emptyTrivet), start(t, reference.Setup{}, primary)
	theirs.must(t, "EVAL", "for i = 1, 3000 do redis.call('rpush', i, 'a good value') end redis.call('select', 3) return redis.call('set', 'k', 'v')", 0)
	trivet(t, ours.server, "import", theirs.url()+"/3").want(t, 0)
	trivet(t, ours.server, "verify", theirs.url()+"/3").want(t, 0, "1 keys, 0 different")
	trivet(t, ours.server, "verify", theirs.url()).want(t, 1, " 3012 different")

	name := t.TempDir() + "/dump.rdb"
	ours.must(t, "RPUSH", "job", "a good value")
	trivet(t, ours.server, "backup", "--format", "rdb", "--output", name).want(t, 0)
	file, err := os.ReadFile(name)
	if err == nil {
		err = os.WriteFile(name, []byte(strings.Replace(string(file), "good", "evil", 1)), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	refused(t, []*side{ours}, "checksum", "import", "--replace", name)
}

func TestFinishKeepsWritesAfterAPromotion(t *testing.T) {
	t.Parallel()
	ours, theirs, both := following(t, reference.Setup{})
	trivet(t, ours.server, "promote", "--force").want(t, 0)
	theirs.must(t, "RPUSH", "late", "job")
	theirs.must(t, "CONFIG", "SET", "min-replicas-to-write", 1000000)
	reference.Until(t, "the cluster has left", func(context.Context) bool { return theirs.info("connected_slaves") == "0" })
	refused(t, both, "never got", "cutover", theirs.url(), "--finish", "--reverse", ours.addr)
	trivet(t, ours.server, "cutover", theirs.url(), "--finish", "--reverse", ours.addr, "--force").want(t, 0)
}

func TestFollowingASuccessor(t *testing.T) {
	t.Parallel()
	ours, theirs, _ := following(t, config("repl-ping-replica-period 3600"))
	next := &side{server: ofRedis(reference.Setup{}.Replica(t, theirs.addr))}
	next.must(t, "REPLICAOF", "NO", "ONE")
	trivet(t, ours.server, "import", "--follow", next.url(), "--dry-run").want(t, 0, "still runs")
	next.must(t, "FLUSHALL")
	refused(t, []*side{ours}, "has no keys", "import", "--follow", next.url())
}
