//go:build redis

package move

import (
	"context"
	"flag"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/reference"
)

var quiet = flag.Duration("quiet", 0, "how long TestSentinelMove watches the group after the cutover")

// TestSentinelMove follows docs/import.md with a Sentinel client, with passwords, and with a failover in the middle.
func TestSentinelMove(t *testing.T) {
	t.Parallel()
	ours, theirs := start(t, reference.Setup{}, emptyTrivet), start(t, reference.Setup{Password: "secret"}, group)
	g, both := theirs.group, []*side{ours, theirs}
	url := func() string { return "redis://:secret@" + theirs.addr }
	trivet(t, ours.server, "import", "--follow", url()).want(t, 0, `as "jobs"`)

	addrs := []string{ours.addr} // first, where it could do most harm
	for _, s := range theirs.sentinels {
		addrs = append(addrs, s.addr)
	}
	app := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "jobs", SentinelAddrs: addrs, Username: "default", Password: "secret"})
	defer app.Close()
	pushesTo := func(s *server, job string) {
		t.Helper()
		reference.Until(t, "the client can push", func(ctx context.Context) bool { return app.RPush(ctx, "jobs", job).Err() == nil })
		if !strings.Contains(s.do("LRANGE", "jobs", 0, -1), job) || !s.writable() {
			t.Fatalf("the job %q has not gone to %s", job, s.addr)
		}
	}
	dead, next := theirs.server, theirs.all[1]
	pushesTo(dead, "first")
	reference.Until(t, "both replicas have the job", func(context.Context) bool { return next.do("LLEN", "jobs") == "1" && ours.do("LLEN", "jobs") == "1" })
	refused(t, both, "--sentinel redis://127.0.0.1:", "cutover", url(), "--reverse", ours.addr)

	// A Sentinel must never be able to reach the cluster as a replica.
	reference.Until(t, "a Sentinel lists the cluster", func(context.Context) bool { return g.View(g.Sentinels[0])["num-slaves"] == "2" })
	if replicas := theirs.sentinels[0].do("SENTINEL", "REPLICAS", "jobs"); !strings.Contains(replicas, "name 127.0.0.1:0 ") {
		t.Errorf("a Sentinel has the replicas %s", replicas)
	}

	g.Servers[0].Kill()
	reference.Until(t, "the failover", func(context.Context) bool {
		return !slices.ContainsFunc(g.Sentinels, func(s *reference.Redis) bool { return g.View(s)["runid"] != next.info("run_id") })
	})
	theirs.server = next
	pushesTo(next, "second")
	cutover := append([]string{"cutover", url(), "--reverse", ours.addr}, theirs.sentinelFlag()...)
	trivet(t, ours.server, cutover...).want(t, 1, "first run trivet import --follow")
	if o := trivet(t, ours.server, "import", "--follow", url()); o.status != 0 { // the old primary's last heartbeat may have reached only the cluster
		o.want(t, 1, "has taken over without")
		trivet(t, ours.server, "import", "--follow", "--replace", url()).want(t, 0)
	}
	trivet(t, ours.server, cutover...).want(t, 1, "does not answer", "SENTINEL RESET")
	g.Servers[0].Restart()
	reference.Until(t, "the old primary follows", func(context.Context) bool { return dead.linked() })
	g.Settle(t)

	// The pause outlasts the silence after which the Sentinels would fail over.
	trivet(t, ours.server, append(cutover, "--switch", "sleep 6")...).want(t, 0, "none of its 2 Redis servers takes writes")
	pushesTo(ours.server, "third")
	for end := time.Now().Add(*quiet); time.Now().Before(end); time.Sleep(time.Second) {
		if why := untrueOfCutover(ours, theirs, false, true); why != "" {
			t.Fatal(why)
		}
	}
	for _, r := range slices.Concat(g.Servers, g.Sentinels) {
		r.Restart()
	}
	dead.must(t, "REPLICAOF", "NO", "ONE")
	reference.Until(t, "Redis follows again", func(context.Context) bool { return next.linked() })
	if why := untrueOfCutover(ours, theirs, false, true); why != "" {
		t.Fatalf("after restarts and a promotion by hand: %s", why)
	}
	dead.must(t, "REPLICAOF", "127.0.0.1", reference.Port(next.addr))

	reference.Until(t, "the replica follows", func(context.Context) bool { return dead.linked() && slices.Equal(dead.data(), ours.data()) })
	trivet(t, ours.server, "cutover", url(), "--back").want(t, 1, "add --sentinel")
	back := append([]string{"cutover", "--back"}, theirs.sentinelFlag()...)
	refused(t, both, "run the cutover with "+next.addr, append(back, "redis://:secret@"+dead.addr)...)
	for _, s := range []*server{dead, next} {
		s.must(t, words("ACL SETUSER mover on >word ~* +info +dbsize +del +client +config +replicaof +acl +psync +replconf")...)
	}
	refused(t, both, "The Sentinels need that", append(back, "redis://mover:word@"+next.addr)...)
	for _, s := range []*server{dead, next} {
		s.must(t, words("ACL SETUSER mover &__sentinel__:hello +ping +publish +subscribe +multi +exec +slaveof")...)
	}
	trivet(t, ours.server, append(back, "redis://mover:word@"+next.addr)...).want(t, 0, "3 Sentinels watch")
	if why := untrueOfCutover(ours, theirs, true, true); why != "" {
		t.Fatal(why)
	}
	pushesTo(next, "fourth")

	// The group can fail over again.
	reference.Until(t, "the replica follows", func(context.Context) bool { return dead.linked() && dead.do("LLEN", "jobs") == next.do("LLEN", "jobs") })
	g.Settle(t)
	g.Servers[1].Kill()
	pushesTo(dead, "fifth")
	if got := dead.do("LRANGE", "jobs", 0, -1); got != "[first second third fourth fifth]" {
		t.Errorf("the jobs are %s", got)
	}
}
