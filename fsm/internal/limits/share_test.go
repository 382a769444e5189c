package limits

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/cost"
)

// TestDocumentedShares compares the table of node sizes in the manual with the code.
func TestDocumentedShares(t *testing.T) {
	manual, err := os.ReadFile("../../../docs/limits.md")
	if err != nil {
		t.Fatal(err)
	}
	const largest = 256 << 20 // a transaction, on all these nodes
	request := func(pinned cost.Share) func(int) int {
		return func(memory int) int { return requestShare(memory, pinned.Of(memory), 0, 0) }
	}
	for row, bytes := range map[string]func(memory int) int{
		"producers are refused":            cost.PinnedShare.Of,
		"for workers beyond that":          cost.HeadroomShare.Of,
		"pinned or less":                   request(cost.PinnedShare / 2),
		"request, at the pinned limit":     request(cost.PinnedShare),
		"reserve used up":                  request(cost.PinnedShare + cost.HeadroomShare),
		"on an empty cluster":              func(m int) int { return min(cost.LargestWrite(m, 0), largest) },
		"transaction, at the pinned limit": func(m int) int { return min(cost.LargestWrite(m, cost.PinnedShare.Of(m)), largest) },
		"clients](#memory)":                cost.ClientShare.Of,
		"Least cache of cold data":         cost.CacheShare.Of,
	} {
		want := fmt.Sprintf("%s | %d | %d | %d |", row, bytes(512<<20)>>20, bytes(1<<30)>>20, bytes(4<<30)>>20)
		if !strings.Contains(string(manual), want) {
			t.Errorf("docs/limits.md has no row that ends in %q", want)
		}
	}
}
