//go:build counts && linux

package counts

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/trivetdb/trivet/test/cluster"
)

// bullmq has the real library add jobs and do them, 50 at a time.
type bullmq struct{}

func (bullmq) prepare(t testing.TB, n *cluster.Node, jobs int) (run func(), operations float64) {
	dir := t.TempDir()
	for _, name := range []string{"package.json", "package-lock.json", "bench.js"} {
		text, err := os.ReadFile(filepath.Join("../libraries/bullmq", name))
		check(t, err)
		check(t, os.WriteFile(filepath.Join(dir, name), text, 0o600))
	}
	command := func(name string, args ...string) {
		cmd := exec.Command(name, args...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", cmd, err, out)
		}
	}
	command("npm", "install", "--no-save", "--ignore-scripts", "--no-audit", "--prefer-offline")
	command("node", "bench.js", n.Redis, "50") // the node compiles the scripts
	return func() { command("node", "bench.js", n.Redis, strconv.Itoa(jobs), "50") }, float64(jobs)
}
