package store

import (
	"bytes"
	"testing"

	"github.com/trivetdb/trivet/test/random"
)

// TestWindow reads across the ends of a window and of its file, as from the file itself.
func TestWindow(t *testing.T) {
	data := make([]byte, 3*windowSize)
	r, file := random.New(t), bytes.NewReader(data)
	for i := range data {
		data[i] = byte(r.Uint32())
	}
	w := window{file: file}
	for range 2000 {
		off, size := r.Int64N(4*windowSize), 1+r.IntN(1<<r.IntN(16))
		got, want := make([]byte, size), make([]byte, size)
		n, err := w.ReadAt(got, off)
		if m, wantErr := file.ReadAt(want, off); n != m || err != wantErr || !bytes.Equal(got, want) {
			t.Fatalf("%d bytes at %d: %d, %v; want %d, %v, and the same bytes", size, off, n, err, m, wantErr)
		}
	}
}
