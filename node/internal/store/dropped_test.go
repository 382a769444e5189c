package store

import (
	"errors"
	"io"
	"os"
	"testing"

	"github.com/trivetdb/trivet/node/internal/vfs"
)

func keepText(t *testing.T, d *Dir, text string) (path string, err error) {
	t.Helper()
	if err := d.MarkForked(); err != nil {
		t.Fatal(err)
	}
	return d.KeepDropped(func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	})
}

// Forks in quick succession each get their own backup, and leave an empty log with the old identity and term.
func TestDropped(t *testing.T) {
	t.Parallel()
	path := t.TempDir()
	d := mustOpen(t, path, "a")
	id, texts := d.RaftID(), []string{"first", "second", "third"}
	setTerm(t, d, 4)
	for _, text := range texts {
		entries := storeEntries(t, d, 1, 20, 4, 10)
		d.NoteCommitted(entries[19])
		storeSnapshot(t, d, 15, 4, "state")
		if err := d.Log().DeleteRange(1, 10); err != nil {
			t.Fatal(err)
		}
		if _, err := keepText(t, d, text); err != nil {
			t.Fatal(err)
		}
		mustClose(t, d)
		d = mustOpen(t, path, "a")
		last, _ := d.Log().LastIndex()
		term, _ := d.Stable().GetUint64([]byte(termKey))
		if d.RaftID() != id || term != 4 || last != 0 || d.SnapshotIndex() != 0 || d.Timeline() != nil || d.Forked() {
			t.Fatalf("%s has term %d, entries up to %d, a snapshot at %d, and the timeline %v", d.RaftID(), term, last, d.SnapshotIndex(), d.Timeline())
		}
	}
	if len(d.Dropped()) != len(texts) {
		t.Fatalf("backups: %q", d.Dropped())
	}
	for i, backup := range d.Dropped() {
		if got, err := os.ReadFile(backup); string(got) != texts[i] {
			t.Errorf("%s has %q, %v", backup, got, err)
		}
	}
}

// A smallVolume claims to have 100 bytes.
type smallVolume struct{ vfs.FS }

func (smallVolume) Space(string) (size, free uint64, err error) { return 100, 100, nil }

func TestDroppedTakeHalfAtMost(t *testing.T) {
	t.Parallel()
	path, text := t.TempDir(), string(make([]byte, 30))
	for _, want := range []error{nil, errTooMuchDropped} {
		d := mustOpen(t, path, "a")
		setTerm(t, d, 1)
		storeEntries(t, d, 1, 5, 1, 10)
		d.files = smallVolume{d.files}
		if _, err := keepText(t, d, text); !errors.Is(err, want) {
			t.Fatalf("got %v, want %v", err, want)
		}
		if err := d.Discard(); err != nil { // which has to wait for the backup, and to spare it
			t.Fatal(err)
		}
		mustClose(t, d)
	}
	d := mustOpen(t, path, "a")
	if last, _ := d.Log().LastIndex(); last != 5 || !d.Forked() || len(d.Dropped()) != 1 {
		t.Errorf("the log ends at %d, beside the backups %q", last, d.Dropped())
	}
}
