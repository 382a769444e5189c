package vfs

import (
	"io/fs"
	"os"

	"github.com/trivetdb/trivet/node/internal/store/disk"
)

// OS is the operating system's file system.
var OS FS = osFS{}

type osFS struct{}

func (osFS) OpenFile(path string, flag int, perm fs.FileMode) (File, error) {
	f, err := os.OpenFile(path, flag, perm)
	if err != nil {
		return nil, err // a nil *os.File would be a File that is not nil
	}
	return f, nil
}

func (osFS) MkdirAll(path string, perm fs.FileMode) error    { return os.MkdirAll(path, perm) }
func (osFS) Rename(from, to string) error                    { return os.Rename(from, to) }
func (osFS) RemoveAll(path string) error                     { return os.RemoveAll(path) }
func (osFS) ReadDir(path string) ([]fs.DirEntry, error)      { return os.ReadDir(path) }
func (osFS) Stat(path string) (fs.FileInfo, error)           { return os.Stat(path) }
func (osFS) SyncDir(path string) error                       { return disk.SyncDir(path) }
func (osFS) Reserve(path string, off, bytes int64) error     { return disk.Reserve(path, off, bytes) }
func (osFS) Space(dir string) (size, free uint64, err error) { return disk.Space(dir) }

// Free closes a file. If it was deleted, the operating system gets its space back gradually;
// see disk.Free.
func Free(f File) {
	if real, ok := f.(*os.File); ok {
		disk.Free(real)
		return
	}
	_ = f.Close()
}
