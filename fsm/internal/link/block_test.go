package link_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/internal/link"
	"github.com/trivetdb/trivet/resp"
)

// A standby's marks have one more word than a primary's.
func TestMarksAreNoChanges(t *testing.T) {
	var seen []string
	r := link.BlockReader{Each: func(_ int, args [][]byte) { seen = append(seen, string(args[0])) }}
	for _, command := range []string{"SELECT,0", "EVAL,-- trivet,0,TIME,5000", "SET,a,1", "EVAL,-- trivet,0,TIME,6000,5900", "SET,b,1"} {
		block, err := r.Next(resp.Strs(strings.Split(command, ",")...).Append(nil, resp.RESP2))
		if err != nil || block.Changes != strings.HasPrefix(command, "SET") {
			t.Errorf("%s: %+v, %v", command, block, err)
		}
	}
	if !slices.Equal(seen, []string{"SET", "SET"}) {
		t.Errorf("Each was given %q", seen)
	}
}
