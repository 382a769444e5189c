package store

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/trivetdb/trivet/node/internal/cold"
	"github.com/trivetdb/trivet/node/internal/host"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

// failingFS fails one of its renames and new directories.
type failingFS struct {
	vfs.FS
	left int // before the one that fails
	err  error
}

func (f *failingFS) step() error {
	if f.left--; f.left == -1 {
		return f.err
	}
	return nil
}

func (f *failingFS) Rename(from, to string) error {
	if err := f.step(); err != nil {
		return err
	}
	return f.FS.Rename(from, to)
}

func (f *failingFS) MkdirAll(path string, perm fs.FileMode) error {
	if err := f.step(); err != nil {
		return err
	}
	return f.FS.MkdirAll(path, perm)
}

// discardedDir returns a directory with three entries on which Discard was called.
func discardedDir(t *testing.T) (string, Identity) {
	path := t.TempDir()
	d := mustOpen(t, path, "a")
	if err := d.Adopt("cluster", "a"); err != nil {
		t.Fatal(err)
	}
	setTerm(t, d, 1)
	storeEntries(t, d, 1, 3, 1, 10)
	if err := d.Discard(); err != nil {
		t.Fatal(err)
	}
	mustClose(t, d)
	return path, d.Identity()
}

func expectNewMember(t *testing.T, d *Dir, old Identity) {
	t.Helper()
	fresh, err := d.Fresh()
	if id := d.Identity(); err != nil || !fresh || id.ID == old.ID || id.Cluster != old.Cluster || id.Coordinator != "" {
		t.Errorf("got %+v after %+v; fresh %v, error %v", id, old, fresh, err)
	}
}

// The next Open is that of a new member, and the old directory is intact in the evidence, at
// whichever step an earlier Open was interrupted.
func TestDiscard(t *testing.T) {
	t.Parallel()
	for step, interrupted := 0, true; interrupted; step++ {
		path, old := discardedDir(t)
		files := &failingFS{FS: vfs.OS, left: step, err: syscall.EINTR}
		opts := Options{Path: path, Name: "a", LogStore: Bolt, Host: &host.Host{FS: files}}
		if d, err := Open(opts); err == nil {
			mustClose(t, d)
		}
		interrupted, files.left = files.left < 0, -1
		reopen := func() *Dir {
			d, err := Open(opts)
			if err != nil {
				t.Fatalf("step %d: %v", step, err)
			}
			expectNewMember(t, d, old)
			mustClose(t, d)
			return d
		}
		d := reopen()
		if reopen().Identity() != d.Identity() {
			t.Errorf("step %d: the directory was discarded twice", step)
		}
		kept := mustOpen(t, filepath.Join(d.EvidencePath(), discardedName), "a")
		if last, err := kept.Log().LastIndex(); last != 3 || err != nil || kept.Identity() != old {
			t.Errorf("step %d: the evidence is %+v with %d entries, error %v", step, kept.Identity(), last, err)
		}
	}
}

func TestDiscardOnFullDisk(t *testing.T) {
	t.Parallel()
	path, old := discardedDir(t)
	d, err := Open(Options{Path: path, Name: "a", LogStore: Bolt, Host: &host.Host{FS: &failingFS{FS: vfs.OS, left: 1, err: syscall.ENOSPC}}})
	if err != nil {
		t.Fatal(err)
	}
	defer mustClose(t, d)
	expectNewMember(t, d, old)
	if _, err := os.Stat(d.EvidencePath()); err == nil {
		t.Error("the evidence is still there")
	}
}

// Damaged data is deleted when the node is whole again, and must not take the evidence with it.
func TestEvidenceSurvivesDamage(t *testing.T) {
	t.Parallel()
	path, _ := discardedDir(t)
	mustClose(t, mustOpen(t, path, "a"))
	if err := os.WriteFile(filepath.Join(path, boltName), []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	d, err := Open(Options{Path: path, Name: "a", LogStore: Bolt, SetAside: true})
	if err != nil {
		t.Fatal(err)
	}
	defer mustClose(t, d)
	if _, err := os.Stat(d.EvidencePath()); err != nil || len(d.Aside()) != 1 {
		t.Errorf("%v; set aside: %v", err, d.Aside())
	}
}

// A node that has just copied the leader's data must not copy all of them again because the next snapshot does not fit.
func TestEraseKeepsTheLeadersSegments(t *testing.T) {
	path := t.TempDir()
	d := mustOpen(t, path, "a")
	used := cold.Usage{}
	for range 2 {
		stub := d.Cold().Put([]byte("a job"))
		used.Add(stub.Segment, 1, int(stub.Size))
		d.Cold().Seal()
	}
	if err := d.Cold().Sync(); err != nil {
		t.Fatal(err)
	}
	shared, newer := d.Cold().Manifest(used.Segments()[:1]), cold.Entry{ID: 7, Size: 100}
	offered := append(slices.Clone(shared), newer)
	if _, _, err := d.ExpectSnapshot(10, offered, 1); err != nil {
		t.Fatal(err)
	}
	if err := d.Erase(); err != nil {
		t.Fatal(err)
	}
	old := d.Identity().ID
	mustClose(t, d)
	d = mustOpen(t, path, "a")
	defer mustClose(t, d)
	missing, _, err := d.ExpectSnapshot(11, offered, 1)
	if err != nil || !slices.Equal(missing, cold.Manifest{newer}) {
		t.Errorf("%v are missing: %v", missing, err)
	}
	if kept := d.Cold().DiskBytes(); kept != shared.Bytes() || d.Identity().ID == old {
		t.Errorf("member %x has %d bytes of %x, of which the leader has %d", d.Identity().ID, kept, old, shared.Bytes())
	}
}
