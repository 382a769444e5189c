//go:build redis

package redis

import (
	"testing"

	"github.com/trivetdb/trivet/test/cluster"
)

func TestImportOfServerNamesMissingDatabase(t *testing.T) {
	ours, theirs := newestLevel(t, cluster.Start(t, 1)), startRedis(t, noDelay, "databases 32")
	url := "redis://" + theirs.addr()
	theirs.must("SET", "near", "by")
	theirs.must("COPY", "near", "far", "DB", "20")
	for _, args := range [][]string{{url}, {url, "--dry-run"}, {url + "/20"}, {url, "--follow"}, {url, "--follow", "--dry-run"}} {
		out := trivet(t, 1, ours.addr(), append([]string{"import"}, args...)...)
		wantText(t, out, "database 20")
		wantText(t, out, "CONFIG SET databases 21")
	}
	ours.must("SET", "still", "writable")
	wantText(t, trivet(t, 0, ours.addr(), "import", url+"/0"), "database 0: 1 key written") // it would fail if the key were there
}
