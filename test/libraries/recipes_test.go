//go:build libraries

package libraries

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// recipes are the applications of docs/recipes.md, with the settings it names.
var recipes = []library{django, laravel("phpredis"), laravel("predis"), sidekiqSite, airflow, n8n}

// TestRecipes runs whole applications as TestLibraries runs libraries.
func TestRecipes(t *testing.T) { runAll(t, recipes) }

// Django with its cache, sessions, channels and Celery. A producer is a user of the site.
var django = library{
	name: "django", modes: []string{url, through}, install: site(python("django")),
	servers: func(tools toolset) [][]string {
		return [][]string{{"sh", "-c", `exec "$0" -b 127.0.0.1 -p $PORT app:application`, tools.bin("daphne")}}
	},
	workers: func(tools toolset, _ string, _ []string) [][]string {
		worker := func(name string) []string {
			return []string{tools.bin("celery"), "-A", "app:jobs", "worker", "-n", name + "@localhost", "-l", "INFO", "-c", "2"}
		}
		return [][]string{worker("one"), worker("two")}
	},
	produce: script, holds: celery.holds, loses: celery.loses, twice: celery.twice, resend: celery.resend, slow: celery.slow,
}

// site gives an application a port for its web server.
func site(install func(*testing.T, string) toolset) func(*testing.T, string) toolset {
	return func(t *testing.T, mode string) toolset {
		tools := install(t, mode)
		tools.env = append(tools.env, "PORT="+freePort(t))
		return tools
	}
}

// laravel is Debian's: apt-get install php-cli php-redis php-predis php-laravel-framework.
// Its jobs are in two queues, one urgent.
func laravel(client string) library {
	return library{
		name: "laravel-" + client, modes: []string{url, through},
		install: func(t *testing.T, _ string) toolset {
			command(t, "", "php", "-r", `require "Illuminate/autoload.php"; require "Predis/autoload.php"; new Redis;`)
			return toolset{source: absolute(t, "laravel"), env: []string{"REDIS_CLIENT=" + client}}
		},
		workers: func(tools toolset, _ string, _ []string) [][]string {
			// A worker ends when it has lost its connection.
			worker := []string{"sh", "-c", supervisor, "supervisor", "php", tools.file("artisan"), "queue:work", "--queue=high,default", "--sleep=0.1"}
			return [][]string{worker, worker, worker}
		},
		produce: func(tools toolset) []string { return []string{"php", tools.file("produce.php")} },
		// A job whose end was not written runs again after retry_after.
		holds: 1, twice: true, slow: 40 * time.Second,
	}
}

// sidekiqSite needs ruby-gitlab-sidekiq-fetcher, too.
var sidekiqSite = library{
	name: "sidekiq-site", modes: []string{url, through}, install: sidekiq.install,
	workers: func(tools toolset, _ string, _ []string) [][]string {
		worker := []string{"sidekiq", "-r", tools.file("site.rb"), "-c", "4", "-q", "critical,8", "-q", "default,4", "-q", "push,2", "-q", "mailers"}
		return [][]string{worker, worker, worker}
	},
	produce: func(tools toolset) []string {
		return []string{"ruby", "-r", tools.file("site.rb"), tools.file("produce.rb")}
	},
	// A job whose worker's connection died waits until that worker has ended, and its
	// heartbeat with it.
	holds: 4, twice: true, resend: true, slow: 100 * time.Second,
}

// airflow has a scheduler, a web server and PostgreSQL beside its workers.
var airflow = library{
	name: "airflow", modes: []string{url, through},
	install: database(site(python("airflow"))),
	servers: func(tools toolset) [][]string {
		return [][]string{{"sh", tools.file("serve.sh"), tools.bin("airflow")}}
	},
	workers: func(tools toolset, _ string, _ []string) [][]string {
		worker := []string{"sh", tools.file("worker.sh"), tools.bin("airflow")}
		return [][]string{worker, worker}
	},
	produce: script, holds: celery.holds, loses: celery.loses, twice: celery.twice, resend: celery.resend, slow: celery.slow,
}

// n8n has a main process, which answers webhooks, and PostgreSQL beside its workers.
var n8n = library{
	name: "n8n", modes: []string{url, through}, install: database(site(node("n8n"))),
	servers: func(tools toolset) [][]string {
		return [][]string{{"sh", tools.file("serve.sh"), n8nProgram(tools)}}
	},
	workers: func(tools toolset, _ string, _ []string) [][]string {
		worker := []string{"sh", tools.file("worker.sh"), n8nProgram(tools)}
		return [][]string{worker, worker}
	},
	produce: nodeProducer, holds: 5, twice: bull.twice,
}

func n8nProgram(tools toolset) string {
	return filepath.Join(tools.home, "node_modules", ".bin", "n8n")
}

// database gives an application a port and a directory for PostgreSQL.
func database(install func(*testing.T, string) toolset) func(*testing.T, string) toolset {
	return func(t *testing.T, mode string) toolset {
		tools := install(t, mode)
		data, err := os.MkdirTemp("", "trivet-postgres-") // not t.TempDir, which only root may enter
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { os.RemoveAll(data) })
		tools.env = append(tools.env, "PGPORT="+freePort(t), "PGDATA="+data)
		return tools
	}
}
