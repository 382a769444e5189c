package memory

import (
	"testing"
)

// The runtime's limit leaves room for garbage at any heap that the shares allow.
func TestSoftLimit(t *testing.T) {
	const allowed = 512 << 20
	for needed := int64(0); needed <= allowed/8*7; needed += 1 << 20 {
		if limit := softLimit(allowed, needed); limit < needed+allowed/32 || limit > allowed/20*19 || needed < allowed/2 && limit > allowed/5*4 {
			t.Fatalf("the limit is %d MiB when %d are needed", limit>>20, needed>>20)
		}
	}
}
