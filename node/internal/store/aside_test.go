package store

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/trivetdb/trivet/node/internal/host"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

// A member that has forgotten its votes and entries must never come back, at whichever step
// an earlier Open was interrupted.
func TestSetAsideInterrupted(t *testing.T) {
	t.Parallel()
	for step, interrupted := 0, true; interrupted; step++ {
		path, old := discardedDir(t)
		if err := os.Remove(filepath.Join(path, discardName(old))); err != nil {
			t.Fatal(err)
		}
		stores, _ := filepath.Glob(filepath.Join(path, "*.db"))
		for _, name := range stores {
			if err := os.Truncate(name, 100); err != nil {
				t.Fatal(err)
			}
		}
		files := &failingFS{FS: vfs.OS, left: step, err: syscall.EINTR}
		opts := Options{Path: path, Name: "a", LogStore: Bolt, SetAside: true, Host: &host.Host{FS: files}}
		if d, err := Open(opts); err == nil {
			mustClose(t, d)
		}
		interrupted, files.left = files.left < 0, -1
		d, err := Open(opts)
		if err != nil {
			t.Fatalf("step %d: %v", step, err)
		}
		expectNewMember(t, d, old)
		mustClose(t, d)
	}
}
