package portable

import (
	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"

	"github.com/trivetdb/trivet/node/internal/vfs"
)

// An FS is a file system that brings its own stores. Package store uses them if it finds these
// methods.
type FS struct{ vfs.FS }

// OpenDB opens or creates raft.db.
func (f FS) OpenDB(path string) (raft.LogStore, error) {
	db, err := openDB(f.FS, path)
	if err != nil {
		return nil, err
	}
	return db, nil
}

// OpenSnapshots opens or creates a directory of snapshots.
func (f FS) OpenSnapshots(dir string, retain int) (raft.SnapshotStore, error) {
	return Snapshots{FS: f.FS, Dir: dir, Retain: retain}, f.MkdirAll(dir, 0o755)
}

// Segments returns the files of a new log.
func (f FS) Segments() types.VFS { return &Segments{FS: f.FS} }
