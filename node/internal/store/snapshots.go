package store

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/host"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

// checkedSnapshots are raft's snapshot files. Raft writes the index, the term and the
// members beside the state, without a checksum. So the state begins with one of those.
type checkedSnapshots struct {
	at       dirPath
	fs       vfs.FS
	files    raft.SnapshotStore
	open     atomic.Int32                      // snapshots that are being written
	list     task.Mutex                        // held by List
	newest   atomic.Pointer[raft.SnapshotMeta] // as of the last List
	verified atomic.Pointer[raft.SnapshotMeta] // by Dir.verifySnapshot, until it is read
	readers  snapshotReaders
	saved    func(newest *raft.SnapshotMeta) // called when a snapshot is complete

	unreadable atomic.Pointer[string] // ID of the last snapshot that Open has failed on
	lost       error                  // see giveUp

	observer host.Observer // may be nil
}

// metaSum covers all that raft reads from a snapshot besides the state.
func metaSum(index, term uint64, members raft.Configuration, membersIndex uint64) []byte {
	head := binary.LittleEndian.AppendUint64(nil, index)
	head = binary.LittleEndian.AppendUint64(head, term)
	head = binary.LittleEndian.AppendUint64(head, membersIndex)
	head = append(head, raft.EncodeConfiguration(members)...)
	return binary.LittleEndian.AppendUint32(nil, crc32.Checksum(head, castagnoli))
}

// checkMetaSum reads the beginning of a snapshot's state.
func checkMetaSum(state io.Reader, meta *raft.SnapshotMeta) error {
	sum := make([]byte, sumSize)
	if _, err := io.ReadFull(state, sum); err != nil {
		return err
	}
	if string(sum) != string(metaSum(meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex)) {
		return fmt.Errorf("members: %w", errSum)
	}
	return nil
}

// giveUp makes a description the newest snapshot for good. Its state cannot be read. Only Open may call it.
func (s *checkedSnapshots) giveUp(newest *raft.SnapshotMeta, why error) {
	s.newest.Store(newest)
	s.lost = why
}

// A failingReader is the state of a snapshot that was given up.
type failingReader struct{ err error }

// Read implements io.Reader.
func (r failingReader) Read([]byte) (int, error) { return 0, r.err }

// Create implements raft.SnapshotStore.
func (s *checkedSnapshots) Create(version raft.SnapshotVersion, index, term uint64,
	members raft.Configuration, membersIndex uint64, trans raft.Transport) (raft.SnapshotSink, error) {
	sink, err := s.files.Create(version, index, term, members, membersIndex, trans)
	if err != nil {
		return nil, err
	}
	_, err = sink.Write(metaSum(index, term, members, membersIndex))
	var state vfs.File
	if err == nil {
		state, err = vfs.Open(s.fs, s.at.join(snapshotsName, sink.ID()+".tmp", "state.bin"))
	}
	if err != nil {
		_ = sink.Cancel()
		s.discard(sink.ID())
		return nil, err
	}
	s.open.Add(1)
	return &syncedSink{SnapshotSink: sink, of: s, state: state, end: sync.OnceFunc(func() { s.open.Add(-1) })}, nil
}

// syncEvery is how many bytes of a snapshot are written between two syncs. A single sync at
// the end would hold up those of the log.
const syncEvery = 4 << 20

// A syncedSink is a snapshot whose file is synced while it is written.
type syncedSink struct {
	raft.SnapshotSink
	of    *checkedSnapshots
	state vfs.File
	bytes int // since the last sync
	end   func()
}

// Write implements io.Writer.
func (s *syncedSink) Write(b []byte) (int, error) {
	n, err := s.SnapshotSink.Write(b)
	if s.bytes += n; s.bytes >= syncEvery && err == nil {
		s.bytes = 0
		err = s.state.Sync()
	}
	return n, err
}

// Close implements io.Closer. Raft may call it more than once. It opens all snapshots before
// raft removes an old one, since only an open file can be freed little by little; see
// disk.Free. That truncates the file, so it must not be one that is still being read.
func (s *syncedSink) Close() error {
	defer s.end()
	_ = s.state.Close()
	paths, _ := vfs.Match(s.of.fs, s.of.at.join(snapshotsName), "*")
	var states []vfs.File
	var ids []string
	for _, path := range paths {
		if f, err := s.of.fs.OpenFile(filepath.Join(path, "state.bin"), os.O_WRONLY, 0); err == nil {
			states, ids = append(states, f), append(ids, filepath.Base(path))
		}
	}
	err := s.SnapshotSink.Close() // removes an old one
	for i, f := range states {
		if s.of.readers.has(ids[i]) {
			_ = f.Close()
		} else {
			vfs.Free(f)
		}
	}
	if err != nil {
		s.of.discard(s.ID())
		return err
	}
	_, err = s.of.List()
	s.of.saved(s.of.newest.Load())
	return err
}

// Cancel implements raft.SnapshotSink.
func (s *syncedSink) Cancel() error {
	defer s.end()
	_ = s.state.Close()
	defer s.of.discard(s.ID())
	return s.SnapshotSink.Cancel()
}

// discard deletes what is left of a snapshot that was not completed. On a full disk Raft's Cancel fails before it
// has closed or removed the file.
func (s *checkedSnapshots) discard(id string) {
	dir := s.at.join(snapshotsName, id+".tmp")
	if f, err := s.fs.OpenFile(filepath.Join(dir, "state.bin"), os.O_WRONLY|os.O_TRUNC, 0); err == nil {
		_ = f.Close() // nothing was written
	}
	_ = s.fs.RemoveAll(dir) // the next start tries again
}

// List implements raft.SnapshotStore. It returns the newest snapshot only. Raft would
// silently fall back to an older one, and the log may not reach back that far.
func (s *checkedSnapshots) List() ([]*raft.SnapshotMeta, error) {
	s.list.Lock()
	defer s.list.Unlock()
	if s.lost != nil {
		return []*raft.SnapshotMeta{s.newest.Load()}, nil
	}
	metas, err := s.files.List()
	// One whose description has been damaged since is left out. Open is to find that.
	if known := s.newest.Load(); err == nil && known != nil && (len(metas) == 0 || metas[0].Index < known.Index) {
		return []*raft.SnapshotMeta{known}, nil
	}
	if err != nil || len(metas) == 0 {
		return nil, err
	}
	newest := withoutSum(metas[0])
	if old := s.newest.Swap(newest); s.observer != nil && (old == nil || old.ID != newest.ID) {
		s.observer.SavedSnapshot(newest.Index, newest.Term)
	}
	return []*raft.SnapshotMeta{newest}, nil
}

// Open implements raft.SnapshotStore. Raft's file store reads the whole state here to check
// its checksum.
func (s *checkedSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if s.lost != nil { // after an error here, raft would try again without a pause
		return s.newest.Load(), io.NopCloser(failingReader{s.lost}), nil
	}
	done := s.readers.add(id)
	meta, file, err := s.read(id)
	if err != nil {
		done()
		s.unreadable.Store(&id)
		return nil, nil, s.at.damagedf("snapshot %s: %w", id, err)
	}
	state := countedReader{file, done}
	if err := checkMetaSum(state, meta); err != nil {
		_ = state.Close()
		s.unreadable.Store(&id)
		return nil, nil, s.at.damagedf("snapshot %s: %w", id, err)
	}
	return withoutSum(meta), state, nil
}

// read opens a snapshot. The first to be read after the directory was verified need not be checked again.
func (s *checkedSnapshots) read(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	verified := s.verified.Swap(nil)
	if verified == nil || verified.ID != id {
		return s.files.Open(id)
	}
	state, err := vfs.Open(s.fs, s.at.join(snapshotsName, id, "state.bin"))
	meta := *verified
	meta.Size += sumSize
	return &meta, state, err
}

// withoutSum hides the checksum from raft, which sends Size bytes to others.
func withoutSum(meta *raft.SnapshotMeta) *raft.SnapshotMeta {
	m := *meta
	m.Size -= sumSize
	return &m
}
