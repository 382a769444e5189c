package pressure

import (
	"bytes"
	"errors"
	"io"
	"testing"
	"testing/synctest"
)

// A reader is a client that takes a view's bytes only when it is told to.
type reader struct {
	resume   chan struct{}
	released bool
	err      error
}

func (r *reader) Write(b []byte) (int, error) {
	<-r.resume
	return len(b), nil
}

// stall streams an endless view to a client that does not read. It calls released, which may be nil.
func stall(v *Views, kind Kind, released func()) *reader {
	r := &reader{resume: make(chan struct{})}
	go func() {
		r.err = v.Stream(kind, r, func(w io.Writer) error {
			for {
				if _, err := w.Write([]byte("data")); err != nil {
					return err
				}
			}
		}, func() {
			if r.released = true; released != nil {
				released()
			}
		})
	}()
	synctest.Wait()
	return r
}

func TestCancelNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var v Views
		defer v.Snapshot(func() {})()
		readers := []*reader{Read: stall(&v, Read, nil), FullSync: stall(&v, FullSync, nil), Digest: stall(&v, Digest, nil), Backup: stall(&v, Backup, nil)}
		for next := range snapshot {
			if !v.CancelNext(Disk) {
				t.Fatalf("the %v was not found", next)
			}
			synctest.Wait()
			for kind, r := range readers {
				if r.released != (Kind(kind) <= next) {
					t.Errorf("after the %v was cancelled, the %v is released: %v", next, Kind(kind), r.released)
				}
			}
			close(readers[next].resume)
			synctest.Wait()
			if why := (Cancelled{next, Disk}); readers[next].err != why || v.Cancellations()[why] != 1 {
				t.Errorf("the %v ended with %v; counts: %v", next, readers[next].err, v.Cancellations())
			}
		}
		if v.CancelNext(Disk) {
			t.Error("a snapshot was cancelled")
		}
	})
}

func TestStream(t *testing.T) {
	data := bytes.Repeat([]byte("0123456789"), 20_000)
	for _, v := range []*Views{nil, {}} {
		for _, want := range []error{nil, errors.New("a read has failed")} {
			var got bytes.Buffer
			releases := 0
			err := v.Stream(Backup, &got, func(w io.Writer) error {
				w.Write(data)
				return want
			}, func() { releases++ })
			if err != want || releases != 1 || !bytes.Equal(got.Bytes(), data) {
				t.Errorf("%d bytes, %d releases and error %v, want %v", got.Len(), releases, err, want)
			}
		}
	}
}
