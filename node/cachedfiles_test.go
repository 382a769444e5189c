package node

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"
)

// cachedFiles keep a log in sparse files that are never synced. A node that a test kills
// loses nothing of them, just as a killed process does. With the real files, a hundred nodes
// would wait for one disk. Tests of power loss have a faulty.Disk instead.
type cachedFiles struct{ fs.FS }

// Create implements types.VFS.
func (*cachedFiles) Create(dir, name string, size uint64) (types.WritableFile, error) {
	f, err := os.OpenFile(filepath.Join(dir, name), os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := f.Truncate(int64(size)); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return cachedFile{f}, nil
}

// OpenWriter implements types.VFS.
func (*cachedFiles) OpenWriter(dir, name string) (types.WritableFile, error) {
	f, err := os.OpenFile(filepath.Join(dir, name), os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	return cachedFile{f}, nil
}

type cachedFile struct{ *os.File }

// Sync implements types.WritableFile.
func (cachedFile) Sync() error { return nil }
