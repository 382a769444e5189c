package store

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

// A node whose committed entries the cluster has lost drops its log and its state in three steps. MarkForked
// creates an empty file that names a backup. The next process writes that backup with KeepDropped. An Open that
// finds both deletes the data, and then the mark. Each step can be repeated after a crash.
const forkedPrefix = "forked-"

// A fork is the mark in a directory. The zero fork stands for none.
type fork struct {
	mark, backup string // paths
	kept         bool   // the backup is complete
}

func forkAt(files vfs.FS, at dirPath, stamp string) fork {
	f := fork{mark: at.join(forkedPrefix + stamp), backup: at.join(backup.DroppedPrefix + stamp + backup.DroppedSuffix)}
	_, err := files.Stat(f.backup)
	f.kept = err == nil
	return f
}

// findFork leaves errors for open to find.
func findFork(files vfs.FS, at dirPath) fork {
	marks, _ := vfs.Match(files, string(at), forkedPrefix+"*")
	if len(marks) == 0 {
		return fork{}
	}
	return forkAt(files, at, strings.TrimPrefix(filepath.Base(marks[0]), forkedPrefix))
}

// pending reports whether the backup has yet to be written.
func (f fork) pending() bool { return f.mark != "" && !f.kept }

// MarkForked records durably that the cluster has gone on without entries that this node knows to be committed.
func (d *Dir) MarkForked() error {
	d.changing.Lock()
	defer d.changing.Unlock()
	if d.Forked() {
		return nil
	}
	for at := time.Now().UTC(); ; at = at.Add(time.Second) {
		if f := forkAt(d.files, d.at, at.Format("20060102T150405Z")); !f.kept {
			return mark(d.files, string(d.at), filepath.Base(f.mark))
		}
	}
}

// Forked reports whether the directory waits for KeepDropped. Raft must not be started on it.
func (d *Dir) Forked() bool { return findFork(d.files, d.at).pending() }

var errTooMuchDropped = errors.New("such backups would take over half of the volume")

// KeepDropped saves what write writes as the backup of a directory that is Forked, and returns its path. The next
// Open deletes the log and the state, and keeps the identity, the term and the vote.
func (d *Dir) KeepDropped(write func(io.Writer) error) (path string, err error) {
	size, _, err := d.files.Space(string(d.at))
	if err != nil {
		return "", err
	}
	w := &droppedWriter{left: int64(size / 2)}
	for _, earlier := range d.Dropped() {
		if info, err := d.files.Stat(earlier); err == nil {
			w.left -= info.Size()
		}
	}
	d.ballast.Drop()
	path = findFork(d.files, d.at).backup
	partial := path + ".tmp"
	w.file, err = d.files.OpenFile(partial, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return "", err
	}
	if err := errors.Join(write(w), w.file.Sync(), w.file.Close()); err != nil {
		return "", errors.Join(err, d.files.RemoveAll(partial))
	}
	if err := d.files.Rename(partial, path); err != nil {
		return "", err
	}
	return path, d.files.SyncDir(string(d.at))
}

// A droppedWriter limits the size of a file, and its dirty pages, which count toward a container's memory.
type droppedWriter struct {
	file     vfs.File
	left     int64
	unsynced int
}

// Write implements io.Writer.
func (w *droppedWriter) Write(b []byte) (int, error) {
	if w.left -= int64(len(b)); w.left < 0 {
		return 0, errTooMuchDropped
	}
	n, err := w.file.Write(b)
	if w.unsynced += n; w.unsynced < syncEvery || err != nil {
		return n, err
	}
	w.unsynced = 0
	return n, w.file.Sync()
}

// dropForked is the last step. It is part of Open, before the timeline is read and anything is verified. Cold
// data go because no snapshot refers to them.
func (d *Dir) dropForked() error {
	f := findFork(d.files, d.at)
	if !f.kept {
		return nil
	}
	if err := d.files.SyncDir(string(d.at)); err != nil { // the process that renamed the backup may have died
		return err
	}
	if err := d.emptyLog(); err != nil {
		return fmt.Errorf("delete the log: %w", err)
	}
	member := d.Identity()
	member.Coordinator = "" // so that it does not take part in creating the cluster again
	err := errors.Join(
		d.removeSnapshots(""), d.stable.Set([]byte(snapshotKey), nil), d.files.RemoveAll(d.at.join(timelineName)), d.setIdentity(member),
	)
	if err != nil {
		return fmt.Errorf("delete the state: %w", err)
	}
	return errors.Join(d.files.RemoveAll(f.mark), d.files.SyncDir(string(d.at)))
}

func (d *Dir) emptyLog() error {
	if err := d.log.tail.lower(0); err != nil {
		return err
	}
	first, err := d.log.FirstIndex()
	if err != nil {
		return err
	}
	last, err := d.log.LastIndex()
	if err != nil || last == 0 {
		return err
	}
	return d.log.DeleteRange(first, last)
}

// Dropped returns the paths of the backups that KeepDropped has written, oldest first, as of Open or the last
// FindDropped. Only an operator deletes them. It does not wait for the disk.
func (d *Dir) Dropped() []string { return *d.dropped.Load() }

// FindDropped updates Dropped. If the directory cannot be read, nothing changes.
func (d *Dir) FindDropped() {
	paths, err := vfs.Match(d.files, string(d.at), backup.DroppedPrefix+"*"+backup.DroppedSuffix)
	if err != nil {
		d.dropped.CompareAndSwap(nil, &paths)
		return
	}
	for i, path := range paths {
		if absolute, err := filepath.Abs(path); err == nil { // operators do not share this process's working directory
			paths[i] = absolute
		}
	}
	slices.Sort(paths)
	d.dropped.Store(&paths)
}
