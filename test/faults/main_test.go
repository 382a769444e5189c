//go:build !faults

package faults

import (
	"os"
	"testing"

	"github.com/trivetdb/trivet/test/cluster"
)

func TestMain(m *testing.M) {
	cluster.Parallel(5)
	os.Exit(cluster.Main(m, func(testing.TB) {}))
}
