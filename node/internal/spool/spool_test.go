package spool

import (
	"errors"
	"io"
	"os"
	"testing"

	"github.com/trivetdb/trivet/node/internal/vfs"
)

func TestTakesHalfTheSpace(t *testing.T) {
	var written int64
	f := New(vfs.OS, t.TempDir(), func() int64 { return 1000 - written }).NewFile()
	defer f.Remove()
	for f.Err() == nil {
		n, _ := f.Write(make([]byte, 100))
		written += int64(n)
	}
	if b, err := io.ReadAll(f); len(b) != 500 || err != nil || !errors.Is(f.Err(), ErrFull) {
		t.Errorf("%d bytes were kept: %v, %v", len(b), err, f.Err())
	}
}

func TestLimitsAndDeletesFiles(t *testing.T) {
	dir, ample := t.TempDir(), func() int64 { return 1 << 40 }
	s := New(vfs.OS, dir, ample)
	add := func() *File {
		f := s.NewFile()
		t.Cleanup(f.Remove)
		f.Write([]byte("x"))
		return f
	}
	first := add()
	for range maxFiles {
		add()
	}
	if first.Remove(); add().Err() != nil || s.Bytes() != maxFiles {
		t.Errorf("%d files are open", s.Bytes())
	}
	New(vfs.OS, dir, ample)
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("the next process finds %d files", len(left))
	}
}
