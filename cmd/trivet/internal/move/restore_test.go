package move

import (
	"bytes"
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
)

func TestPreviewChecksTheDisk(t *testing.T) {
	var state bytes.Buffer
	view := fsm.NewState().Freeze()
	defer view.Release()
	if err := view.Encode(&state); err != nil {
		t.Fatal(err)
	}
	for times, fits := range map[int]bool{2: false, 3: true} {
		node := facts{fields: fields{"disk_size": "1000000", "disk_free": strconv.Itoa(times * state.Len())}}
		err := checkState(bytes.NewReader(state.Bytes()), node)
		if (err == nil) != fits || err != nil && !strings.Contains(err.Error(), "does not fit") {
			t.Errorf("with %d times the size free: %v", times, err)
		}
	}
}
