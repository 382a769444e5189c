package store

import (
	"errors"
	"io"
	"log/slog"
	"path/filepath"
	"strconv"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"github.com/hashicorp/raft-wal/types"
	"go.etcd.io/bbolt"

	"github.com/trivetdb/trivet/node/internal/logging"
	"github.com/trivetdb/trivet/node/internal/store/disk"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

// A simulated is a file system that brings its own stores, since bbolt, raft's snapshot store and
// package disk need the operating system's files. Only tests have one.
type simulated interface {
	OpenDB(path string) (raft.LogStore, error) // which is a database
	OpenSnapshots(dir string, retain int) (raft.SnapshotStore, error)
	Segments() types.VFS
}

// A database is raft.db.
type database interface {
	raft.LogStore
	io.Closer
	Get(key []byte) ([]byte, error)
	Set(key, value []byte) error
}

func openDatabase(files vfs.FS, path string) (database, error) {
	if s, ok := files.(simulated); ok {
		db, err := s.OpenDB(path)
		if err != nil {
			return nil, err
		}
		return db.(database), nil
	}
	db, err := raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: boltOptions(), MsgpackUseNewTimeFormat: true})
	if err != nil {
		return nil, err
	}
	_ = files.Reserve(path, 0, reserved) // as far as there is room
	return db, nil
}

// reserved is how many bytes of raft.db get blocks on the disk early. The file has raft's
// term and vote and the list of segments, without which raft cannot go on when the disk is
// full.
const reserved = 4 << 20

// boltOptions are those that measured best. A large map from the start avoids remapping, for
// which bolt waits for all readers. It costs only address space.
func boltOptions() *bbolt.Options {
	o := &bbolt.Options{
		Timeout:        time.Second,
		NoFreelistSync: true,
		FreelistType:   bbolt.FreelistMapType,
	}
	if strconv.IntSize == 64 {
		o.InitialMmapSize = 1 << 30
	}
	return o
}

func openSnapshotFiles(files vfs.FS, dir string, log *slog.Logger) (raft.SnapshotStore, error) {
	if s, ok := files.(simulated); ok {
		return s.OpenSnapshots(filepath.Join(dir, snapshotsName), retain)
	}
	all, err := raft.NewFileSnapshotStoreWithLogger(dir, retain, logging.HCLog(log))
	if err != nil {
		return nil, err
	}
	private := privateSnapshots{all, filepath.Join(dir, snapshotsName)}
	return private, errors.Join(makePrivate(private.dir), makePrivate(filepath.Join(dir, walName)))
}

func newSegmentFiles(files vfs.FS) types.VFS {
	if s, ok := files.(simulated); ok {
		return s.Segments()
	}
	return &disk.Files{}
}
