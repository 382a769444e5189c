package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/trivetdb/trivet/test/cluster"
)

var metricName = regexp.MustCompile(`\b(?:trivet|process)_[a-z0-9_]+\b`)

func metricsOf(t *testing.T, n *cluster.Node) string {
	t.Helper()
	r, err := http.Get("http://" + n.HTTP + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}

// TestMonitoring looks for each metric of the alerts and of the dashboard on a
// node of a cluster, so that none waits for a name that is not there.
func TestMonitoring(t *testing.T) {
	t.Parallel()
	c := cluster.Steady(t, 3, "--queue-metrics", "jobs,3/jobs,set,zset,stream,gone", "--queue-limits", "mail=4", "--db-maxmemory", "0=1gb")
	leader := c.Settled()
	conn := leader.Client()
	defer conn.Close()
	for _, args := range [][]any{
		{"RPUSH", "jobs", "a", "b"}, {"SADD", "set", "a"}, {"ZADD", "zset", 1, "a", 2, "b", 3, "c"},
		{"XADD", "stream", "*", "k", "v"}, {"SADD", "queues", "mail"}, {"LPUSH", "queue:mail", `{"class":"Mail"}`}, {"SAVE"},
	} {
		if err := conn.Do(t.Context(), args...).Err(); err != nil {
			t.Fatal(args, err)
		}
	}
	c.Leveled()
	s, err := leader.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var text string
	c.Until("all members answer, and the queues are found", cluster.Patience, func(context.Context) bool {
		text = metricsOf(t, leader)
		return strings.Contains(text, "\ntrivet_voters_reachable 3\n") && strings.Contains(text, `trivet_queue_bytes{db="0",library="sidekiq",queue="mail"} `) &&
			strings.Contains(text, `trivet_queue_limit_ratio{db="0",library="sidekiq",queue="mail"} 0.25`) && strings.Contains(text, `trivet_database_max_bytes{db="0"}`)
	})
	contains(t, text, "\ntrivet_members_reachable 3\n", "\ntrivet_voters 3\n",
		fmt.Sprintf("\ntrivet_level %d\n", s.Node.NewestLevel), fmt.Sprintf("\ntrivet_newest_level %d\n", s.Node.NewestLevel),
		`trivet_queue_length{db="0",key="jobs"} 2`, `trivet_queue_length{db="3",key="jobs"} 0`, `trivet_queue_length{db="0",key="set"} 1`,
		`trivet_queue_length{db="0",key="zset"} 3`, `trivet_queue_length{db="0",key="stream"} 1`, `trivet_queue_length{db="0",key="gone"} 0`,
		`trivet_queue_jobs{db="0",library="sidekiq",queue="mail",state="waiting"} 1`, `trivet_queue_added_total{db="0",library="sidekiq",queue="mail"} 1`,
		`trivet_snapshots_total{result="ok"} 1`, "\ntrivet_max_memory_bytes 0\n", "\ntrivet_data_cold_bytes 0\n")
	if u := s.Node.Usage; u.Pinned <= 0 || u.Resident < u.Pinned || u.Cold != 0 {
		t.Errorf("a few small keys take %+v", u)
	}
	documented(t, text)
	// Only nodes with certificates have these; the tests of node show them.
	text += "trivet_tls_certificate_expiry_timestamp_seconds trivet_file_faulty "
	text += "trivet_link_up trivet_link_lag_seconds trivet_link_stopped "      // see test/standby
	text += "trivet_archive_age_seconds trivet_archive_gap_timestamp_seconds " // see test/archive
	for _, file := range []string{"alerts.yaml", "dashboard.json"} {
		used, err := os.ReadFile("../../helm/trivet/files/" + file)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range metricName.FindAllString(string(used), -1) {
			if !strings.Contains(text, name+" ") && !strings.Contains(text, name+"{") {
				t.Errorf("%s uses %s, which no node shows", file, name)
			}
		}
	}
	c.Others(leader)[0].Kill()
	c.Until("one is missing", cluster.Patience, func(context.Context) bool {
		now := metricsOf(t, leader)
		return strings.Contains(now, "\ntrivet_voters_reachable 2\n") && strings.Contains(now, "\ntrivet_members_reachable 2\n")
	})
	if follower := metricsOf(t, c.Others(leader)[1]); strings.Contains(follower, "trivet_voters") || strings.Contains(follower, "trivet_queue_jobs") {
		t.Error("a follower tells what only the leader knows")
	}
}

var (
	helpOf    = regexp.MustCompile(`(?m)^# HELP (trivet_\w+) (.*)\n# TYPE \w+ (\w+)$`)
	libraries = regexp.MustCompile(`^trivet_(raft|memberlist)_`)
)

// documented has docs/metrics.md say of each metric what the node says.
func documented(t *testing.T, metrics string) {
	t.Helper()
	page, err := os.ReadFile("../../docs/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range helpOf.FindAllStringSubmatch(metrics, -1) {
		row := fmt.Sprintf("\n| `%s` | %s | %s |\n", m[1], m[3], m[2])
		if !libraries.MatchString(m[1]) && !strings.Contains(string(page), row) {
			t.Errorf("docs/metrics.md lacks this line:%s", row)
		}
	}
}

var (
	siteURL  = regexp.MustCompile(`(?m)^site_url: (\S+)$`)
	headings = regexp.MustCompile(`(?m)^### (\w+)$`)
)

// TestRunbooks follows each alert's link to its heading in docs/alerts.md, as the site shows it.
func TestRunbooks(t *testing.T) {
	read := func(name string) []byte {
		text, err := os.ReadFile("../../" + name)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	site := siteURL.FindSubmatch(read("docs/site/mkdocs.yml"))
	if site == nil {
		t.Fatal("docs/site/mkdocs.yml has no site_url")
	}
	explained := map[string]bool{}
	for _, h := range headings.FindAllSubmatch(read("docs/alerts.md"), -1) {
		explained[string(h[1])] = true
	}
	for _, file := range []string{"alerts.yaml", "backup-alerts.yaml"} {
		var rules struct {
			Groups []struct {
				Rules []struct {
					Alert       string
					Annotations map[string]string
				}
			}
		}
		if err := yaml.Unmarshal(read("helm/trivet/files/"+file), &rules); err != nil {
			t.Fatal(err)
		}
		for _, r := range rules.Groups[0].Rules {
			if !explained[r.Alert] {
				t.Errorf("docs/alerts.md has no heading %s", r.Alert)
			}
			delete(explained, r.Alert)
			if want := string(site[1]) + "docs/alerts/#" + strings.ToLower(r.Alert); r.Annotations["runbook_url"] != want {
				t.Errorf("%s: the runbook_url of %s is %q, want %s", file, r.Alert, r.Annotations["runbook_url"], want)
			}
		}
	}
	for name := range explained {
		t.Errorf("docs/alerts.md explains %s, which is no alert", name)
	}
}
