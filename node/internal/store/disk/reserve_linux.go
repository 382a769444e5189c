package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// Reserve takes blocks for bytes of a file from an offset on, which may lie behind its
// end, and leaves what it holds and its size as they are. A file system that cannot do
// that does nothing.
func Reserve(path string, off, bytes int64) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, off, bytes); err != unix.EOPNOTSUPP && err != unix.ENOSYS {
		return err
	}
	return nil
}

// Reserved reports whether the blocks that a file has can be written without more disk space.
func Reserved(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	return reserved(f)
}

// zfsMagic is ZFS's file system type. Package unix has only those in the kernel's tree.
const zfsMagic = 0x2fc12fc1

// reserved reports whether all of f can be written without more disk space. A copy-on-write file
// system needs a new block for each write, and some others accept fallocate and leave a sparse file.
func reserved(f *os.File) bool {
	var fs unix.Statfs_t
	var file unix.Stat_t
	if unix.Fstatfs(int(f.Fd()), &fs) != nil || unix.Fstat(int(f.Fd()), &file) != nil {
		return false
	}
	switch uint32(fs.Type) {
	case zfsMagic, unix.BTRFS_SUPER_MAGIC, unix.BCACHEFS_SUPER_MAGIC:
		return false
	}
	return file.Blocks*512 >= file.Size
}
