//go:build servers

// Package standby tests a standby and its primary, as two clusters of real processes.
package standby

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
)

func TestMain(m *testing.M) {
	cluster.Parallel(6)
	os.Exit(cluster.Main(m, func(testing.TB) {}))
}

// do runs a command, and returns its reply or its error as text.
func do(t *testing.T, n *cluster.Node, command string) string {
	var args []any
	for word := range strings.FieldsSeq(command) {
		args = append(args, word)
	}
	c := n.Client()
	defer c.Close()
	v, err := c.Do(t.Context(), args...).Result()
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(v)
}

func want(t *testing.T, got, part string) {
	t.Helper()
	if !strings.Contains(got, part) {
		t.Errorf("got %q, want %q in it", got, part)
	}
}

func trivet(t *testing.T, n *cluster.Node, args ...string) string {
	t.Helper()
	out, errs, status := cluster.Run(t, append(args, "--addr", n.Redis)...)
	if status != 0 {
		t.Fatalf("trivet %q: status %d\n%s%s", args, status, out, errs)
	}
	return out + errs
}

func metrics(t *testing.T, n *cluster.Node) string {
	t.Helper()
	r, err := http.Get("http://" + n.HTTP + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func await(t *testing.T, c *cluster.Cluster, n *cluster.Node, command, part string) {
	t.Helper()
	c.Until(command+" has "+part, time.Minute, func(context.Context) bool { return strings.Contains(do(t, n, command), part) })
}

func TestStandby(t *testing.T) {
	t.Parallel()
	first := cluster.Start(t, 1)
	a := first.Nodes[0]
	for _, command := range []string{
		"ACL SETUSER standby on >secret +psync +replconf +raft|backup", "RPUSH jobs one two", "QUEUE TAKE 1 jobs LEASE 9000000",
		"XADD events IDMP producer 1 * f v",
	} {
		do(t, a, command)
	}
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("\ufeffsecret\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	second := cluster.Start(t, 1, "--standby-of", a.Redis, "--standby-users", "yes", "--primary-user", "standby", "--primary-password-file", password)
	b := second.Nodes[0]
	await(t, second, b, "INFO replication", "link_state:up")
	do(t, a, "QUEUE ADD jobs three DELAY 9000000")
	do(t, a, "ACL SETUSER later on")
	entry := do(t, a, "XADD events IDMP producer 2 * f v")
	await(t, second, b, "XLEN events", "2")
	want(t, do(t, b, "BRPOP none 0"), "READONLY")
	want(t, trivet(t, a, "status"), "is followed by")
	want(t, metrics(t, a), "\ntrivet_external_replicas 1\n")
	want(t, metrics(t, b), "\ntrivet_link_up 1\n")
	want(t, metrics(t, b), "\ntrivet_link_lag_seconds ")

	// The primary is lost, and comes back with a write that the standby never got.
	a.Kill()
	want(t, trivet(t, b, "promote"), "It has the primary's writes up to")
	b.Stop()
	b.Start()
	second.Settled()
	want(t, do(t, b, "QUEUE PEEK jobs TAKEN"), "two")
	want(t, do(t, b, "QUEUE PEEK jobs DELAYED"), "three")
	want(t, do(t, b, "ACL USERS"), "later")
	want(t, do(t, b, "XADD events IDMP producer 2 * f v"), entry)
	a.Start()
	first.Settled()
	do(t, a, "SET only here")
	trivet(t, a, "import", "--follow", "--replace", "redis://"+b.Redis)
	want(t, trivet(t, a, "verify", "redis://"+b.Redis), "2 keys, 0 different")

	// A planned switch back needs no full sync, and the new standby still gets leases.
	trivet(t, a, "cutover", "redis://"+b.Redis, "--reverse", a.Redis)
	want(t, do(t, b, "SET k v"), "READONLY")
	do(t, a, "QUEUE TAKE 1 jobs LEASE 9000000")
	await(t, second, b, "QUEUE PEEK jobs TAKEN", "one")
	if s, err := a.Status(t.Context()); err != nil || s.Node.Feed.FullSyncs != 0 || s.Node.Feed.Resumed == 0 {
		t.Errorf("the feed is %+v, %v", s.Node.Feed, err)
	}
}

func TestLinkIsRefused(t *testing.T) {
	t.Parallel()
	first, second := cluster.Start(t, 1), cluster.Start(t, 1)
	a, b := first.Nodes[0], second.Nodes[0]
	do(t, a, "ACL SETUSER reader on >secret +@read")
	do(t, a, "ACL SETUSER redis on >secret +psync +replconf")
	do(t, b, "SET own key")
	for follow, why := range map[string]string{
		a.Redis + " AUTH reader wrong": "WRONGPASS", a.Redis + " AUTH reader secret": "'replconf'", a.Redis + " AUTH redis secret": "'raft|backup'",
		b.Redis: "cannot follow itself",
	} {
		want(t, do(t, b, "RAFT FOLLOW "+follow), "OK")
		await(t, second, b, "INFO replication", why)
	}
	want(t, trivet(t, b, "promote", "--force"), "never caught up")
	want(t, do(t, b, "GETDEL own"), "key")
}

// A cutover pauses the writes, has the cluster follow, and then disconnects the clients. An error would end a Celery worker.
func TestPausedClientsGetNoError(t *testing.T) {
	t.Parallel()
	first, second := cluster.Start(t, 1), cluster.Start(t, 1)
	a, b := first.Nodes[0], second.Nodes[0]
	replies := make(chan string, 2)
	go func() { replies <- do(t, a, "BRPOP jobs 0") }()
	await(t, first, a, "INFO clients", "blocked_clients:1")
	do(t, a, "CLIENT PAUSE 600000 WRITE")
	do(t, a, "RAFT FOLLOW "+b.Redis)
	await(t, first, a, "INFO replication", "link_state:up")
	go func() { replies <- do(t, a, "SET k v") }()
	do(t, b, "LPUSH jobs one")
	await(t, first, a, "LLEN jobs", "1")
	await(t, first, a, "CLIENT LIST", "cmd=set")
	do(t, a, "CLIENT KILL TYPE normal")
	do(t, a, "CLIENT UNPAUSE")
	for range 2 {
		if got := <-replies; strings.Contains(got, "READONLY") {
			t.Errorf("a client got %q", got)
		}
	}
}

// The primary loses its disks, and its supervisor starts it again. Producers may reach it before the standby does.
func TestStandbyOutlivesItsPrimarysDisks(t *testing.T) {
	t.Parallel()
	first := cluster.Start(t, 1)
	a := first.Nodes[0]
	do(t, a, "RPUSH jobs one two")
	second := cluster.Start(t, 1, "--standby-of", a.Redis)
	b := second.Nodes[0]
	await(t, second, b, "LLEN jobs", "2")
	await(t, second, b, "INFO replication", "link_state:up")
	b.Stop()
	a.Kill()
	if err := os.RemoveAll(a.Dir); err != nil {
		t.Fatal(err)
	}
	a.Start()
	first.Leveled()
	do(t, a, "RPUSH jobs new")
	b.Start()
	await(t, second, b, "INFO replication", "link_state:stopped")
	want(t, metrics(t, b), "\ntrivet_link_stopped 1\n")
	for command, text := range map[string]string{"status": "another cluster answers", "doctor": "link", "import --follow redis://" + a.Redis: "--replace"} {
		out, errs, status := cluster.Run(t, append(strings.Fields(command), "--addr", b.Redis)...)
		if want(t, out+errs, text); status != 1 || strings.Contains(out, "need attention") {
			t.Errorf("trivet %s: status %d\n%s", command, status, out)
		}
	}
	do(t, b, "RAFT FOLLOW "+a.Redis+" IFEMPTY")
	await(t, second, b, "INFO replication", "link_state:stopped")
	want(t, do(t, b, "LRANGE jobs 0 -1"), "[one two]")
	trivet(t, b, "import", "--follow", "--replace", "redis://"+a.Redis)
	want(t, do(t, b, "LRANGE jobs 0 -1"), "[new]")
}

func TestRestoreLooksFirst(t *testing.T) {
	t.Parallel()
	n, dir := cluster.Start(t, 1).Nodes[0], t.TempDir()
	do(t, n, "RPUSH jobs one two")
	file := filepath.Join(dir, "all.backup")
	trivet(t, n, "backup", "--output", file)
	whole, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file+".cut", whole[:len(whole)-9], 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	do(t, n, "QUEUE ADD jobs three DELAY 9000000")
	want(t, trivet(t, n, "restore", file, "--force", "--dry-run"), "its 1 key and 1 leased or delayed job")
	for _, c := range [][]string{
		{"add --force", file}, {file, dir}, {"incomplete", file + ".cut", "--force"}, {"incomplete", file + ".cut", "--force", "--dry-run"},
	} {
		_, errs, status := cluster.Run(t, append(append([]string{"restore"}, c[1:]...), "--addr", n.Redis)...)
		if want(t, errs, c[0]); status != 1 {
			t.Errorf("trivet restore %q: status %d", c[1:], status)
		}
	}
	want(t, do(t, n, "QUEUE PEEK jobs DELAYED"), "three")

	other := cluster.Start(t, 1).Nodes[0]
	do(t, other, "ACL SETUSER app on")
	if err := other.Client().FunctionLoad(t.Context(), "#!lua name=own\nredis.register_function('f', function() end)").Err(); err != nil {
		t.Fatal(err)
	}
	_, errs, _ := cluster.Run(t, "restore", file, "--addr", other.Redis)
	want(t, errs, "libraries that the backup lacks")
	want(t, do(t, other, "FUNCTION LIST"), "own")
	want(t, trivet(t, other, "import", "--follow", "--replace", "--users", "--dry-run", "redis://"+n.Redis), `the users "app"`)
	want(t, trivet(t, other, "restore", file, "--force", "--users"), `This deletes the users "app"`)
	log, _ := os.ReadFile(n.Log)
	want(t, string(log), "a backup was not restored")
}

func TestFollowWaitsForANewCluster(t *testing.T) {
	t.Parallel()
	a, second := cluster.Start(t, 1).Nodes[0], cluster.New(t)
	b := second.Add("--bootstrap-expect", "1")
	b.Start()
	await(t, second, b, "PING", "PONG")
	trivet(t, b, "import", "--follow", "redis://"+a.Redis)
}

func TestImportReportsLeasedJobs(t *testing.T) {
	t.Parallel()
	a, b := cluster.Start(t, 1).Nodes[0], cluster.Start(t, 1).Nodes[0]
	do(t, a, "QUEUE ADD jobs one DELAY 9000000")
	for _, command := range []string{"import", "verify"} {
		out, errs, status := cluster.Run(t, command, "redis://"+a.Redis, "--addr", b.Redis)
		if want(t, out+errs, "1 leased or delayed job"); status != 1 {
			t.Errorf("trivet %s: status %d", command, status)
		}
	}
}

// A recovered cluster may lack writes that its replicas have, so none of them may resume its stream. This standby
// has become one by a switch, without a full sync.
func TestRecoveredPrimaryIsAnotherCluster(t *testing.T) {
	t.Parallel()
	first, second := cluster.Start(t, 1), cluster.Start(t, 1)
	a, b := first.Nodes[0], second.Nodes[0]
	do(t, b, "RPUSH jobs one")
	trivet(t, a, "import", "--follow", "redis://"+b.Redis)
	trivet(t, a, "cutover", "redis://"+b.Redis, "--reverse", a.Redis)
	before, err := a.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	want(t, do(t, b, "INFO replication"), "link_cluster_id:"+before.Node.Cluster)
	a.Kill()
	a.Start("--recover", a.Name+":token")
	first.Settled()
	await(t, second, b, "INFO replication", "another cluster answers")
	for _, command := range []string{"import --follow", "cutover --reverse " + b.Redis} {
		if out, errs, status := cluster.Run(t, append(strings.Fields(command), "redis://"+a.Redis, "--dry-run", "--addr", b.Redis)...); status != 1 {
			t.Errorf("trivet %s: status %d\n%s%s", command, status, out, errs)
		}
	}
	feed := before.Node.Feed
	for range 2 { // as a Redis would ask
		if got := do(t, a, fmt.Sprint("PSYNC ", feed.ID, " ", feed.Offset+1)); strings.Contains(got, "CONTINUE") {
			t.Fatalf("a replica gets %q", got)
		}
	}
	trivet(t, b, "import", "--follow", "--replace", "redis://"+a.Redis)
}

// One write at the emptied primary must not be enough to give up the standby's data.
func TestStoppedLinkWaitsForConsent(t *testing.T) {
	t.Parallel()
	a, second, empty := cluster.Start(t, 1).Nodes[0], cluster.Start(t, 1), filepath.Join(t.TempDir(), "empty.backup")
	b := second.Nodes[0]
	trivet(t, a, "backup", "--output", empty)
	do(t, a, "RPUSH jobs one")
	trivet(t, b, "import", "--follow", "redis://"+a.Redis)
	trivet(t, a, "restore", "--force", empty)
	await(t, second, b, "INFO replication", "the primary has no keys")
	do(t, a, "SET heartbeat 1")
	for _, addr := range []string{a.Redis, strings.Replace(a.Redis, "127.0.0.1", "localhost", 1)} {
		_, errs, _ := cluster.Run(t, "import", "--follow", "redis://"+addr, "--dry-run", "--addr", b.Redis)
		want(t, errs, "add --replace")
		for _, condition := range []string{"IFEMPTY", "NOREPLACE"} {
			want(t, do(t, b, "RAFT FOLLOW "+addr+" "+condition), "there are keys already")
		}
	}
	_, errs, _ := cluster.Run(t, "cutover", "redis://"+a.Redis, "--back", "--finish", "--dry-run", "--addr", b.Redis)
	want(t, errs, "its link has stopped")
	want(t, do(t, b, "LLEN jobs"), "1")
	trivet(t, b, "import", "--follow", "--replace", "redis://"+a.Redis)
	want(t, do(t, b, "KEYS *"), "[heartbeat]")
}

// A cluster that has replicas or an archive of its own has a stream with other offsets than its primary's.
func TestCutoverWithArchives(t *testing.T) {
	t.Parallel()
	first := cluster.Start(t, 1)
	second := cluster.Start(t, 1, "--standby-of", first.Nodes[0].Redis)
	a, b := first.Nodes[0], second.Nodes[0]
	await(t, second, b, "INFO replication", "link_state:up")
	for _, n := range []*cluster.Node{a, b} {
		archiver := exec.CommandContext(t.Context(), cluster.Binary(t), "backup", "--follow", "--output", t.TempDir(), "--addr", n.Redis)
		if err := archiver.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = archiver.Wait() }) // it is killed
	}
	for i := range 3 {
		second.Until("the standby is archived", time.Minute, func(ctx context.Context) bool {
			s, err := b.Status(ctx)
			return err == nil && s.Node.Feed.ID != ""
		})
		want(t, do(t, a, "INCR n"), fmt.Sprint(i+1))
		trivet(t, b, "cutover", "redis://"+a.Redis, "--reverse", b.Redis)
		want(t, trivet(t, a, "verify", "redis://"+b.Redis), "1 keys, 0 different")
		a, b = b, a
	}
}

// A standby of a standby is as far behind as both links together.
func TestChain(t *testing.T) {
	t.Parallel()
	a := cluster.Start(t, 1).Nodes[0]
	do(t, a, "SET k v")
	second, third := cluster.Start(t, 1, "--standby-of", a.Redis), cluster.Start(t, 1, "--standby-of", a.Redis)
	b, c := second.Nodes[0], third.Nodes[0]
	await(t, second, b, "INFO replication", "link_state:up")
	await(t, third, c, "INFO replication", "link_state:up")
	trivet(t, c, "import", "--follow", "--replace", "redis://"+b.Redis)
	do(t, a, "SET k chained")
	await(t, third, c, "GET k", "chained")
	a.Kill()
	third.Until("the lag shows", 20*time.Second, func(ctx context.Context) bool {
		s, err := c.Status(ctx)
		return err == nil && s.Node.Link.State == "up" && s.Node.Link.LagMillis > 4000
	})
}
