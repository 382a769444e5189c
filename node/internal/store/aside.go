package store

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

// asideName is the prefix of directories with damaged data.
const asideName = "damaged-"

// damageName is discardName for damaged data. Without it, a crash could leave the old identity with the new, empty stores.
func damageName(id Identity) string { return fmt.Sprintf("aside-%016x", id.ID) }

var errHalfAside = fmt.Errorf("%w: an earlier start had begun to set it aside", ErrDamaged)

// openAnew sets the damaged contents of a directory aside, within it, and opens the
// directory as that of a new node of the same cluster. The new node has another ID and no
// vote, so it does not matter what the old one has forgotten. The cluster's members remove
// the old one. Each step can be repeated after a crash, since node.json is replaced last.
func openAnew(opts Options, damage error) (*Dir, error) {
	files := opts.Host.FS
	old, found, err := readIdentity(files, opts.Path)
	if err != nil || !found || old.Cluster == "" {
		return nil, damage
	}
	held, err := files.Lock(filepath.Join(opts.Path, lockName))
	if err != nil {
		return nil, err
	}
	err = errors.Join(setAside(files, opts.Path, filepath.Join(opts.Path, asideName+time.Now().UTC().Format("20060102T150405.000")), old), held.Close())
	if err != nil {
		return nil, errors.Join(damage, fmt.Errorf("set it aside: %w", err))
	}
	opts.Log.Error("the data is damaged; setting it aside and rejoining the cluster as a new member", "err", damage, "cluster", old.Cluster)
	d, err := open(opts, &old)
	if err == nil {
		_ = files.RemoveAll(filepath.Join(opts.Path, damageName(old))) // it is void anyway
	}
	return d, err
}

// setAside moves all but the identity, the lock, the peer secrets, any evidence and backups of dropped entries, and copies the
// identity. That stays in place until a new one replaces it. Without it the directory would look
// like a new one, which may found another cluster.
func setAside(files vfs.FS, path, to string, old Identity) error {
	if err := files.RemoveAll(filepath.Join(path, ballastName)); err != nil {
		return err
	}
	entries, err := files.ReadDir(path)
	if err != nil {
		return err
	}
	if err := mark(files, path, damageName(old)); err != nil {
		return err
	}
	entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return e.Name() == damageName(old) })
	if err := files.MkdirAll(to, 0o700); err != nil {
		return err
	}
	id, err := vfs.ReadFile(files, filepath.Join(path, identityName))
	if err == nil {
		err = vfs.WriteFile(files, filepath.Join(to, identityName), id)
	}
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.Name() == lockName || e.Name() == identityName || e.Name() == evidenceName || e.Name() == peerSecretsName || strings.HasPrefix(e.Name(), asideName) || backup.IsDropped(e.Name()) {
			continue
		}
		if err := files.Rename(filepath.Join(path, e.Name()), filepath.Join(to, e.Name())); err != nil {
			return err
		}
	}
	return errors.Join(files.SyncDir(to), files.SyncDir(path))
}

// Aside returns the paths of data that were found damaged and set aside.
func (d *Dir) Aside() []string {
	paths, _ := vfs.Match(d.files, string(d.at), asideName+"*")
	return paths
}

// DropAside deletes what Aside returns, once the node holds the cluster's data again.
func (d *Dir) DropAside() error {
	var faults []error
	for _, path := range d.Aside() {
		faults = append(faults, d.files.RemoveAll(path))
	}
	return errors.Join(faults...)
}
