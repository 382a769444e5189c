//go:build unix

package cluster

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// Suspend stops the process with SIGSTOP, and returns once all of its threads have stopped. The
// signal alone is not enough: on a busy machine a process goes on answering until the one thread
// that takes the signal is scheduled.
func (n *Node) Suspend() {
	n.cluster.t.Helper()
	n.Signal(syscall.SIGSTOP)
	n.cluster.Until(n.Name+" is suspended", Patience, func(context.Context) bool { return !n.Running() || suspended(n.PID()) })
}

// suspended reports whether all threads of a process are stopped. Without /proc it asks ps.
func suspended(pid int) bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
	if len(threads) == 0 {
		state, _ := exec.Command("ps", "-o", "state=", "-p", strconv.Itoa(pid)).Output()
		return strings.HasPrefix(strings.TrimSpace(string(state)), "T")
	}
	for _, path := range threads {
		if status, _ := os.ReadFile(path); !strings.Contains(string(status), "State:\tT") {
			return false
		}
	}
	return true
}
