//go:build servers

// Package archive tests trivet backup --follow and trivet restore on real processes.
package archive

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
)

func TestMain(m *testing.M) {
	cluster.Parallel(4)
	os.Exit(cluster.Main(m, func(testing.TB) {}))
}

// A site is a cluster and its archive.
type site struct {
	*cluster.Cluster
	t   testing.TB
	dir string
}

func newSite(t testing.TB, nodes int) *site {
	s := &site{cluster.Start(t, nodes, "--on-follower", "forward"), t, t.TempDir()}
	s.Leveled()
	return s
}

func (s *site) addr() string {
	var all []string
	for _, n := range s.Nodes {
		all = append(all, n.Redis)
	}
	return "--addr=" + strings.Join(all, ",")
}

func start(t testing.TB, cmd *exec.Cmd) (kill func()) {
	t.Helper()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	kill = func() {
		cmd.Process.Kill()
		cmd.Wait()
	}
	t.Cleanup(kill)
	return kill
}

func (s *site) follow(flags ...string) (kill func()) {
	cmd := exec.Command(cluster.Binary(s.t), append([]string{"backup", "--follow", "--output", s.dir, s.addr()}, flags...)...)
	cmd.Stderr = s.t.Output()
	return start(s.t, cmd)
}

// archived waits until the cluster reports that the present is in the archive, and returns the next second.
func (s *site) archived() string {
	s.t.Helper()
	next := time.Now().Unix() + 1
	s.Until("the archive has caught up", 2*time.Minute, func(ctx context.Context) bool {
		now := time.Now().Unix()
		status, err := s.Nodes[0].Status(ctx)
		return err == nil && status.Node.Feed.ArchiveAge != nil && now-*status.Node.Feed.ArchiveAge > next
	})
	return time.Unix(next, 0).Format(time.RFC3339)
}

// trivet wants an exit status, and a match for a regular expression in the output.
func (s *site) trivet(status int, want string, args ...string) []string {
	s.t.Helper()
	out, errs, got := cluster.Run(s.t, append(args, s.addr())...)
	match := regexp.MustCompile(want).FindStringSubmatch(out + errs)
	if got != status || match == nil {
		s.t.Fatalf("trivet %q: want status %d and %s, got %d:\n%s%s", args, status, want, got, out, errs)
	}
	return match
}

// do runs commands, and checks the reply of each that is followed by " => " and a regular expression.
func (s *site) do(commands ...string) {
	s.t.Helper()
	c := s.Nodes[0].Client()
	defer c.Close()
	for _, line := range commands {
		command, want, checked := strings.Cut(line, " => ")
		v, err := c.Do(s.t.Context(), anys(strings.Fields(command))...).Result()
		if got := strings.Trim(fmt.Sprint(v), "[]"); err != nil || checked && !regexp.MustCompile("^"+want+"$").MatchString(got) {
			s.t.Fatalf("%.200s: got %.200s, %v", line, got, err)
		}
	}
}

func (s *site) metrics() string {
	r, err := http.Get("http://" + s.Nodes[0].HTTP + "/metrics")
	if err != nil {
		s.t.Fatal(err)
	}
	defer r.Body.Close()
	body, _ := io.ReadAll(r.Body)
	return string(body)
}

func anys(words []string) (all []any) {
	for _, word := range words {
		all = append(all, word)
	}
	return all
}

func (s *site) files(pattern string) []string {
	all, _ := filepath.Glob(filepath.Join(s.dir, pattern))
	return all
}

func TestEventsAndDamage(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	kill := s.follow()
	s.archived()
	s.do("RPUSH mail a b", "RPUSH long 1 2 3 4 5 6 7 8 9 10", "DEL long")
	early := s.archived()
	s.trivet(0, "", "purge", "mail", "--yes")
	s.do("RPUSH mail c", "FLUSHDB", "RPUSH mail d")
	s.archived()
	s.archived()
	s.trivet(0, "newest recoverable moment is", "status")
	if metrics := s.metrics(); !strings.Contains(metrics, "\ntrivet_archive_age_seconds ") {
		t.Error("the archive's age is not among the metrics")
	}
	at := s.trivet(0, `(?s)(before:\w+) +DEL of 10 .*long.*(before:\w+) +purge of waiting .*mail.*(before:\w+) +FLUSHDB of 1 keys`, "restore", s.dir)
	s.trivet(0, "10 waiting added", "restore", s.dir, "--at", at[1], "--queue", "long", "--yes")
	s.trivet(1, "not confirmed", "restore", s.dir, "--at", at[2], "--queue", "mail")
	s.trivet(0, "2 waiting added", "restore", s.dir, "--at", at[2], "--queue", "mail", "--yes")
	s.do("LRANGE mail 0 -1 => d a b")
	s.trivet(1, "there are keys already", "restore", s.dir, "--at", at[3])
	s.trivet(0, "restored 1 keys", "restore", s.dir, "--at", at[3], "--force")
	s.do("LRANGE mail 0 -1 => c")
	s.archived() // the restore has ended the stream
	kill()
	s.trivet(0, "has a gap", "backup", "--verify", s.dir)

	part := s.files("*-flush*")[0]
	content, _ := os.ReadFile(part)
	content[len(content)-1]++
	os.WriteFile(part, content, 0o600)
	s.trivet(1, filepath.Base(part)+" is damaged", "backup", "--verify", s.dir)
	os.Remove(part)
	s.trivet(1, "a part is missing after", "backup", "--verify", s.dir)
	s.trivet(0, "wrote 2 keys", "restore", s.dir, "--at", at[1], "--output", t.TempDir())
	s.trivet(1, "cannot restore", "restore", s.dir, "--at", "1999"+early[4:], "--force")
}

func TestRetentionKeepsData(t *testing.T) {
	t.Parallel()
	s, backups := newSite(t, 1), t.TempDir()
	s.do("RPUSH mail a")
	full := s.trivet(0, `output +(\S+)`, "backup", "--output", backups, "--keep", "1")[1]
	kill := s.follow("--retain", "2s")
	s.archived()
	s.do("RPUSH mail b", "FLUSHALL")
	seen := map[string]bool{}
	s.Until("an empty base has expired", 2*time.Minute, func(context.Context) bool {
		bases := s.files("*-0.base")
		for _, name := range bases {
			seen[name] = true
		}
		return len(seen) > len(bases)
	})
	kill()
	s.trivet(0, "", "backup", "--output", backups, "--keep", "1")
	s.trivet(0, "restores 1 keys", "backup", "--verify", full)
	s.trivet(0, "", "backup", "--verify", s.dir)
	s.trivet(0, "2 waiting added", "restore", s.dir, "--at", s.trivet(0, `before:\w+`, "restore", s.dir)[0], "--queue", "mail", "--yes")
}

func TestKeepIgnoresLeftovers(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	for data, leftover := range map[string]string{
		"QUEUE ADD mail a DELAY 86400000":           "PING",
		"RPUSH mail a":                              "SETEX heartbeat 1000 1",
		"RPUSH mail " + strings.Repeat("a", 20_000): "SET version 1",
		"RPUSH mail b":                              "MSET _kombu.binding.celery 1 dramatiq:__heartbeats__ 1 rq:workers 1 rq:workers:a 1 bull:a:meta 1 app:processes 1 stat:failed 1 asynq:servers 1",
	} {
		backup := []string{"backup", "--output", t.TempDir(), "--keep", "1"}
		s.do("FLUSHALL", data)
		full := s.trivet(0, `output +(\S+)`, backup...)[1]
		s.do("FLUSHALL", leftover)
		time.Sleep(time.Second) // names have seconds
		s.trivet(0, "", backup...)
		s.trivet(0, "restores", "backup", "--verify", full)
	}
}

func TestKeepLooksBeforeItDeletes(t *testing.T) {
	t.Parallel()
	s, other, dir := newSite(t, 1), newSite(t, 1), t.TempDir()
	backup := func(s *site, keep string) string {
		time.Sleep(time.Second) // names have seconds
		return s.trivet(0, `output +(\S+)`, "backup", "--output", dir, "--keep", keep)[1]
	}
	s.do("RPUSH mail " + strings.Repeat("a", 2000))
	other.do("RPUSH mail a")
	foreign, oldest, intact, damaged := backup(other, "9"), backup(s, "9"), backup(s, "9"), backup(s, "9")
	os.Truncate(damaged, 1000)
	s.do("FLUSHALL")
	backup(s, "1")
	for path, kept := range map[string]bool{foreign: true, oldest: false, intact: true} {
		if _, err := os.Stat(path); (err == nil) != kept {
			t.Errorf("%s should be kept: %v, but: %v", path, kept, err)
		}
	}
}

func TestRetentionSparesAnIntactBase(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.do("RPUSH mail a")
	until := func(what string, done func() bool) {
		s.Until(what, 2*time.Minute, func(context.Context) bool { return done() })
	}
	kill := s.follow("--base-every", "2s")
	until("there are three bases", func() bool { return len(s.files("[0-9]*.base")) >= 3 })
	s.do("FLUSHALL")
	until("there are empty bases", func() bool { return len(s.files("[0-9]*-0.base")) >= 2 })
	kill()
	empty := s.files("[0-9]*-0.base")
	bases := s.files("[0-9]*.base")
	bases = bases[:len(bases)-len(empty)]
	os.Truncate(bases[len(bases)-1], 50)
	s.follow("--retain", "2s")
	until("an empty base has expired", func() bool { return s.files(filepath.Base(empty[0])) == nil })
	if _, err := os.Stat(bases[len(bases)-2]); err != nil {
		t.Error(err)
	}
}

func TestResumingReplacesDamagedFiles(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.do("RPUSH mail a")
	kill := s.follow()
	s.archived()
	for i, kind := range []string{"*.base", "*.changes"} {
		kill()
		for _, name := range s.files(kind) {
			os.Truncate(name, 100)
		}
		kill = s.follow()
		s.Until("there is a new base", time.Minute, func(context.Context) bool { return len(s.files("*.base")) > i+1 })
		s.trivet(0, "wrote 1 keys", "restore", s.dir, "--at", s.archived(), "--output", t.TempDir())
	}
}

func TestArchiverRereadsItsPassword(t *testing.T) {
	t.Parallel()
	s, file := newSite(t, 1), filepath.Join(t.TempDir(), "password")
	for i, password := range []string{"old", "new"} {
		if err := os.WriteFile(file, []byte(password), 0o600); err != nil {
			t.Fatal(err)
		}
		s.do("ACL DELUSER archiver", "ACL SETUSER archiver on +@all ~* >"+password)
		if i == 0 {
			s.follow("--user", "archiver", "--password-file", file)
		}
		s.archived()
	}
}
