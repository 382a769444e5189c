package pressure

import (
	"io"
	"testing"
)

// Garbage never reaches the ceiling, and costs few collections, whatever is live.
func TestPace(t *testing.T) {
	const garbage = 600 // MiB, of which each write leaves one
	for held := int64(0); held <= 500; held += 100 {
		r, h := newRelief(held)
		before, peak := h.collections.Load(), int64(0)
		err := r.Stream(Backup, io.Discard, func(w io.Writer) (err error) {
			for part, i := make([]byte, paceBytes), 0; i < garbage && err == nil; i++ {
				peak = max(peak, held+h.garbage.Add(1))
				_, err = w.Write(part)
			}
			return err
		}, func() {})
		most := 1 + garbage/((512-held)/2)
		if n := int64(h.collections.Load() - before); err != nil || peak > max(448, (held+512)/2+1) || n > most {
			t.Errorf("with %d MiB live: a peak of %d MiB, %d collections, and error %v", held, peak, n, err)
		}
	}
}

func TestPaceFollowsShrinkingHeap(t *testing.T) {
	r, h := newRelief(500)
	r.Pace(paceBytes)
	h.held.Store(300)
	r.Pace(paceBytes)
	h.garbage.Store(150)
	if r.Pace(paceBytes); h.garbage.Load() > 0 {
		t.Error("it waits for the heap that it saw first")
	}
}
