package node

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/trivetdb/trivet/node/internal/backend"
)

// An archiver that has stopped while the time was ahead must not count as up to date until that time comes again.
func TestArchiveAgesAfterSetback(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		const ahead = 24 * time.Hour
		c, clocks := startSkewed(t, Linearizable, ahead)
		m := c.settled()
		until(t, "the level is raised", func() bool { return m.Level() == m.Status().NewestLevel })
		m.must("REPLCONF", "trivet-archived", strconv.FormatInt(time.Now().Add(ahead).Unix(), 10))
		stale := func() bool {
			return slices.ContainsFunc(m.Report(t.Context()).Problems, func(p backend.Problem) bool { return p.Check == backend.CheckArchive })
		}
		clocks.set(m, 0)
		until(t, "the time is set back", func() bool { return m.Status().Time.SetBackMillis > 0 })
		if stale() {
			t.Error("the archiver has had no time to report")
		}
		time.Sleep(2 * time.Minute)
		if !stale() {
			t.Error("the archive counts as up to date")
		}
	})
}
