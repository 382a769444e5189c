//go:build servers

package faces

import (
	"os"
	"testing"

	"github.com/trivetdb/trivet/test/cluster"
)

func TestMain(m *testing.M) {
	cluster.Parallel(4)
	os.Exit(cluster.Main(m, func(testing.TB) {}))
}
