package store

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/node/internal/cold"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

const (
	// evidenceName is the directory for what is known about a replica that has diverged. The
	// discarded contents of the data directory go into discardedName below it.
	evidenceName  = "evidence"
	discardedName = "data"
)

// discardName is the empty file that has a directory discarded. It contains the directory's ID,
// so it stops counting at the moment when node.json gets a new one.
func discardName(id Identity) string { return fmt.Sprintf("discard-%016x", id.ID) }

// EvidencePath returns the directory, inside this one, that Discard moves the data to. It may
// not exist. Open never deletes it, unless the disk is full.
func (d *Dir) EvidencePath() string { return d.at.join(evidenceName) }

// Discard makes the next Open move all data below EvidencePath, and continue as a new node of
// the same cluster. The node must not be a member any more, since its votes are forgotten.
func (d *Dir) Discard() error {
	if err := d.files.RemoveAll(filepath.Join(d.EvidencePath(), discardedName)); err != nil {
		return err
	}
	return mark(d.files, string(d.at), discardName(d.Identity()))
}

// mark durably creates an empty file.
func mark(files vfs.FS, path, name string) error {
	if err := vfs.WriteFile(files, filepath.Join(path, name), nil); err != nil {
		return err
	}
	return files.SyncDir(path)
}

// eraseName is discardName for Erase.
func eraseName(id Identity) string { return fmt.Sprintf("erase-%016x", id.ID) }

// Erase is Discard for data that are merely outdated, and whose space is needed. They are deleted, except for
// the segments that the leader has offered: on a full cluster, a node that had to copy them all again might never catch up.
func (d *Dir) Erase() error { return mark(d.files, string(d.at), eraseName(d.Identity())) }

// openErased carries out Erase.
func openErased(opts Options, old *Identity) (*Dir, error) {
	d, err := replaceData(opts, old, keepOffered)
	if err != nil {
		return nil, fmt.Errorf("delete outdated data: %w", err)
	}
	_ = opts.Host.FS.RemoveAll(filepath.Join(opts.Path, eraseName(*old))) // it is void anyway
	opts.Log.Warn("deleted the outdated data to free disk space for the leader's; joining the cluster as a new member")
	return d, nil
}

// marked returns the identity of a directory that has such a file, or nil. Errors are
// left for open to find.
func marked(opts Options, name func(Identity) string) *Identity {
	id, found, err := readIdentity(opts.Host.FS, opts.Path)
	if err != nil || !found || id.Name != opts.Name {
		return nil
	}
	if _, err := opts.Host.FS.Stat(filepath.Join(opts.Path, name(id))); err != nil {
		return nil
	}
	return &id
}

// openDiscarded carries out Discard. Each step can be repeated after a crash, since node.json is
// replaced last. If the disk is full, the fresh copy matters more than the evidence.
func openDiscarded(opts Options, old *Identity) (*Dir, error) {
	files := opts.Host.FS
	d, err := replaceData(opts, old, keepEvidence)
	if noRoom(err) {
		opts.Log.Warn("the disk is full; deleting the diverged data in evidence/", "err", err)
		d, err = replaceData(opts, old, keepNothing)
	}
	if err != nil {
		return nil, fmt.Errorf("discard the data of a replica that has diverged: %w", err)
	}
	_ = files.RemoveAll(filepath.Join(opts.Path, discardName(*old))) // it is void anyway
	opts.Log.Warn("the diverged data is set aside, and the node joins its cluster as a new member", "evidence", d.EvidencePath())
	return d, nil
}

// A remainder says what is kept of the data that a new directory replaces.
type remainder int

const (
	keepNothing  remainder = iota
	keepOffered            // the segments of the snapshot that is being received
	keepEvidence           // everything, in the evidence
)

// replaceData moves the data to the evidence, or deletes both, and opens a new directory.
func replaceData(opts Options, old *Identity, rest remainder) (*Dir, error) {
	held, err := opts.Host.FS.Lock(filepath.Join(opts.Path, lockName))
	if err != nil {
		return nil, err
	}
	if err := errors.Join(clearData(opts.Host.FS, opts.Path, *old, rest), held.Close()); err != nil {
		return nil, err
	}
	return open(opts, old)
}

func clearData(files vfs.FS, path string, old Identity, rest remainder) error {
	keep := rest == keepEvidence
	if err := files.RemoveAll(filepath.Join(path, ballastName)); err != nil {
		return err
	}
	entries, err := files.ReadDir(path)
	if err != nil {
		return err
	}
	to := filepath.Join(path, evidenceName, discardedName)
	if keep {
		err = files.MkdirAll(to, 0o700)
	} else {
		err = files.RemoveAll(filepath.Join(path, evidenceName))
	}
	if err != nil {
		return err
	}
	for _, e := range entries {
		switch e.Name() {
		case lockName, identityName, evidenceName, peerSecretsName, discardName(old), eraseName(old):
			continue
		}
		if backup.IsDropped(e.Name()) {
			continue
		}
		from, target := filepath.Join(path, e.Name()), filepath.Join(to, e.Name())
		// If the target exists, this file is from an Open that crashed after the move.
		switch _, err = files.Stat(target); {
		case keep && errors.Is(err, fs.ErrNotExist):
			err = files.Rename(from, target)
		case rest == keepOffered && e.Name() == coldName:
			err = cold.Prune(files, from)
		default:
			err = files.RemoveAll(from)
		}
		if err != nil {
			return err
		}
	}
	if keep {
		if err := errors.Join(writeIdentity(files, to, old), files.SyncDir(filepath.Dir(to))); err != nil {
			return err
		}
	}
	return files.SyncDir(path)
}
