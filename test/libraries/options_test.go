//go:build libraries

package libraries

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/cluster"
)

// TestLayoutOptions checks the listing, actions, limits and restore under the options that change a library's keys.
// Each program gets a setup, the binary and the address of an empty node, and fails unless the library agrees with trivet.
func TestLayoutOptions(t *testing.T) {
	for _, l := range []struct{ library, program, setups string }{
		{"huey", "acks.py", "RedisHuey RedisHuey+gzip RedisExpireHuey+zlib PriorityRedisHuey"},
		{"rq", "prefix.py", "shop {shop}:rq"},
	} {
		for setup := range strings.FieldsSeq(l.setups) {
			t.Run(l.library+"/"+setup, func(t *testing.T) {
				tools := python(l.library)(t, url)
				c := cluster.Start(t, 1, "--worker-users", "nobody") // so that limits refuse a host that has taken jobs
				c.Leveled()
				cmd := exec.CommandContext(t.Context(), tools.bin("python"), tools.file(l.program), setup, cluster.Binary(t), c.Nodes[0].Redis)
				cmd.Dir = t.TempDir()
				cmd.Env = append(cmd.Environ(), tools.env...)
				if out, err := cmd.CombinedOutput(); err != nil {
					t.Errorf("%v\n%s", err, out)
				}
			})
		}
	}
}
