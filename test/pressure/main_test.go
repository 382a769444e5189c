//go:build pressure && linux

// Package pressure puts ordinary loads on real nodes with little memory and small volumes, until they reach
// their limits. A request may be refused there. But no node may die, no client may be cut off, nothing that
// was acknowledged may be lost, and the cluster must restart, and work again once it is emptied.
//
// docs/testing.md shows how to run it. It needs root.
package pressure

import (
	"flag"
	"os"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
)

var (
	nodes     = flag.Int("nodes", 3, "number of nodes")
	memoryMiB = flag.Int("memory", 512, "memory of each node in MiB; the data and the volumes grow with it")
	binary    = flag.String("binary", "", "`path` of the trivet to test (default: built from this tree)")
	before    = flag.String("before", "", "`path` of an older trivet, which takes the load and leaves its data to the one under test")
	stall     = flag.Duration("stall", 90*time.Second, "how long a small write may wait, for each 512 MiB of -memory")
)

const mib = 1 << 20

// patience is how long any request or restart may take. It only catches hangs.
const patience = 5 * time.Minute

// memory returns the bytes that each node has.
func memory() int { return *memoryMiB * mib }

// scaled converts a number that suits nodes of 512 MiB.
func scaled(n int) int { return n * *memoryMiB / 512 }

func TestMain(m *testing.M) { os.Exit(cluster.Main(m, func(testing.TB) {})) }
