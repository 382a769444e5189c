//go:build libraries

package libraries

import (
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/cluster"
)

const notes = "helm/trivet/templates/NOTES.txt"

// These run after an example. They check the settings that the library really uses, and enqueue one job.
const (
	checkHuey = `
settings = huey.storage.pool.connection_kwargs
assert settings['socket_timeout'] is None and settings['retry'].get_retries() > 3, settings
huey.task(name='job')(lambda: None)()`
	checkCelery = `
assert app.conf.broker_connection_max_retries is None, 'workers give up'
assert app.conf.redis_retry_on_timeout, 'results are not sent again'
assert app.conf.broker_transport_options['visibility_timeout'] >= 3600, 'tasks with a countdown run twice'
app.send_task('job')`
	checkBullMQ = `
worker.close().then(() => queue.add('job', {})).then((job) => process.exit(job.opts.attempts > 1 ? 0 : 1))`
)

// TestExamples runs the code that users copy, as it is printed but for the address.
func TestExamples(t *testing.T) {
	const password = "of-a-test"
	node := cluster.Start(t, 1).Leader()
	anonymous := node.Client()
	defer anonymous.Close()
	if err := anonymous.Do(t.Context(), "ACL", "SETUSER", "default", ">"+password).Err(); err != nil {
		t.Fatal(err)
	}
	client := redis.NewClient(&redis.Options{Addr: node.Redis, Password: password, ReadTimeout: cluster.Patience})
	defer client.Close()
	host, port, _ := net.SplitHostPort(node.Redis)
	env := []string{"PASSWORD=" + password, "REDIS_URL=redis://:" + password + "@" + node.Redis + "/0"}
	address := strings.NewReplacer("trivet.queues", host, "6379", port)

	for _, e := range []struct {
		page       string
		code       string // a pattern whose group is the example
		library    library
		imports    string // what the page leaves out
		check, key string // key is the list that has the job then
	}{
		{"docs/kubernetes-start.md", `(?s)jobs\.py='\n(.*?)\n    '\n`, huey, "", checkHuey, "huey.redis.app"},
		{"docs/kubernetes-keda.md", `(?s)jobs\.py='\n(.*?)\n    '\n`, celery, "", checkCelery, "celery"},
		{notes, `(?s)\n(  huey .*?)\n  RQ `, huey, "import os, redis; from huey import RedisHuey", checkHuey, "huey.redis.app"},
		{notes, `(?s)\n(  Celery .*?)\n  Sidekiq `, celery, "import os; from celery import Celery", checkCelery, "celery"},
		{notes, `(?s)\n(  BullMQ .*?)\n  asynq `, bullmq,
			"const {Queue, Worker} = require('bullmq'), IORedis = require('ioredis'), job = async () => {}", checkBullMQ, "bull:app:wait"},
	} {
		t.Run(filepath.Base(e.page)+"/"+e.library.name, func(t *testing.T) {
			tools := e.library.install(t, url)
			program := e.imports + "\n" + address.Replace(example(t, e.page, e.code)) + e.check
			args := []string{tools.bin("python"), "-c", program}
			if e.library.name == bullmq.name {
				args = []string{"node", "-e", program}
			}
			succeed(t, append(tools.env, env...), args)
			if n, err := client.LLen(t.Context(), e.key).Result(); err != nil || n != 1 {
				t.Errorf("%s has %d jobs, want 1: %v", e.key, n, err)
			}
			client.FlushAll(t.Context())
		})
	}
}

// TestExamplesOfReadme runs the README's job, kills the leader, and runs it again.
func TestExamplesOfReadme(t *testing.T) {
	nodes, tools, dir := cluster.Start(t, 3), huey.install(t, url), t.TempDir()
	leader := nodes.Settled()
	var ports []string
	for i, node := range nodes.Nodes {
		_, port, _ := net.SplitHostPort(node.Redis)
		ports = append(ports, strconv.Itoa(6379+i), port)
	}
	// Not example, which would take the function's indentation for a margin.
	code := strings.NewReplacer(ports...).Replace(excerpt(t, "README.md", "(?s)```python\n(.*?)```"))
	if err := os.WriteFile(filepath.Join(dir, "jobs.py"), []byte(code), 0o644); err != nil {
		t.Fatal(err)
	}
	env := append(tools.env, "PYTHONPATH="+dir)
	start(t, dir, "worker", env, []string{tools.bin("huey_consumer"), excerpt(t, "README.md", `huey_consumer (\S+) &`)})
	job := []string{tools.bin("python"), "-c", "def print(sum): assert sum == 5, sum\n" + excerpt(t, "README.md", `python -c '(.*)'`)}
	succeed(t, env, job)
	leader.Kill()
	nodes.Leader()
	succeed(t, env, job)
}

// example returns code from a page, without the margin: its indentation, or the library's name.
func example(t *testing.T, page, pattern string) string {
	t.Helper()
	margin := `(?m)^ {4}`
	if page == notes {
		margin = `(?m)^.{12}`
	}
	return regexp.MustCompile(margin).ReplaceAllString(excerpt(t, page, pattern), "")
}

// excerpt returns what the group of a pattern matches in a page.
func excerpt(t *testing.T, page, pattern string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../..", page))
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile(pattern).FindSubmatch(text)
	if found == nil {
		t.Fatalf("%s has nothing like %s", page, pattern)
	}
	return string(found[1])
}

// succeed runs a program to its end.
func succeed(t *testing.T, env, args []string) {
	t.Helper()
	if status := start(t, t.TempDir(), "example", env, args).ends(patience); status != 0 {
		t.Fatalf("it ended with status %d (-1: not at all)", status)
	}
}

// TestDjangoCacheClear calls cache.clear() with the settings of docs/recipes.md, and counts the jobs.
func TestDjangoCacheClear(t *testing.T) {
	node, tools := cluster.Start(t, 1).Leader(), django.install(t, url)
	env := append(tools.env, "MODE="+url, "NODES="+node.Redis, "NAME=clear", "JOBS=100")
	client := node.Client()
	defer client.Close()
	succeed(t, env, []string{tools.bin("python"), tools.file("clear.py")})
	if n, err := client.LLen(t.Context(), "celery").Result(); err != nil || n != 100 {
		t.Errorf("%d of 100 jobs are left: %v", n, err)
	}
}
