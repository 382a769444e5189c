package node

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/internal/store/disk"
)

// simpledb's SAVE writes into a directory below the data directory of this node alone.
// Clients choose a file's name, never a path.
const (
	savedDir  = "simpledb"
	savedNew  = ".new"    // the file that is being written
	maxSaved  = 16        // files
	savedRoom = 512 << 20 // bytes that a save must leave to the log
)

// savedPath returns the file of a name that a client chose. The pattern keeps it within the
// directory.
func (b *backups) savedPath(name string) (string, error) {
	if !namePattern.MatchString(name) {
		return "", errors.New("a name of up to 63 letters, digits, dots, dashes and underscores is needed, not a path")
	}
	return filepath.Join(b.path, savedDir, name), nil
}

// saveAs stores a backup under a name.
func (b *backups) saveAs(ctx context.Context, name string) error {
	path, err := b.savedPath(name)
	if err != nil {
		return err
	}
	b.saving.Lock()
	defer b.saving.Unlock()
	dir := filepath.Dir(path)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := b.checkSave(dir, name); err != nil {
		return err
	}
	view, header, err := b.take(ctx)
	if err != nil {
		return err
	}
	defer view.Release()
	head, err := header.Append(nil)
	if err != nil {
		return err
	}
	fresh := filepath.Join(dir, savedNew)
	defer os.Remove(fresh)
	if err := b.writeSave(fresh, head, view); err != nil {
		return err
	}
	if err := os.Rename(fresh, path); err != nil {
		return err
	}
	return disk.SyncDir(dir)
}

// checkSave refuses a file too many, and one that might leave too little room for the log.
func (b *backups) checkSave(dir, name string) error {
	files, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	others := 0
	for _, f := range files {
		if f.Name() != name && f.Name() != savedNew {
			others++
		}
	}
	if others >= maxSaved {
		return fmt.Errorf("there are %d saved files already: reuse one of their names", others)
	}
	var bytes int64
	b.replica.View(func(s *fsm.State) { bytes = s.Bytes() })
	if b.disk.Free() < bytes+savedRoom {
		return errors.New("not enough disk space")
	}
	return nil
}

// writeSave writes a file that is durable when it returns. saveAs gives it its name only
// then, so a crash never leaves half a file under a client's name.
func (b *backups) writeSave(path string, head []byte, view *fsm.Frozen) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	w := bufio.NewWriterSize(f, 256<<10)
	w.Write(head) // bufio keeps the error for Flush
	err = b.views.Stream(pressure.Backup, w, view.Encode, view.Release)
	return errors.Join(err, w.Flush(), f.Sync(), f.Close())
}

// loadFrom restores what saveAs has stored, and reports whether there is such a name.
func (b *backups) loadFrom(ctx context.Context, name string, merge bool, policy importPolicy) (bool, error) {
	path, err := b.savedPath(name)
	if err != nil {
		return false, err
	}
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer f.Close()
	how := restoreForce
	if merge {
		how = restoreMerge
	}
	_, err = b.restore(ctx, f, how, policy, acl.ImportNone)
	return err == nil, err
}
