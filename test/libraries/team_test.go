//go:build libraries && linux

package libraries

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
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
	"github.com/trivetdb/trivet/test/raw"
)

const (
	adminPassword = "of-the-administrator"
	teamPassword  = "of-a-team"
	clientsPage   = "docs/clients.md"
	securityPage  = "docs/security.md"
)

// An application is a library with its programs in the directory teams, and its user in docs/security.md.
type application struct {
	library library
	user    string
	worker  []string // the arguments; the first is a program of the library's, or in PATH. Nil for a cache
	produce []string
	module  string // the file that has the connection
	wrap    string // that file, with %s for the code that connects
	url     string // that code for a URL, with the settings of docs/clients.md
}

const pythonPrelude = `import os
from redis.backoff import ExponentialBackoff
from redis.retry import Retry
PASSWORD, NAME, URL = os.environ['PASSWORD'], os.environ['NAME'], os.environ['URL'] + '?ssl_cert_reqs=required&ssl_ca_certs=ca.crt'
retry = Retry(ExponentialBackoff(cap=0.5, base=0.02), 25)
`

var (
	withCelery = application{
		library: celery, user: "billing", module: "connection.py",
		worker:  []string{"celery", "-A", "with_celery", "worker", "--pool", "threads", "--concurrency", "2", "--events"},
		produce: []string{"python", "with_celery.py"},
		wrap:    pythonPrelude + "from celery import Celery\napp = Celery('app')\n%s",
		url: `app.conf.broker_url = app.conf.result_backend = URL
app.conf.broker_connection_max_retries = None
app.conf.redis_retry_on_timeout = True`,
	}
	withHuey = application{
		library: huey, user: "mail", module: "connection.py",
		worker:  []string{"huey_consumer", "with_huey.huey", "--workers", "2"},
		produce: []string{"python", "with_huey.py"},
		wrap:    pythonPrelude + "from huey import RedisHuey\nfrom redis import ConnectionPool\n%s",
		url:     "huey = RedisHuey(NAME, acks=True, connection_pool=ConnectionPool.from_url(URL, retry=retry, socket_timeout=None))",
	}
	withBullMQ = application{
		library: bullmq, user: "video", module: "connection.js",
		worker:  []string{"node", "with_bullmq.js", "work"},
		produce: []string{"node", "with_bullmq.js", "produce"},
		wrap:    "const fs = require('node:fs'), IORedis = require('ioredis'), {PASSWORD, URL} = process.env;\n%s\nmodule.exports = connection",
		url:     "const connection = new IORedis(URL, {maxRetriesPerRequest: null, tls: {ca: fs.readFileSync('ca.crt')}})",
	}
	withDjango = application{
		library: django, user: "site", module: "connection.py",
		produce: []string{"python", "with_django.py"},
		wrap:    pythonPrelude + "%s",
		url:     "CACHES = {'default': {'BACKEND': 'django.core.cache.backends.redis.RedisCache', 'LOCATION': URL, 'OPTIONS': {'retry': retry}}}",
	}
	withRQ = application{
		library: rq, user: "reports", module: "connection.py",
		worker:  []string{"rq", "worker", "--config", "connection", "--with-scheduler", "reports"},
		produce: []string{"python", "with_rq.py"},
		wrap:    pythonPrelude + "%s",
		url:     "REDIS_URL = URL",
	}
	withSidekiq = application{
		library: sidekiq, user: "shop", module: "connection.rb",
		worker:  []string{"sidekiq", "-c", "2", "-r", "with_sidekiq.rb"},
		produce: []string{"ruby", "with_sidekiq.rb"},
		wrap:    "PASSWORD = ENV.fetch('PASSWORD')\ndef connect(config)\n%s\nend",
		url:     "config.redis = { url: ENV.fetch('URL'), ssl_params: { ca_file: 'ca.crt' } }",
	}

	applications = []application{withCelery, withHuey, withBullMQ, withDjango, withRQ, withSidekiq}
)

// usersFile returns the one in docs/security.md.
func usersFile(t *testing.T) string {
	t.Helper()
	return strings.ReplaceAll(excerpt(t, securityPage, "(?s)\n## Users for queue libraries\n.*?```\n(.*?)```"), ">PASSWORD", ">"+teamPassword)
}

func (a application) aclLine(t *testing.T) string {
	t.Helper()
	return regexp.MustCompile(`(?m)^user ` + a.user + ` .*\n`).FindString(usersFile(t))
}

func (a application) database(t *testing.T) int {
	t.Helper()
	db, err := strconv.Atoi(regexp.MustCompile(` db=(\S*)|$`).FindStringSubmatch(a.aclLine(t))[1])
	if err != nil {
		t.Fatalf("%s is not confined to one database: %v", a.user, err)
	}
	return db
}

// A company has three nodes with TLS and a password, and users for each application.
type company struct {
	*cluster.Cluster
	t   *testing.T
	ca  []byte
	tls *tls.Config
}

// newCompany starts the nodes from a configuration file that has these lines too. Each application's workers have
// a second user, with the same rules.
func newCompany(t *testing.T, config string) *company {
	t.Helper()
	dir, authority := t.TempDir(), certs.New(t)
	authority.Issue(t, dir)
	users := usersFile(t)
	var workers []string
	for _, a := range applications {
		users += strings.Replace(a.aclLine(t), a.user, a.user+"-worker", 1)
		workers = append(workers, a.user+"-worker")
	}
	certs.Put(t, dir, "users.acl", []byte(users))
	certs.Put(t, dir, "trivet.yaml", fmt.Appendf(nil, `password: %s
users-file: %[2]s/users.acl
tls-cert-file: %[2]s/tls.crt
tls-key-file: %[2]s/tls.key
worker-users: %s
%s`, adminPassword, dir, strings.Join(workers, " "), config))
	c := &company{Cluster: cluster.New(t, "--config", filepath.Join(dir, "trivet.yaml")), t: t, ca: authority.PEM, tls: authority.Client(t, "")}
	c.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := (&tls.Dialer{Config: c.tls}).DialContext(ctx, network, addr)
		if err == nil {
			raw.New(conn).Do("AUTH", adminPassword) // if it fails, so does the next command
		}
		return conn, err
	}
	for range 3 {
		c.Add("--bootstrap-expect", "3").Start()
	}
	c.Leveled()
	for _, n := range c.Nodes {
		client := c.client(n.Redis, applications[0].user, applications[0].database(t))
		c.Until(n.Name+" knows the users", patience, func(ctx context.Context) bool { return client.Ping(ctx).Err() == nil })
	}
	return c
}

// client returns a client that is logged in as a user.
func (c *company) client(addr, user string, db int) *redis.Client {
	password := teamPassword
	if user == "default" {
		password = adminPassword
	}
	client := redis.NewClient(&redis.Options{
		Addr: addr, TLSConfig: c.tls, Username: user, Password: password, DB: db, DialTimeout: patience, ReadTimeout: patience,
	})
	c.t.Cleanup(func() { client.Close() })
	return client
}

// nothingDenied fails the test if a running node has refused a team anything.
func (c *company) nothingDenied() {
	c.t.Helper()
	for _, n := range c.Nodes {
		if !n.Running() {
			continue
		}
		entries, err := c.client(n.Redis, "default", 0).ACLLog(c.t.Context(), 100).Result()
		if err != nil {
			c.t.Fatal(err)
		}
		for _, e := range entries {
			// A worker of RQ looks for its own address in CLIENT LIST, and does without. newCompany may log in too early.
			optional := strings.HasPrefix(e.Username, withRQ.user) && e.Object == "client|list"
			if !optional && e.Reason != "auth" {
				c.t.Errorf("%s has denied %s the %s %s", n.Name, e.Username, e.Reason, e.Object)
			}
		}
	}
}

// A team runs an application.
type team struct {
	application
	t         *testing.T
	dir       string
	addr      string // of the URL
	tools     toolset
	ledger    ledger
	processes []*process
}

// hire prepares a team, whose programs connect by this code.
func (c *company) hire(t *testing.T, a application, addr, code string) *team {
	t.Helper()
	// The mode chooses the Celery that docs/clients.md recommends.
	m := &team{application: a, t: t, dir: t.TempDir(), addr: addr, tools: a.library.install(t, sentinel)}
	m.tools.env = append(m.tools.env, "PYTHONPATH="+strings.Join([]string{m.dir, absolute(t, "teams"), absolute(t, "common")}, ":"))
	switch a.user {
	case withCelery.user:
		code += "\n" + excerpt(t, securityPage, "`(app.conf.result_backend_transport_options.*?)`")
	case withRQ.user:
		m.tools.env = append(m.tools.env, excerpt(t, securityPage, "`(RQ_KEY_PREFIX=.*?)`"))
	}
	certs.Put(t, m.dir, "ca.crt", c.ca)
	certs.Put(t, m.dir, a.module, fmt.Appendf(nil, a.wrap+"\n", code))
	return m
}

func (m *team) start(role, user string, args []string, env ...string) *process {
	args = slices.Clone(args)
	if _, err := os.Stat(m.tools.bin(args[0])); m.tools.home != "" && err == nil {
		args[0] = m.tools.bin(args[0])
	}
	for i, arg := range args {
		if slices.Contains([]string{".py", ".js", ".rb"}, filepath.Ext(arg)) {
			args[i] = absolute(m.t, "teams/"+arg)
		}
	}
	name := fmt.Sprintf("%s-%s-%d", m.user, role, len(m.processes))
	p := start(m.t, m.dir, name, slices.Concat(m.tools.env, []string{
		"MODE=" + through, "NODES=" + m.addr, "NAME=" + m.user, "PASSWORD=" + teamPassword, "JOBS=0", "PAUSE=50", "BALLAST=0",
		fmt.Sprintf("URL=rediss://%s:%s@%s/%d", user, teamPassword, m.addr, m.database(m.t)),
		"LEDGER=" + filepath.Join(m.dir, name+".ledger"), "STOP=" + filepath.Join(m.dir, "stop"),
	}, env), args)
	m.processes = append(m.processes, p)
	return p
}

func (m *team) startWorker() *process { return m.start("worker", m.user+"-worker", m.worker) }

func (m *team) startProducer(env ...string) *process {
	return m.start("producer", m.user, m.produce, env...)
}

// until waits for something in the team's ledger. Its programs must keep running meanwhile.
func (m *team) until(what string, done func(*ledger) bool) {
	m.t.Helper()
	eventually(m.t, m.user+": "+what, func() bool {
		for _, p := range m.processes {
			if p.ends(0) > 0 {
				m.t.Fatalf("%s has failed", p.name)
			}
		}
		m.ledger.follow(m.t, m.dir)
		return done(&m.ledger)
	})
}

// progress waits until more jobs have been accepted and run.
func (m *team) progress(when string) {
	m.t.Helper()
	const more = 5
	m.ledger.follow(m.t, m.dir)
	made, runs := len(m.ledger.made), len(m.ledger.runs)
	m.until("jobs run "+when, func(l *ledger) bool { return len(l.made) >= made+more && len(l.runs) >= runs+more })
}

// finish stops the producer, which then checks all results, and waits until each accepted job has run.
func (m *team) finish(producer *process) {
	m.t.Helper()
	certs.Put(m.t, m.dir, "stop", nil)
	m.until("all accepted jobs have run", func(l *ledger) bool { return len(l.missing()) == 0 })
	m.until("the producer has all results", func(l *ledger) bool { return !producer.running() && len(l.missing()) == 0 })
	if status := producer.cmd.ProcessState.ExitCode(); status != 0 || len(m.ledger.wrong) > 0 {
		m.t.Errorf("%s: the producer's status is %d, and this was wrong: %.500v", m.user, status, m.ledger.wrong)
	}
}

// try runs a few jobs, none of which may get an error.
func (m *team) try() {
	m.t.Helper()
	if m.worker != nil {
		m.startWorker()
	}
	producer := m.startProducer()
	m.progress("at all")
	m.finish(producer)
	if len(m.ledger.unsure) > 0 {
		m.t.Errorf("the producer got errors: %.500v", m.ledger.unsure)
	}
}

// TestExamplesOfUsers runs each library as its user of docs/security.md.
func TestExamplesOfUsers(t *testing.T) {
	c := newCompany(t, "")
	for _, a := range applications {
		t.Run(a.library.name, func(t *testing.T) { c.hire(t, a, c.Nodes[1].Redis, a.url).try() })
	}
	c.nothingDenied()

	// A channel of each kind, and the only user that may have it.
	channels := map[string]string{
		"billing:celery-task-meta-1": "billing", "/1.celery.pidbox": "billing", "/1.celeryev/task.multi": "billing", "reports:pubsub:one": "reports",
		"celery-task-meta-1": "", "/7.celery.pidbox": "", "/11.celeryev/task.multi": "", "rq:pubsub:one": "",
	}
	for _, a := range applications {
		client := c.client(c.Nodes[1].Redis, a.user, a.database(t))
		for channel, owner := range channels {
			if err := client.Publish(t.Context(), channel, "{}").Err(); redis.HasErrorPrefix(err, "NOPERM") != (owner != a.user) {
				t.Errorf("%s publishes to %s: %v", a.user, channel, err)
			}
		}
		for _, command := range [][]any{{"SELECT", 0}, {"SELECT", a.database(t) + 1}, {"FLUSHALL"}, {"PSUBSCRIBE", "*"}} {
			if err := client.Do(t.Context(), command...).Err(); !redis.HasErrorPrefix(err, "NOPERM") {
				t.Errorf("%s runs %v: %v", a.user, command, err)
			}
		}
	}
}

// TestExamplesOfSentinel runs the Sentinel examples of docs/clients.md as they are printed but for the addresses.
func TestExamplesOfSentinel(t *testing.T) {
	c := newCompany(t, "")
	leader := c.Settled()
	// The first node never starts, and the second is a follower.
	follower := c.Others(leader)[0]
	addrs := []string{c.Add().Redis, follower.Redis, leader.Redis}
	block := func(mark string) string {
		code := excerpt(t, clientsPage, "(?s)```[a-z]+\n([^`]*"+regexp.QuoteMeta(mark)+"[^`]*)```")
		return regexp.MustCompile(`node-\d\W+(port: )?6379`).ReplaceAllStringFunc(code, func(node string) string {
			host, port, _ := net.SplitHostPort(addrs[node[5]-'1'])
			return host + strings.TrimSuffix(node[6:], "6379") + port
		})
	}
	for _, e := range []struct {
		application
		code string
	}{
		{withHuey, block("import Sentinel") + block("connection_pool=leader")},
		{withCelery, block("sentinel://")},
		{withRQ, block("SENTINEL = ")},
		{withBullMQ, block("sentinelPassword")},
		{withSidekiq, block("rediss://mymaster")},
	} {
		t.Run(e.library.name, func(t *testing.T) { c.hire(t, e.application, addrs[0], e.code).try() })
	}
	c.nothingDenied()
}
