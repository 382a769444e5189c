package store

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

// TestWindow reads across the ends of a window and of its file, as from the file itself.
func TestWindow(t *testing.T) {
	data := make([]byte, 3*windowSize)
	chance := rand.NewChaCha8([32]byte{})
	chance.Read(data)
	r, file := rand.New(chance), bytes.NewReader(data)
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
