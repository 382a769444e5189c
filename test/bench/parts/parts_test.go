package parts

import "testing"

// TestPartOf sorts stacks by their dearest reason, the innermost function first.
func TestPartOf(t *testing.T) {
	for _, c := range []struct {
		part  string
		stack []string
	}{
		{"clients: send, in the kernel", []string{"syscall.Syscall", "github.com/trivetdb/trivet/transport.(*rawWriter).write",
			"github.com/trivetdb/trivet/node/server/internal/netio.(*Output).Flush", "github.com/trivetdb/trivet/node/server.(*session).run"}},
		{"clients: parse, check, reply", []string{"runtime.mallocgc", "github.com/trivetdb/trivet/node/server.(*session).run"}},
		{"log: write and sync, in the kernel", []string{"internal/runtime/syscall/linux.Syscall6", "github.com/hashicorp/raft-wal.(*WAL).StoreLogs",
			"github.com/hashicorp/raft.(*Raft).dispatchLogs"}},
		{"raft", []string{"runtime.selectgo", "github.com/hashicorp/raft.(*Raft).leaderLoop"}},
		{"scheduler: the rest", []string{"runtime.stealWork", "runtime.findRunnable", "runtime.schedule", "runtime.mcall"}},
		{others, []string{"main.main"}},
	} {
		if got := partOf(c.stack); got != c.part {
			t.Errorf("%s: %q, want %q", c.stack[0], got, c.part)
		}
	}
}
