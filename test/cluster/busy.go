package cluster

import (
	"os/exec"
	"testing"

	"github.com/trivetdb/trivet/test/internal/orphan"
)

// Busy runs processes that do nothing but compute, until free is called or the test
// ends.
func Busy(t testing.TB, processes int) (free func()) {
	t.Helper()
	var busy []*exec.Cmd
	free = func() {
		for _, cmd := range busy {
			cmd.Process.Kill()
		}
		for _, cmd := range busy {
			cmd.Wait()
		}
		busy = nil
	}
	t.Cleanup(free)
	for range processes {
		cmd := exec.Command("sh", "-c", "while :; do :; done")
		cmd.SysProcAttr = orphan.Prevent()
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		busy = append(busy, cmd)
	}
	return free
}
