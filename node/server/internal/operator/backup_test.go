package operator

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/server/internal/client"
)

// A smallDisk is a node with 24 MB of free disk space.
type smallDisk struct {
	backend.Backend
	dir string
}

func (n smallDisk) Scratch() (*os.File, error) { return os.CreateTemp(n.dir, "") }

func (smallDisk) Status() backend.Status {
	return backend.Status{Member: backend.Member{Usage: backend.Usage{Disk: 1 << 30, DiskFree: 3 * restoreStep / 2}}}
}

// TestRestoreThatDoesNotFit ends a restore before its file fills the node's disk.
func TestRestoreThatDoesNotFit(t *testing.T) {
	s := (&Service{Backend: smallDisk{dir: t.TempDir()}}).NewSession(&client.Conn{Ctx: t.Context()}, nil)
	defer s.Close()
	part := "DATA " + strings.Repeat("x", restoreStep)
	for i, step := range []struct{ words, want string }{
		{"BEGIN", "OK"},
		{part, "OK"},
		{part, "does not fit on this node's disk, which has 24.00M free after receiving 32.00M"},
		{"END", errRestoreNone.Str},
	} {
		if v := raftRestore(s, bytes.Fields([]byte("RAFT RESTORE "+step.words))); !strings.Contains(v.Str, step.want) {
			t.Errorf("step %d: got %v", i, v)
		}
	}
}
