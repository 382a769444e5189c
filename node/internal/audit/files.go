package audit

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

const (
	verdictName = "verdict.json" // in the data directory, and in the evidence
	stateName   = "state.backup" // in the evidence
)

// A DataDir is the part of a node's data directory that Files needs.
type DataDir interface {
	// EvidencePath returns the directory that survives Discard.
	EvidencePath() string
	// These implement the methods of Store.
	Discard() error
	MarkForked() error
	StateDamage() error
	SnapshotIndex() uint64
}

// Files is the Store in a node's data directory.
type Files struct {
	DataDir
	FS   vfs.FS
	Path string // of the data directory
	// Header returns the header of a backup of the state.
	Header func(*fsm.Frozen) backup.Header
	// Full reports whether the disk has no room for the log.
	Full func() bool
	// Views may cancel the saving of evidence, as it would a backup. It may be nil.
	Views *pressure.Views
}

// Verdict implements Store.
func (f Files) Verdict() ([]byte, error) {
	text, err := vfs.ReadFile(f.FS, filepath.Join(f.Path, verdictName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return text, err
}

// SetVerdict implements Store.
func (f Files) SetVerdict(verdict []byte) error {
	path := filepath.Join(f.Path, verdictName)
	if verdict == nil {
		return errors.Join(f.FS.RemoveAll(path), f.FS.SyncDir(f.Path))
	}
	return vfs.Replace(f.FS, path, verdict)
}

// SaveEvidence implements Store. The state is in the format of a backup, so that it can be
// restored into a spare cluster and examined there.
func (f Files) SaveEvidence(ctx context.Context, verdict []byte, state *fsm.Frozen) error {
	dir := f.EvidencePath()
	if err := f.FS.RemoveAll(dir); err != nil {
		return err
	}
	if err := f.FS.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := vfs.WriteFile(f.FS, filepath.Join(dir, verdictName), verdict); err != nil {
		return err
	}
	path := filepath.Join(dir, stateName)
	if err := f.writeState(ctx, path, state); err != nil {
		return errors.Join(err, f.FS.RemoveAll(path))
	}
	return errors.Join(f.FS.SyncDir(dir), f.FS.SyncDir(f.Path))
}

func (f Files) writeState(ctx context.Context, path string, state *fsm.Frozen) error {
	if _, free, err := f.FS.Space(f.Path); err == nil && free/2 < uint64(state.Bytes()) { // the log must go on meanwhile
		return fmt.Errorf("it would take over half of the free space: %w", syscall.ENOSPC)
	}
	header, err := f.Header(state).Append(nil)
	if err != nil {
		return err
	}
	file, err := f.FS.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if _, err = file.Write(header); err == nil {
		err = f.Views.Stream(pressure.Backup, &syncingWriter{ctx: ctx, file: file}, state.Encode, state.Release)
	}
	return errors.Join(err, file.Sync(), file.Close())
}

// syncBytes is how much is written between two syncs. One large sync would hold up those of the
// log, which the quorum may depend on.
const syncBytes = 4 << 20

// A syncingWriter syncs a file as it grows, and gives up when ctx ends.
type syncingWriter struct {
	ctx      context.Context
	file     vfs.File
	unsynced int
}

// Write implements io.Writer.
func (w *syncingWriter) Write(b []byte) (int, error) {
	n, err := w.file.Write(b)
	if w.unsynced += n; w.unsynced >= syncBytes && err == nil {
		w.unsynced, err = 0, errors.Join(w.file.Sync(), w.ctx.Err())
	}
	return n, err
}

// Evidence implements Store.
func (f Files) Evidence() time.Time {
	dir, err := f.FS.Stat(f.EvidencePath())
	if err != nil {
		return time.Time{}
	}
	var v verdict
	if text, err := vfs.ReadFile(f.FS, filepath.Join(f.EvidencePath(), verdictName)); err != nil || json.Unmarshal(text, &v) != nil {
		return dir.ModTime()
	}
	return v.Time
}

// DropEvidenceIfFull implements Store. The disk counts as full if it has no room for the log, or
// for a snapshot as large as the saved state.
func (f Files) DropEvidenceIfFull() (bool, error) {
	full := f.Full()
	if state, err := f.FS.Stat(filepath.Join(f.EvidencePath(), stateName)); err == nil {
		_, free, err := f.FS.Space(f.Path)
		full = full || err == nil && free < uint64(state.Size())
	}
	if !full {
		return false, nil
	}
	err := f.FS.RemoveAll(f.EvidencePath())
	return err == nil, err
}
