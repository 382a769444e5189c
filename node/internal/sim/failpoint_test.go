//go:build failpoint

package sim

import (
	"os"
	"regexp"
	"testing"

	"github.com/trivetdb/trivet/test/random"
)

// TestFailpoints breaks one promise after the other, and runs ordinary seeds until the check of
// that promise notices. The simulator does not know of the failpoint.
//
// One is missing: fixed-timeouts shows only if timers fire late, and virtual time is never late.
func TestFailpoints(t *testing.T) {
	const most = 500 // seeds
	const lostCommit = "not linearizable|replicas differ|committed|a job is lost"
	for point, want := range map[string]string{
		"heartbeat-fast-path":   "has stored term|is in term \\d+ after|logs do not match|two leaders",
		"stale-reads":           "not linearizable",
		"own-writes":            "does not read its own write",
		"early-commit-unread":   "not linearizable",
		"early-commit-minority": lostCommit,
		"early-commit-unsynced": lostCommit,
		"numbers":               "does not count exactly once",
		"forget=SET":            "not linearizable",
		"forget=LPUSH":          "a job is lost",
		"forget=RPOP":           "a job comes twice",
		"forget=TX|UNDELIVERED": "a job is lost",
		"repeat=APPEND":         "not linearizable",
		"stale=GET":             "not linearizable|replicas differ",
		"watch":                 "not linearizable",
		"delivered":             "a job is lost",
		"early-expiry":          "a key expires early",
		"undone-expiry":         "an expired key comes back",
	} {
		t.Run(point, func(t *testing.T) {
			t.Parallel()
			noticed := regexp.MustCompile(`-seed \d+: .*(` + want + `).*`)
			for seed := *random.Seed; seed < *random.Seed+most; seed++ {
				c := runChild(seed, "TRIVET_FAILPOINT="+point)
				os.Remove(c.trace)
				if found := noticed.Find(c.output); found != nil {
					t.Logf("%s", found)
					return
				}
			}
			t.Errorf("%d seeds have not noticed", most)
		})
	}
}
