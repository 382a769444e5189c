package store

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
)

// privateSnapshots keeps other users out of raft's snapshots, which it creates with the modes that the umask leaves.
type privateSnapshots struct {
	*raft.FileSnapshotStore
	dir string
}

// Create implements raft.SnapshotStore.
func (s privateSnapshots) Create(v raft.SnapshotVersion, index, term uint64, c raft.Configuration, at uint64, t raft.Transport) (raft.SnapshotSink, error) {
	sink, err := s.FileSnapshotStore.Create(v, index, term, c, at, t)
	if err != nil {
		return nil, err
	}
	if err := makePrivate(s.dir); err != nil {
		return nil, errors.Join(err, sink.Cancel())
	}
	return sink, nil
}

// makePrivate takes all permissions below a directory from everybody but the owner. It skips what belongs to another
// user, as on a volume that is shared through a group, and what is on a file system without modes.
func makePrivate(dir string) error {
	return filepath.WalkDir(dir+string(filepath.Separator), func(path string, e fs.DirEntry, err error) error {
		if err == nil {
			err = dropPublicBits(path, e)
		}
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) || errors.Is(err, errors.ErrUnsupported) {
			return nil
		}
		return err
	})
}

func dropPublicBits(path string, e fs.DirEntry) error {
	info, err := e.Info()
	if err != nil || info.Mode()&fs.ModeSymlink != 0 || info.Mode().Perm()&0o077 == 0 {
		return err
	}
	return os.Chmod(path, info.Mode()&^0o077)
}
