//go:build redis

package move

import (
	"context"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/reference"
)

func TestPromoteWaitsForThePrimaryToBeGone(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{primary, fullTrivet} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			ours, theirs := start(t, reference.Setup{}, emptyTrivet), start(t, reference.Setup{}, kind)
			both := []*side{ours, theirs}
			theirs.must(t, words("ACL SETUSER link on >word ~* +@all")...)
			trivet(t, ours.server, "import", "--follow", "--skip-users", "redis://link:word@"+theirs.addr).want(t, 0)
			refused(t, both, "Use trivet cutover", "promote")
			trivet(t, ours.server, "promote", "--force", "--dry-run").want(t, 0, "does not fence it")

			ours.must(t, "RAFT", "FOLLOW", theirs.addr, "AUTH", "link", "wrong")
			reference.Until(t, "the link is down", func(context.Context) bool { return strings.Contains(ours.info("link_detail"), "WRONGPASS") })
			refused(t, both, "WRONGPASS", "promote")

			theirs.stop()
			trivet(t, ours.server, "promote").want(t, 0)
			if !ours.writable() {
				t.Error("the cluster is not writable")
			}
		})
	}
}
