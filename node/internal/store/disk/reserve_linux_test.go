package disk

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// TestUnreserved opens a sparse file, which is what fallocate leaves on ZFS, and a preallocated one.
func TestUnreserved(t *testing.T) {
	t.Parallel()
	dir, v := t.TempDir(), &Files{}
	defer v.Wait()
	path := filepath.Join(dir, "sparse")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(path, testSize); err != nil {
		t.Fatal(err)
	}
	sparse, err := v.OpenWriter(dir, "sparse")
	if err != nil {
		t.Fatal(err)
	}
	defer sparse.Close()
	if !v.Unreserved() {
		t.Error("a sparse file counts as reserved")
	}
	allocated, err := v.Create(dir, "allocated", testSize)
	if err != nil {
		t.Fatal(err)
	}
	defer allocated.Close()
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil {
		t.Fatal(err)
	}
	if kind := uint32(fs.Type); v.Unreserved() && kind != zfsMagic && kind != unix.BTRFS_SUPER_MAGIC && kind != unix.BCACHEFS_SUPER_MAGIC {
		t.Errorf("a preallocated file on a file system of type %#x counts as unreserved", kind)
	}
}
