package server

import (
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/raw"
)

// TestRestoreThatDoesNotFit ends a restore before its file fills the node's disk.
func TestRestoreThatDoesNotFit(t *testing.T) {
	t.Parallel()
	f := start(t, Options{})
	f.node.set(func() { f.node.scratch, f.node.usage = t.TempDir(), Usage{Disk: 1 << 30, DiskFree: 3 * restoreStep} })
	w := dial(t, f.redis)
	w.ask("RAFT RESTORE BEGIN", "+OK\r\n")
	part := string(raw.Encode("RAFT", "RESTORE", "DATA", strings.Repeat("x", restoreStep)))
	w.send(part)
	w.expect("+OK\r\n")
	w.send(part)
	if v := w.next(); !v.IsError() || !strings.Contains(v.Str, "does not fit on this node's disk, which has 48.00M free after receiving 32.00M") {
		t.Errorf("got %v", v)
	}
	if v := w.value("RAFT RESTORE END"); v.Str != errRestoreNone.Str {
		t.Errorf("the restore goes on: %v", v)
	}
}
