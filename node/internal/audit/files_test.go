package audit

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

type evidenceDir string

func (d evidenceDir) EvidencePath() string  { return string(d) }
func (d evidenceDir) Discard() error        { return nil }
func (d evidenceDir) MarkForked() error     { return nil }
func (d evidenceDir) StateDamage() error    { return nil }
func (d evidenceDir) SnapshotIndex() uint64 { return 0 }

// sizedFS reports a given amount of free space.
type sizedFS struct {
	vfs.FS
	free uint64
}

func (s *sizedFS) Space(string) (size, free uint64, err error) { return 1 << 40, s.free, nil }

func TestFiles(t *testing.T) {
	path, disk := t.TempDir(), &sizedFS{vfs.OS, 1 << 30}
	f := Files{
		DataDir: evidenceDir(filepath.Join(path, "evidence")), FS: disk, Path: path,
		Header: func(*fsm.Frozen) backup.Header { return backup.Header{} }, Full: func() bool { return false },
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	at := time.Unix(1e9, 0).UTC()
	text, _ := json.Marshal(verdict{Time: at})
	for _, want := range [][]byte{text, nil} {
		must(f.SetVerdict(want))
		if got, err := f.Verdict(); string(got) != string(want) || (got == nil) != (want == nil) || err != nil {
			t.Errorf("got the verdict %q and error %v, want %q", got, err, want)
		}
	}

	s := fsm.NewStateAt(fsm.NewestLevel)
	_, err := s.Apply(1, entryOf(fsm.Origin{ID: 1, Life: 1}, 1, "SET", "key", strings.Repeat("v", 2*syncBytes)))
	must(err)
	must(f.SaveEvidence(t.Context(), text, s.Freeze()))
	if dropped, err := f.DropEvidenceIfFull(); dropped || err != nil || !f.Evidence().Equal(at) {
		t.Errorf("dropped %v, error %v, evidence of %v", dropped, err, f.Evidence())
	}
	disk.free = syncBytes
	if dropped, err := f.DropEvidenceIfFull(); !dropped || err != nil || !f.Evidence().IsZero() {
		t.Errorf("without room for a snapshot: dropped %v, error %v, evidence of %v", dropped, err, f.Evidence())
	}

	stopped, cancel := context.WithCancel(t.Context())
	cancel()
	if err := f.SaveEvidence(stopped, text, s.Freeze()); err == nil {
		t.Error("a node that stops has written all of the state")
	}
	if _, err := os.Stat(filepath.Join(f.EvidencePath(), stateName)); err == nil {
		t.Error("a partial state is left")
	}
}
