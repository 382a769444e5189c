package fsm

import (
	"bytes"
	"testing"
)

// A batch that is sent again must not change the entry that the log already has.
func TestFrameBecomesOneEntry(t *testing.T) {
	for bits := range 64 {
		var g Group
		g.Add(Lookup("SET"), [][]byte{[]byte("SET"), []byte("k"), make([]byte, bits*bits*bits)}, nil)
		f := NewFrame(0)
		f.Add(&g, 0)
		b := Batch{Origin{ID: 1, Life: 2}, 1 << bits, f.Body()}
		first, again := Entry{1, 2, []Batch{b}}, Entry{3, 4, []Batch{b}}
		data, resent := f.Encode(&first), f.Encode(&again)
		if !bytes.Equal(data, first.Append(nil)) || !bytes.Equal(resent, again.Append(nil)) {
			t.Fatalf("%d bytes: Encode differs from Append", len(b.Body))
		}
		if &data[len(data)-len(b.Body)] != &b.Body[0] {
			t.Fatalf("%d bytes were copied", len(b.Body))
		}
	}
}
