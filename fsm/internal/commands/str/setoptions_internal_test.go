package str

import (
	"bytes"
	"testing"
)

// TestRepeatedSetOptions sees that a word that comes again and again is not looked at
// once more for each of the others.
func TestRepeatedSetOptions(t *testing.T) {
	var args [][]byte
	for range 1000 {
		args = append(args, bytes.Fields([]byte("nx EX 1 GET"))...)
	}
	opt, ok := ParseSetOptions(args, "NX", "XX", "GET", "KEEPTTL")
	if !ok || len(opt.Given) != 3 || !opt.Has("NX") || !opt.Has("GET") || opt.Unit != "EX" || string(opt.When) != "1" {
		t.Errorf("got %v, %v", opt, ok)
	}
	if _, ok := ParseSetOptions(append(args, []byte("PX"), []byte("1")), "NX", "GET"); ok {
		t.Error("EX and PX go together")
	}
}
