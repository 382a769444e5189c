//go:build clients

package clients

import (
	"bufio"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/cluster"
)

// simpledb starts nodes whose classic port is simpledb's server, and returns the Python
// that has its client.
func simpledb(t *testing.T) (nodes *cluster.Cluster, python string) {
	t.Helper()
	needs(t, "python3", "Python 3.15")
	dir := cached(t, "simpledb", []string{"simpledb.txt"}, func(dir string) {
		run(t, "", "python3", "-m", "venv", filepath.Join(dir, "venv"))
		run(t, "", filepath.Join(dir, "venv", "bin", "python"), "-m", "pip", "install", "--quiet",
			"--disable-pip-version-check", "--requirement", "simpledb.txt")
	})
	nodes = cluster.Start(t, 3, "--classic-dialect", "simpledb", "--on-follower", "redirect")
	nodes.Leveled()
	return nodes, filepath.Join(dir, "venv", "bin", "python")
}

// TestSimpleDB has every method of simpledb's client answered by its own server and by a
// follower, with arguments of many kinds. The last one stops the follower.
func TestSimpleDB(t *testing.T) {
	nodes, python := simpledb(t)
	follower := nodes.Others(nodes.Leader())[0]
	program(t, "", nil, python, "simpledb.py", port(follower.Classic), "methods")
	follower.Ended()
	follower.Start()
	nodes.Settled()
	nodes.SameState()
}

// TestSimpleDBLosesLeader goes on with random calls while the leader is killed: the
// client sees nothing of it.
func TestSimpleDBLosesLeader(t *testing.T) {
	nodes, python := simpledb(t)
	leader := nodes.Leader()
	cmd := exec.Command(python, "simpledb.py", port(nodes.Others(leader)[0].Classic), "random", "7")
	stop, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	if lines.Scan(); lines.Text() != "under way" {
		t.Errorf("got %q", lines.Text())
	}
	leader.Kill()
	nodes.Leader()
	leader.Start()
	nodes.Settled()
	stop.Close()
	var wrong []string
	for lines.Scan() {
		wrong = append(wrong, lines.Text())
	}
	if err := cmd.Wait(); err != nil || len(wrong) > 0 {
		t.Errorf("%v\n%s", err, strings.Join(wrong, "\n"))
	}
	nodes.SameState()
}
