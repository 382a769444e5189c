package portable

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"hash/crc64"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/vfs"
)

// Snapshots stand in for raft.FileSnapshotStore and use its layout: a directory for each
// snapshot, whose name ends in .tmp until it is complete.
type Snapshots struct {
	FS     vfs.FS
	Dir    string // must exist
	Retain int    // how many snapshots are kept
}

const (
	metaName  = "meta.json"
	stateName = "state.bin"
	partial   = ".tmp"
)

type snapshotMeta struct {
	raft.SnapshotMeta
	CRC []byte // of the state
}

func newCRC() hash.Hash { return crc64.New(crc64.MakeTable(crc64.ECMA)) }

// Create implements raft.SnapshotStore.
func (s Snapshots) Create(version raft.SnapshotVersion, index, term uint64,
	members raft.Configuration, membersIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	id := fmt.Sprintf("%d-%d-%d", term, index, time.Now().UnixMilli())
	dir := filepath.Join(s.Dir, id+partial)
	if err := s.FS.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	f, err := s.FS.OpenFile(filepath.Join(dir, stateName), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, err
	}
	crc := newCRC()
	return &sink{
		of: s, dir: dir, file: f, crc: crc, out: bufio.NewWriter(io.MultiWriter(f, crc)),
		meta: raft.SnapshotMeta{Version: version, ID: id, Index: index, Term: term, Configuration: members, ConfigurationIndex: membersIndex},
	}, nil
}

// List implements raft.SnapshotStore. It leaves out what it cannot read.
func (s Snapshots) List() (metas []*raft.SnapshotMeta, err error) {
	entries, err := s.FS.ReadDir(s.Dir)
	for _, e := range entries {
		if filepath.Ext(e.Name()) == partial {
			continue
		}
		if meta, err := s.readMeta(e.Name()); err == nil {
			metas = append(metas, &meta.SnapshotMeta)
		}
	}
	slices.SortFunc(metas, func(a, b *raft.SnapshotMeta) int {
		return cmp.Or(cmp.Compare(b.Term, a.Term), cmp.Compare(b.Index, a.Index), cmp.Compare(b.ID, a.ID))
	})
	return metas, err
}

func (s Snapshots) readMeta(id string) (meta snapshotMeta, err error) {
	b, err := vfs.ReadFile(s.FS, filepath.Join(s.Dir, id, metaName))
	if err == nil {
		err = json.Unmarshal(b, &meta)
	}
	return meta, err
}

// Open implements raft.SnapshotStore.
func (s Snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, err := s.readMeta(id)
	if err != nil {
		return nil, nil, err
	}
	f, err := vfs.Open(s.FS, filepath.Join(s.Dir, id, stateName))
	if err != nil {
		return nil, nil, err
	}
	crc := newCRC()
	_, err = io.Copy(crc, io.NewSectionReader(f, 0, math.MaxInt64))
	if err == nil && !bytes.Equal(crc.Sum(nil), meta.CRC) {
		err = errors.New("wrong checksum")
	}
	if err != nil {
		return nil, nil, errors.Join(err, f.Close())
	}
	return &meta.SnapshotMeta, f, nil
}

// A sink is a snapshot that is being written.
type sink struct {
	of     Snapshots
	dir    string
	meta   raft.SnapshotMeta
	file   vfs.File
	crc    hash.Hash
	out    *bufio.Writer
	closed bool
}

func (s *sink) ID() string { return s.meta.ID }

func (s *sink) Write(b []byte) (int, error) {
	n, err := s.out.Write(b)
	s.meta.Size += int64(n)
	return n, err
}

func (s *sink) Cancel() error {
	if s.closed {
		return nil
	}
	s.closed = true
	return errors.Join(s.file.Close(), s.of.FS.RemoveAll(s.dir))
}

// Close makes the snapshot durable under its final name, and deletes the oldest.
func (s *sink) Close() error {
	if s.closed {
		return nil
	}
	s.closed = true
	files := s.of.FS
	if err := s.complete(); err != nil {
		return errors.Join(err, files.RemoveAll(s.dir))
	}
	if err := files.SyncDir(s.of.Dir); err != nil {
		return err
	}
	metas, err := s.of.List()
	for _, old := range metas[min(len(metas), s.of.Retain):] {
		err = errors.Join(err, files.RemoveAll(filepath.Join(s.of.Dir, old.ID)))
	}
	return err
}

func (s *sink) complete() error {
	if err := errors.Join(s.out.Flush(), s.file.Sync(), s.file.Close()); err != nil {
		return err
	}
	meta, err := json.Marshal(snapshotMeta{s.meta, s.crc.Sum(nil)})
	if err != nil {
		return err
	}
	if err := vfs.WriteFile(s.of.FS, filepath.Join(s.dir, metaName), meta); err != nil {
		return err
	}
	return s.of.FS.Rename(s.dir, filepath.Join(s.of.Dir, s.meta.ID))
}
