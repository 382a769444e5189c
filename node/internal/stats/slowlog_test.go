package stats

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

func TestSlowArgs(t *testing.T) {
	args := [][]byte{[]byte("MSET"), bytes.Repeat([]byte("x"), 130)}
	for i := range 40 {
		args = append(args, fmt.Append(nil, i))
	}
	got := SlowArgs(args, 0)
	if len(got) != 32 || got[1] != strings.Repeat("x", 128)+"... (2 more bytes)" || got[30] != "28" || got[31] != "... (11 more arguments)" {
		t.Errorf("got %q", got)
	}
	if got := SlowArgs(args[:2], 0); len(got) != 2 {
		t.Errorf("got %q", got)
	}
}
