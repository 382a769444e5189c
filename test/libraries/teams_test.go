//go:build libraries && linux

package libraries

import (
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/certs"
	"github.com/trivetdb/trivet/test/cluster"
)

const (
	quota   = 2 << 20 // of each database
	ballast = 20_000  // bytes in a page of the cache, and in a job of the flood
)

// ofFailover matches the errors that a client may get when its node dies.
var ofFailover = regexp.MustCompile(`(?i)connection|ECONNRESET|EPIPE|socket|LOADING|TRYAGAIN`)

// TestTeams has three teams and a cache share a cluster behind the HAProxy of docs/install.md. The cache overflows
// and is cleared, one team floods its database, and the leader is killed. The others must notice only the failover.
func TestTeams(t *testing.T) {
	for _, flooder := range []application{withCelery, withHuey} {
		t.Run(flooder.library.name+"-floods", func(t *testing.T) { shareCluster(t, flooder) })
	}
}

func shareCluster(t *testing.T, flooder application) {
	members := []application{withCelery, withHuey, withBullMQ, withDjango}
	var quotas []string
	for _, a := range members {
		quotas = append(quotas, fmt.Sprintf("%d=%d", a.database(t), quota))
	}
	c := newCompany(t, fmt.Sprintf("db-maxmemory: %s\ndb-maxmemory-policy: %d=allkeys-lrm\n", strings.Join(quotas, " "), withDjango.database(t)))
	proxy := c.startProxy()
	var flood, cache *team
	var quiet []*team
	for _, a := range members {
		switch m := c.hire(t, a, proxy, a.url); a.user {
		case flooder.user:
			flood = m
		case withDjango.user:
			cache = m
		default:
			quiet = append(quiet, m)
		}
	}
	heavy := []string{"BALLAST=" + strconv.Itoa(ballast), "PAUSE=10"}
	producers := map[*team]*process{cache: cache.startProducer(heavy...)}
	for _, m := range quiet {
		m.startWorker()
		producers[m] = m.startProducer()
	}
	// The cache and the quiet teams go on, whatever else happens.
	unharmed := func(when string) {
		t.Helper()
		for _, m := range append(quiet, cache) {
			m.progress(when)
			if full := c.metric("trivet_database_full", m); full != 0 {
				t.Errorf("%s, the database of %s is full", when, m.user)
			}
		}
	}
	// As in Redis, one write may take a cache beyond its limit, before the next makes space.
	overflow := func() {
		t.Helper()
		pages, evicted := len(cache.ledger.made), c.metric("trivet_database_evicted_keys_total", cache)
		cache.until("the cache has been given twice its quota", func(l *ledger) bool {
			if used := c.metric("trivet_database_bytes", cache); used > quota+2*ballast {
				t.Fatalf("the cache has %.0f bytes, and a quota of %d", used, quota)
			}
			return len(l.made) > pages+2*quota/ballast
		})
		if c.metric("trivet_database_evicted_keys_total", cache) <= evicted {
			t.Error("the cache has evicted nothing")
		}
	}
	refuse := func() {
		t.Helper()
		flood.ledger.follow(t, flood.dir)
		before := len(refusals(&flood.ledger))
		flood.until("the flood is refused", func(l *ledger) bool {
			if len(l.made) > 2*quota/ballast {
				t.Fatalf("%d jobs of %d bytes are accepted, with a quota of %d", len(l.made), ballast, quota)
			}
			return len(refusals(l)) > before
		})
	}
	unharmed("at the start")

	// The flood has no workers yet.
	producers[flood] = flood.startProducer(heavy...)
	refuse()
	overflow()
	unharmed("during the flood")
	if c.metric("trivet_database_full", flood) != 1 {
		t.Error("the flooded database is not reported as full")
	}
	c.nothingDenied()
	c.checkPrivacy(proxy, members)

	certs.Put(t, cache.dir, "clear", nil)
	cache.until("the cache is cleared", func(*ledger) bool {
		_, err := os.Stat(filepath.Join(cache.dir, "clear"))
		return err != nil
	})
	unharmed("after the cache was cleared")
	c.nothingDenied()

	c.Leader().Kill()
	unharmed("after the failover")
	refuse()
	overflow()

	// Its workers start in a full database.
	certs.Put(t, flood.dir, "stop", nil)
	flood.startWorker()
	flood.finish(producers[flood])
	if used := c.metric("trivet_database_bytes", flood); used > quota/4 {
		t.Errorf("the drained database has %.0f bytes", used)
	}
	for _, job := range refusals(&flood.ledger) {
		if flood.ledger.runs[job] > 0 {
			t.Errorf("%s was refused, and has run", job)
		}
	}
	unharmed("after the flood")

	for _, m := range append(quiet, cache) {
		m.finish(producers[m])
		m.onlyFailoverErrors()
		t.Logf("%s: %d accepted, %d ran twice, %d errors, longest pause %d ms", m.user, len(m.ledger.made), len(m.ledger.repeated()), len(m.ledger.unsure), m.ledger.pause)
	}
	t.Logf("%s: %d accepted, %d refused", flood.user, len(flood.ledger.made), len(refusals(&flood.ledger)))
	c.nothingDenied()
}

// refusals returns the jobs that a full database has refused.
func refusals(l *ledger) (jobs []string) {
	for job, why := range l.unsure {
		if outOfMemory.MatchString(why) {
			jobs = append(jobs, job)
		}
	}
	return jobs
}

// outOfMemory matches the error OOM. redis-py makes a class of that word.
var outOfMemory = regexp.MustCompile(`\bOOM\b|OutOfMemory|maxmemory`)

// onlyFailoverErrors fails the test if the team's programs have got another error.
func (m *team) onlyFailoverErrors() {
	for job, why := range m.ledger.unsure {
		if !ofFailover.MatchString(why) {
			m.t.Errorf("%s got the error %s", job, why)
		}
	}
	replied := regexp.MustCompile(`.*(` + outOfMemory.String() + `|NOPERM|NoPermission|ResponseError|ReplyError|ExecAbort).*`)
	for _, p := range m.processes {
		log, err := os.ReadFile(p.log)
		if err != nil {
			m.t.Fatal(err)
		}
		for _, line := range replied.FindAllString(string(log), -1) {
			if !strings.Contains(line, "LOADING") {
				m.t.Errorf("%s has logged: %s", p.name, line)
			}
		}
	}
}

// startProxy runs HAProxy as in docs/install.md but for the addresses, and returns its own.
func (c *company) startProxy() string {
	dir, addr := c.t.TempDir(), "127.0.0.1:"+freePort(c.t)
	changes := []string{"bind :6379", "bind " + addr, "user haproxy", "maxconn 500", "group haproxy", "nbthread 1"}
	for i, n := range c.Nodes {
		_, port, _ := net.SplitHostPort(n.HTTP)
		changes = append(changes, fmt.Sprintf("%c.example.org:6379", 'a'+i), n.Redis+" port "+port)
	}
	certs.Put(c.t, dir, "haproxy.cfg", []byte(strings.NewReplacer(changes...).Replace(installStep(c.t, 5))+"\n"))
	p := start(c.t, dir, "haproxy", nil, []string{"haproxy", "-db", "-f", "haproxy.cfg"})
	admin := c.client(addr, "default", 0)
	eventually(c.t, "HAProxy leads to a node", func() bool {
		if !p.running() {
			c.t.Fatal("HAProxy has exited")
		}
		return admin.Ping(c.t.Context()).Err() == nil
	})
	return addr
}

// get returns what a node answers to a user's HTTP request.
func (c *company) get(n *cluster.Node, user, password, path string) string {
	c.t.Helper()
	request, err := http.NewRequestWithContext(c.t.Context(), http.MethodGet, "http://"+n.HTTP+path, nil)
	if err != nil {
		c.t.Fatal(err)
	}
	request.SetBasicAuth(user, password)
	reply, err := http.DefaultClient.Do(request)
	if err != nil {
		c.t.Fatal(err)
	}
	defer reply.Body.Close()
	body, err := io.ReadAll(reply.Body)
	if err != nil {
		c.t.Fatal(err)
	}
	return string(body)
}

// metric returns the leader's figure for a team's database.
func (c *company) metric(name string, m *team) float64 {
	c.t.Helper()
	series := fmt.Sprintf("\n%s{db=\"%d\"} ", name, m.database(c.t))
	_, rest, _ := strings.Cut(c.get(c.Leader(), "default", adminPassword, "/metrics"), series)
	text, _, _ := strings.Cut(rest, "\n")
	value, err := strconv.ParseFloat(text, 64)
	if err != nil {
		c.t.Fatalf("no metric %s", strings.TrimSpace(series))
	}
	return value
}

// checkPrivacy asks, as each user, all that lists names. Each team's keys, queues and jobs have its user's name.
func (c *company) checkPrivacy(proxy string, members []application) {
	t, ctx := c.t, c.t.Context()
	leader := c.Leader()
	eventually(t, "the administrator sees all queues", func() bool {
		queues, metrics := c.get(leader, "default", adminPassword, "/queues"), c.get(leader, "default", adminPassword, "/metrics")
		return !slices.ContainsFunc(members, func(a application) bool {
			return a.worker != nil && !(strings.Contains(queues, a.user) && strings.Contains(metrics, a.user))
		})
	})
	for _, a := range members {
		seen := map[string]string{}
		for _, path := range []string{"/queues", "/metrics", "/status"} {
			seen[path] = c.get(leader, a.user, teamPassword, path)
		}
		// A connection starts in database 0. It is not the user's, but it may stay there.
		for _, db := range []int{0, a.database(t)} {
			client := c.client(proxy, a.user, db)
			for _, command := range []string{
				"SCAN 0 COUNT 100000", "KEYS *", "RANDOMKEY", "QUEUE LIST", "PUBSUB CHANNELS", "CLIENT LIST", "INFO everything",
				"ACL USERS", "ACL LOG", "SLOWLOG GET", "RAFT STATUS", "CONFIG GET *",
			} {
				reply, err := client.Do(ctx, words(command)...).Result()
				seen[fmt.Sprintf("%s in database %d", command, db)] = fmt.Sprint(reply, err)
			}
		}
		if own := seen[fmt.Sprintf("SCAN 0 COUNT 100000 in database %d", a.database(t))]; !strings.Contains(own, a.user) {
			t.Errorf("%s does not see its own keys: %.200s", a.user, own)
		}
		if a.worker != nil && !strings.Contains(seen["/queues"], a.user) {
			t.Errorf("%s does not see its own queue: %.200s", a.user, seen["/queues"])
		}
		for _, other := range members {
			if other.user == a.user {
				continue
			}
			for _, where := range slices.Sorted(maps.Keys(seen)) {
				if leak := regexp.MustCompile(`.{0,80}\b` + other.user + `\b.{0,80}`).FindString(seen[where]); leak != "" {
					t.Errorf("%s sees a name of %s in %s: %s", a.user, other.user, where, leak)
				}
			}
			if err := c.client(proxy, a.user, other.database(t)).Scan(ctx, 0, "", 10).Err(); !redis.HasErrorPrefix(err, "NOPERM") {
				t.Errorf("%s scans the database of %s: %v", a.user, other.user, err)
			}
		}
	}
	// These denials are the test's own.
	for _, n := range c.Nodes {
		if err := c.client(n.Redis, "default", 0).ACLLogReset(ctx).Err(); err != nil {
			t.Fatal(err)
		}
	}
}

func words(command string) (args []any) {
	for word := range strings.FieldsSeq(command) {
		args = append(args, word)
	}
	return args
}
