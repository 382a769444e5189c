package str_test

import (
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/internal/commands/str"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/resp"
)

// The largest that LCS takes, of equal lengths or not, takes some megabytes.
func TestLCSMemory(t *testing.T) {
	m := fsmtest.New(t)
	m.Checks = false
	for _, size := range []int{8 << 10, 1 << 20, 30 << 20} {
		long, short := strings.Repeat("ab", size/2-1), strings.Repeat("ba", (str.MaxLCS/size-1)/2)
		m.Big("MSET", "a", long, "b", short)
		for _, words := range [][]string{{"LCS", "a", "b", "LEN"}, {"LCS", "b", "a"}, {"LCS", "a", "b", "IDX"}} {
			var v resp.Value
			if n := fsmtest.Allocated(func() { v = m.Big(words...) }); n > 48<<20 || v.IsError() {
				t.Errorf("%s of %d and %d bytes takes %d MB: %.80v", words, len(long), len(short), n>>20, v.Str)
			}
		}
	}
}
