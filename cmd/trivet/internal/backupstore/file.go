package backupstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/trivetdb/trivet/node/backup"
)

// A fileBackend stores a backup in a local file.
type fileBackend struct {
	path string
	keep int // backups in the same directory; 0 for all
}

// checkReplaceable refuses an existing file unless it is a backup or empty, as from mktemp.
func checkReplaceable(path string, info fs.FileInfo) error {
	if !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file; use - to write to standard output", path)
	}
	if info.Size() == 0 {
		return nil
	}
	_, err := headerOf(path)
	switch {
	case errors.Is(err, backup.ErrFormat):
		return fmt.Errorf("%s exists and is not a backup; remove it, or choose another name", path)
	case errors.Is(err, backup.ErrNewer):
		return nil
	}
	return err
}

func (f fileBackend) name() string { return f.path }

func (f fileBackend) create(context.Context, func() int64) (pendingBackup, error) {
	file, err := os.CreateTemp(filepath.Dir(f.path), "."+filepath.Base(f.path)+".*.part")
	if err != nil {
		return nil, err
	}
	return &pendingFile{file: file, path: f.path}, nil
}

func (f fileBackend) prune(ctx context.Context, notes io.Writer) error {
	return pruneDir(ctx, localDir(filepath.Dir(f.path)), filepath.Base(f.path), f.keep, notes)
}

// A pendingFile is a temporary file in the directory of its final path.
type pendingFile struct {
	file     *os.File
	path     string
	unsynced int // bytes
}

// syncBytes limits the dirty pages of a backup, which count toward a container's memory limit.
const syncBytes = 32 << 20

// Write implements io.Writer.
func (p *pendingFile) Write(b []byte) (int, error) {
	n, err := p.file.Write(b)
	if p.unsynced += n; err == nil && p.unsynced >= syncBytes {
		p.unsynced, err = 0, p.file.Sync()
	}
	return n, err
}

// commit syncs the file before renaming it, so that a crash cannot leave a partial backup.
func (p *pendingFile) commit() error {
	if err := errors.Join(p.file.Sync(), p.file.Close()); err != nil {
		return errors.Join(err, os.Remove(p.file.Name()))
	}
	if err := os.Rename(p.file.Name(), p.path); err != nil {
		return errors.Join(err, os.Remove(p.file.Name()))
	}
	dir, err := os.Open(filepath.Dir(p.path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

func (p *pendingFile) abort() error { return errors.Join(p.file.Close(), os.Remove(p.file.Name())) }
