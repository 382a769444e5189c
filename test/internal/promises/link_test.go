//go:build history

package promises

import (
	"context"
	"slices"
	"strconv"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/older"
)

// TestStoredLink upgrades a release's standby, and then its primary. The standby finds its primary's address
// and password in the log or the snapshot, and resumes where it was, also across the change of the level.
func TestStoredLink(t *testing.T) {
	this := cluster.Binary(t)
	older.Each(t, func(t *testing.T, r older.Release) {
		old := r.Build(t, "cmd/trivet")
		if level := knownLevel(t, old); level < fsm.LevelBacklog {
			t.Logf("level %d has no links", level)
			return
		}
		for _, form := range []string{"log", "snapshot"} {
			t.Run(form, func(t *testing.T) {
				t.Parallel()
				upgradeLink(t, old, this, form == "snapshot")
			})
		}
	})
}

func upgradeLink(t *testing.T, old, this string, saved bool) {
	primary, standby, waiter := startNode(t, old), startNode(t, old), cluster.Of(t, this)
	ask(t, primary, "", commands("ACL SETUSER copier on >secret +@all ~* &*", "RPUSH jobs first"))
	output(t, "", old, "import", "--follow", "redis://copier:secret@"+primary.Redis, "--addr", standby.Redis)
	conn := standby.Client()
	defer conn.Close()
	jobs := []string{"first"}
	follows := func(when string) {
		t.Helper()
		jobs = append(jobs, strconv.Itoa(len(jobs)))
		ask(t, primary, "", commands("RPUSH jobs "+jobs[len(jobs)-1]))
		waiter.Until("the standby follows "+when, cluster.Patience, func(ctx context.Context) bool {
			s, err := standby.Status(ctx)
			return err == nil && s.Node.Link != nil && s.Node.Link.State == server.LinkUp && s.Node.Link.Standby &&
				slices.Equal(conn.LRange(ctx, "jobs", 0, -1).Val(), jobs)
		})
	}
	upgrade := func(n *cluster.Node) {
		t.Helper()
		if saved {
			ask(t, n, "", commands("SAVE"))
		}
		takeOver(t, n, this, saved)
		waiter.Until("the level is raised", cluster.Patience, func(ctx context.Context) bool {
			s, err := n.Status(ctx)
			return err == nil && s.Node.Level == fsm.NewestLevel
		})
	}

	follows("in the release")
	stream := statusOf(t, standby).Node.Link.ID
	upgrade(standby)
	follows("an older primary")
	if n := statusOf(t, primary).Node.Feed.FullSyncs; n != 1 {
		t.Errorf("the primary has sent %d full syncs, want only the first", n)
	}
	upgrade(primary)
	follows("an upgraded primary")
	if got := statusOf(t, standby).Node.Link.ID; got != stream {
		t.Errorf("the standby follows stream %s, and followed %s before", got, stream)
	}
}
