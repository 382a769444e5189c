package spool

import (
	"errors"
	"io"
	"os"
	"testing"

	"github.com/trivetdb/trivet/node/internal/vfs"
)

// Large files take at most half of the space, keep what they have when they stop, and leave some for a small one.
func TestSharesTheSpace(t *testing.T) {
	const space, step = 10_000, 10
	var written int64
	s := New(vfs.OS, t.TempDir(), func() int64 { return space - written })
	var large [10]*File
	for i := range large {
		large[i] = s.NewFile(false)
		defer large[i].Remove()
	}
	for i := range space / step {
		n, _ := large[i%len(large)].Write(make([]byte, step))
		written += int64(n)
	}
	b, err := io.ReadAll(large[0])
	if len(b) < space/3/len(large) || written > space/2 || err != nil || !errors.Is(large[0].Err(), ErrFull) {
		t.Errorf("one file has %d of %d bytes: %v, %v", len(b), written, err, large[0].Err())
	}
	small := s.NewFile(false)
	defer small.Remove()
	if _, err := small.Write(b[:len(b)/2]); err != nil {
		t.Error(err)
	}
}

func TestLimitsAndDeletesFiles(t *testing.T) {
	dir, ample := t.TempDir(), func() int64 { return 1 << 40 }
	s := New(vfs.OS, dir, ample)
	add := func() *File {
		f := s.NewFile(false)
		t.Cleanup(f.Remove)
		f.Write([]byte("x"))
		return f
	}
	first := add()
	for range maxFiles {
		add()
	}
	urgent := s.NewFile(true)
	if _, err := urgent.Write([]byte("x")); err != nil {
		t.Error(err)
	}
	urgent.Remove()
	if first.Remove(); add().Err() != nil || s.Bytes() != maxFiles {
		t.Errorf("%d files are open", s.Bytes())
	}
	New(vfs.OS, dir, ample)
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("the next process finds %d files", len(left))
	}
}
