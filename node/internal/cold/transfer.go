package cold

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"time"

	"github.com/trivetdb/trivet/node/internal/vfs"
)

// A leader sends the segments of its snapshot ahead of it. The follower keeps those that are complete, so a
// transfer that broke goes on where it was, even after a restart or with a newer snapshot.

const (
	// transferName is the file with the index (8 bytes) and the manifest of the snapshot that is being received.
	transferName = "transfer"
	// pieceSize is how much of a segment is sent at once.
	pieceSize = 512 << 10
	// A transfer counts as active for activeTime after its last step, and is given up after keepTime.
	activeTime = 30 * time.Second
	keepTime   = time.Hour
)

type transfer struct {
	index uint64           // of the snapshot
	sizes map[uint64]int64 // of the manifest's segments
	last  time.Time        // of the last step
}

func newTransfer(index uint64, m Manifest) *transfer {
	t := &transfer{index: index, sizes: make(map[uint64]int64, len(m)), last: time.Now()}
	for _, e := range m {
		t.sizes[e.ID] = e.Size
	}
	return t
}

// wants accepts nil.
func (t *transfer) wants(id uint64) bool { return t != nil && t.sizes[id] > 0 }

func (s *Store) transferPath() string { return filepath.Join(s.opts.Dir, transferName) }

// resumeTransfer is part of Open. It keeps what an unfinished transfer has brought.
func (s *Store) resumeTransfer() {
	text, _ := vfs.ReadFile(s.opts.FS, s.transferPath())
	if len(text) < 8 {
		return
	}
	m, _, _ := ReadManifest(bytes.NewReader(text[8:]))
	for _, e := range m {
		if s.segments[e.ID] == nil && s.reopen(e) == nil {
			s.segments[e.ID].retired = s.tick()
		}
	}
	if m != nil {
		s.transfer = newTransfer(binary.LittleEndian.Uint64(text), m)
		s.transfer.last = s.transfer.last.Add(-activeTime)
	}
}

// Prune deletes all segments in a directory but those of an unfinished transfer. No Store may have it open.
func Prune(files vfs.FS, dir string) error {
	s, err := Open(Options{FS: files, Dir: dir}, nil)
	if err != nil {
		return err
	}
	return s.Close()
}

// Expect begins to receive the segments of the snapshot at an index, instead of any other's, and returns those
// that are missing.
func (s *Store) Expect(index uint64, m Manifest) (missing Manifest, err error) {
	if len(m) == 0 {
		s.EndTransfer(math.MaxUint64)
		return nil, s.Collect()
	}
	s.receiving.Lock()
	s.mu.Lock()
	s.transfer = newTransfer(index, m)
	for _, e := range m {
		if s.segments[e.ID] == nil {
			missing = append(missing, e)
		}
	}
	s.mu.Unlock()
	s.dropPartial()
	s.receiving.Unlock()
	if err := errors.Join(s.Collect(), s.makeDir()); err != nil {
		return missing, err
	}
	// Segments of this node's own may be among them. They have to be durable before the snapshot is.
	if err := s.Sync(); err != nil {
		return missing, err
	}
	return missing, vfs.Replace(s.opts.FS, s.transferPath(), m.Append(binary.LittleEndian.AppendUint64(nil, index)))
}

func (s *Store) dropPartial() {
	paths, _ := vfs.Match(s.opts.FS, s.opts.Dir, "*"+partial)
	for _, path := range paths {
		_ = s.opts.FS.RemoveAll(path) // the next start would
	}
}

// Receive stores a piece of an expected segment. The pieces come in order. With the last one the segment is
// checked and made durable.
func (s *Store) Receive(id uint64, offset int64, piece []byte) error {
	s.receiving.Lock()
	defer s.receiving.Unlock()
	s.mu.Lock()
	e, have := Entry{ID: id}, s.segments[id] != nil
	if s.transfer.wants(id) {
		e.Size, s.transfer.last = s.transfer.sizes[id], time.Now()
	}
	s.mu.Unlock()
	switch end := offset + int64(len(piece)); {
	case have:
		return nil
	case len(piece) == 0 || offset < 0 || offset > e.Size || end > e.Size:
		return fmt.Errorf("segment %016x is not expected, or not with bytes %d to %d", id, offset, end)
	default:
		if err := s.writePiece(id, offset, piece, end == e.Size || end/syncEvery > offset/syncEvery); err != nil || end < e.Size {
			return err
		}
	}
	if err := s.verify(e, partial); err != nil {
		return err
	}
	if err := s.opts.FS.RemoveAll(s.path(id, suspect)); err != nil { // a damaged copy of it
		return err
	}
	if err := s.opts.FS.Rename(s.path(id, partial), s.path(id, whole)); err != nil {
		return err
	}
	if err := s.opts.FS.SyncDir(s.opts.Dir); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.register(e).retired = s.tick() // until a state claims it
	return nil
}

func (s *Store) writePiece(id uint64, offset int64, piece []byte, sync bool) error {
	flags := os.O_WRONLY
	if offset == 0 {
		flags |= os.O_CREATE | os.O_TRUNC
	}
	f, err := s.opts.FS.OpenFile(s.path(id, partial), flags, 0o600)
	if err != nil {
		return err
	}
	if _, err = f.WriteAt(piece, offset); err == nil && sync {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// Receiving reports whether a transfer to this node is making progress.
func (s *Store) Receiving() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.transfer != nil && time.Since(s.transfer.last) < activeTime
}

// EndTransfer ends the transfer if the state has reached its index, from the snapshot or from the log. What was
// received and not claimed is deleted later.
func (s *Store) EndTransfer(applied uint64) {
	s.receiving.Lock()
	defer s.receiving.Unlock()
	s.mu.Lock()
	reached := s.transfer != nil && applied >= s.transfer.index
	s.mu.Unlock()
	if reached {
		s.endTransfer()
	}
}

func (s *Store) endTransfer() {
	s.mu.Lock()
	was := s.transfer
	s.transfer = nil
	s.mu.Unlock()
	if was != nil {
		s.dropPartial()
		_ = s.opts.FS.RemoveAll(s.transferPath()) // if it stays, it ends again after a restart
	}
}

// expireTransfer ends a transfer that no leader has taken up again. The caller holds receiving.
func (s *Store) expireTransfer() {
	s.mu.Lock()
	expired := s.transfer != nil && time.Since(s.transfer.last) > keepTime
	s.mu.Unlock()
	if expired {
		s.endTransfer()
	}
}

// Send passes a segment that the caller holds to send, piece by piece. It checks the segment first: damage
// here ends this store, or the follower would refuse the same bytes for ever.
func (s *Store) Send(e Entry, send func(offset int64, piece []byte) error) error {
	if err := s.verify(e, whole); err != nil {
		return s.distrust(e.ID, err)
	}
	f, err := vfs.Open(s.opts.FS, s.path(e.ID, whole))
	if err != nil {
		return err
	}
	defer f.Close()
	buffer := make([]byte, min(e.Size, pieceSize))
	for offset := int64(0); offset < e.Size; offset += pieceSize {
		piece := buffer[:min(e.Size-offset, pieceSize)]
		if n, err := f.ReadAt(piece, offset); n < len(piece) {
			return err
		}
		if err := send(offset, piece); err != nil {
			return err
		}
	}
	return nil
}
