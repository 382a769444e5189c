//go:build libraries && linux

package libraries

import (
	"bytes"
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/internal/confine"
	"github.com/trivetdb/trivet/test/random"
)

// The chart's defaults, in bytes.
const chartMemory, chartVolume = 1 << 30, 8 << 30

// A lab is three nodes and an archiver, each with the memory and the volume that the chart gives it.
type lab struct {
	*cluster.Cluster
	t       *testing.T
	rand    *rand.Rand
	home    *cluster.Node // is never killed
	cgroups []*confine.Cgroup
	volumes []*confine.Volume

	archive       string
	archiver      *process
	archiverLimit *confine.Cgroup

	every  time.Duration // between two faults
	due    time.Time
	next   []fault
	faults map[string]int // so far
}

func newLab(t *testing.T, every time.Duration) *lab {
	s := &lab{t: t, rand: random.New(t), archive: t.TempDir(), every: every, faults: map[string]int{}}
	s.archiverLimit = confine.NewCgroup(t, chartMemory)
	for range 3 {
		s.volumes, s.cgroups = append(s.volumes, confine.NewVolume(t, chartVolume>>20)), append(s.cgroups, confine.NewCgroup(t, chartMemory))
	}
	s.Cluster = cluster.New(t, "--on-follower", "forward")
	for i, v := range s.volumes {
		n := s.Add("--bootstrap-expect", "3", "--data", filepath.Join(v.Dir, "data"))
		n.Through = s.cgroups[i].Through()
		n.Start()
	}
	s.Leveled()
	s.home = s.Nodes[0] // the others join it
	s.startArchiver()
	return s
}

func (s *lab) startArchiver() {
	var all []string
	for _, n := range s.Nodes {
		all = append(all, n.Redis)
	}
	command := append(s.archiverLimit.Through(), cluster.Binary(s.t), "backup", "--follow", "--output", s.archive, "--addr", strings.Join(all, ","))
	s.archiver = start(s.t, s.t.TempDir(), "archiver", nil, command)
}

// checkAlive fails if a node or the archiver has died, or a node has restarted itself or diverged.
func (s *lab) checkAlive() {
	if !s.archiver.running() {
		s.t.Fatalf("the archiver has ended: %v", s.archiver.cmd.ProcessState)
	}
	for i, n := range s.Nodes {
		log, _ := os.ReadFile(n.Log)
		if !n.Running() || s.cgroups[i].OOMKills() > 0 || bytes.Contains(log, []byte("restarting the node in a new process")) {
			s.t.Fatalf("%s has died or restarted; running: %t, killed for memory: %d", n.Name, n.Running(), s.cgroups[i].OOMKills())
		}
	}
}

// A fault hits a node other than home, and returns once it has ended.
type fault struct {
	name   string
	leader bool // the node is made the leader first
	hit    func(s *lab, n *cluster.Node)
}

var labFaults = []fault{
	{"leader killed", true, (*lab).kill},
	{"follower killed", false, (*lab).kill},
	{"leader frozen", true, func(_ *lab, n *cluster.Node) {
		n.Suspend()
		time.Sleep(15 * time.Second)
		n.Signal(syscall.SIGCONT)
	}},
	{"leader restarted", true, func(s *lab, n *cluster.Node) {
		if status := n.Stop(); status != 0 {
			s.t.Errorf("%s stopped with status %d", n.Name, status)
		}
		n.Start()
	}},
	{"disk lost", false, func(s *lab, n *cluster.Node) {
		n.Kill()
		if err := os.RemoveAll(filepath.Join(s.volumes[slices.Index(s.Nodes, n)].Dir, "data")); err != nil {
			s.t.Fatal(err)
		}
		n.Start()
	}},
	{"archiver killed", false, func(s *lab, _ *cluster.Node) {
		s.archiver.cmd.Process.Kill()
		s.archiver.ends(patience)
		time.Sleep(5 * time.Second)
		s.startArchiver()
	}},
}

func (s *lab) kill(n *cluster.Node) {
	n.Kill()
	time.Sleep(time.Duration(s.rand.Int64N(int64(s.every / 3))))
	n.Start()
}

// disturb makes the next fault if it is due, and waits until the cluster has recovered. Each kind comes in turn.
func (s *lab) disturb() {
	if time.Now().Before(s.due) {
		return
	}
	if len(s.next) == 0 {
		s.next = slices.Clone(labFaults)
		s.rand.Shuffle(len(s.next), func(i, j int) { s.next[i], s.next[j] = s.next[j], s.next[i] })
	}
	f, others := s.next[0], s.Others(s.home)
	s.next = s.next[1:]
	n := others[s.rand.IntN(2)]
	if f.leader {
		s.lead(n)
	} else if n == s.Leader() {
		s.lead(s.home)
	}
	began := time.Now()
	f.hit(s, n)
	s.Until("all nodes are ready voters", patience, s.whole)
	s.faults[f.name]++
	s.due = began.Add(s.every)
	s.t.Logf("%s: %s (%s), over after %.0f s; %.0f MiB of data; %v", began.Format(time.TimeOnly), f.name, n.Name,
		time.Since(began).Seconds(), s.metric(s.home, "trivet_data_bytes")/(1<<20), s.usages())
}

func (s *lab) lead(n *cluster.Node) {
	s.Until(n.Name+" leads", patience, func(ctx context.Context) bool {
		leader := s.Leader()
		if leader != n {
			c := leader.Client()
			defer c.Close()
			c.Do(ctx, "RAFT", "TRANSFER", n.Name)
		}
		return leader == n
	})
}

// whole reports whether each node is ready, and sees three live voters.
func (s *lab) whole(ctx context.Context) bool {
	for _, n := range s.Nodes {
		status, err := n.Status(ctx)
		if _, ready := page(n, "/readyz"); err != nil || !ready || len(status.Members) != 3 {
			return false
		}
		for _, m := range status.Members {
			if !m.Alive || !m.Voter {
				return false
			}
		}
	}
	return true
}

func page(n *cluster.Node, path string) (text string, ok bool) {
	answer, err := http.Get("http://" + n.HTTP + path)
	if err != nil {
		return err.Error(), false
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	return string(body), err == nil && answer.StatusCode == http.StatusOK
}

func (s *lab) metric(n *cluster.Node, name string) float64 {
	text, _ := page(n, "/metrics")
	_, rest, _ := strings.Cut(text, "\n"+name+" ")
	line, _, _ := strings.Cut(rest, "\n")
	value, err := strconv.ParseFloat(line, 64)
	if err != nil {
		s.t.Fatalf("no %s in the metrics: %.200s", name, text)
	}
	return value
}

// A usage is what a node holds.
type usage struct {
	memory, disk      int64 // MiB
	files, goroutines int
}

func (u usage) String() string {
	return fmt.Sprintf("(memory %d MiB, disk %d MiB, %d files, %d goroutines)", u.memory, u.disk, u.files, u.goroutines)
}

// within reports whether a node is back where it began. The log grows from one snapshot to the next, and a
// node that has led keeps more connections to its peers.
func (u usage) within(began usage) bool {
	return u.memory <= began.memory+32 && u.disk <= began.disk+128 && u.files <= began.files+8 && u.goroutines <= began.goroutines+24
}

func (s *lab) usages() (all []usage) {
	for i, n := range s.Nodes {
		var fs unix.Statfs_t
		if err := unix.Statfs(s.volumes[i].Dir, &fs); err != nil {
			s.t.Fatal(err)
		}
		all = append(all, usage{s.cgroups[i].Held() >> 20, int64(fs.Blocks-fs.Bfree) * fs.Bsize >> 20, n.Files(), int(s.metric(n, "go_goroutines"))})
	}
	return all
}

// idle returns what the nodes hold without clients. It fails unless they get back to an earlier usage, if there is one.
func (s *lab) idle(began []usage) []usage {
	time.Sleep(s.every)
	for late := after(patience); ; time.Sleep(5 * time.Second) {
		now := s.usages()
		if s.checkAlive(); began == nil || slices.EqualFunc(now, began, usage.within) {
			return now
		}
		if late() {
			s.t.Errorf("the nodes began with %v, and now hold %v", began, now)
			return now
		}
	}
}

// A moment is a time, and what the cluster held then.
type moment struct {
	at      time.Time
	content string
}

// contentOf describes a node's data by its number of keys, and the length and a sample of each list.
func contentOf(t *testing.T, n *cluster.Node) string {
	c, ctx := n.Client(), t.Context()
	defer c.Close()
	keys, err := c.DBSize(ctx).Result()
	if err != nil {
		t.Fatal(err)
	}
	content := fmt.Sprint(keys, " keys")
	for _, list := range []string{"huey.redis.soak", "trivet", "{trivet}:soak:wait"} {
		length := c.LLen(ctx, list).Val()
		middle, err := c.LIndex(ctx, list, length/2).Bytes()
		if err != nil {
			t.Fatalf("%s: %v", list, err)
		}
		content += fmt.Sprintf(", %d in %s (%08x)", length, list, crc32.ChecksumIEEE(middle))
	}
	return content
}

// awaitArchived reports whether the archive reaches a time within a minute.
func (s *lab) awaitArchived(at time.Time) bool {
	for late := after(time.Minute); !late(); time.Sleep(time.Second) {
		now := time.Now().Unix()
		status, err := s.home.Status(s.t.Context())
		if age := status.Node.Feed.ArchiveAge; err == nil && age != nil && now-*age > at.Unix() {
			return true
		}
	}
	return false
}

// checkArchive restores a moment into a spare node.
func (s *lab) checkArchive(m moment) {
	if !s.awaitArchived(time.Now()) {
		s.t.Error("the archive has fallen behind")
	}
	spare := cluster.Start(s.t, 1).Nodes[0]
	restore := append(s.archiverLimit.Through(), cluster.Binary(s.t), "restore", s.archive, "--at", m.at.Format(time.RFC3339), "--addr", spare.Redis, "--work-dir", s.t.TempDir())
	command(s.t, s.archive, restore[0], restore[1:]...)
	if got := contentOf(s.t, spare); got != m.content {
		s.t.Errorf("the archive has %s, not %s", got, m.content)
	}
	fmt.Printf("restored from the archive: %s\n", m.content)
}
