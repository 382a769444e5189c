//go:build history

package promises

import (
	"context"
	"os/exec"
	"strconv"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
)

// archived has a release's archiver follow a node, and returns its directory once that has a base. Finish waits
// until the archive has all that was written before the call, and stops the archiver.
func archived(t *testing.T, program string, n *cluster.Node) (dir string, finish func()) {
	dir = t.TempDir()
	ctx, cancel := context.WithCancel(t.Context())
	archiver := exec.CommandContext(ctx, program, "backup", "--follow", "--addr", n.Redis, "--output", dir)
	if err := archiver.Start(); err != nil {
		cancel()
		t.Fatal(err)
	}
	stop := func() {
		cancel()
		_ = archiver.Wait() // it was killed
	}
	t.Cleanup(stop)
	waiter := cluster.Of(t, program)
	catchUp := func() {
		now := time.Now().Unix()
		waiter.Until("the archive reaches "+strconv.FormatInt(now, 10), cluster.Patience, func(ctx context.Context) bool {
			s, err := n.Status(ctx)
			if err != nil || s.Node.Feed.ArchiveAge == nil {
				return false
			}
			return time.Now().Unix()-*s.Node.Feed.ArchiveAge > now+1
		})
	}
	catchUp()
	return dir, func() {
		catchUp()
		stop()
	}
}
