package backupstore

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
)

func list(t *testing.T, dir string) (names []string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// TestSave gives a file its name only when it is complete, and leaves nothing after a failure.
func TestSave(t *testing.T) {
	dir := t.TempDir()
	d, err := NewDestination(filepath.Join(dir, "a.backup"), 0, nil)
	if err != nil {
		t.Fatal(err)
	}
	save := func(result error) error {
		return d.Save(t.Context(), unknownSize, func(w io.Writer) error {
			_, err := io.WriteString(w, "data")
			if slices.Contains(list(t, dir), "a.backup") {
				t.Error("the file has its name before it is complete")
			}
			return errors.Join(err, result)
		})
	}
	if err := save(io.ErrUnexpectedEOF); !errors.Is(err, io.ErrUnexpectedEOF) || list(t, dir) != nil {
		t.Errorf("after a failure: %v, files %q", err, list(t, dir))
	}
	if err := save(nil); err != nil {
		t.Fatal(err)
	}
	in, err := Open(t.Context(), d.Name(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	if data, err := io.ReadAll(in); string(data) != "data" || err != nil || len(list(t, dir)) != 1 {
		t.Errorf("got %q, %v, files %q", data, err, list(t, dir))
	}
}

func TestExpired(t *testing.T) {
	const first, second, third = "trivet-20250101T000000Z.backup", "trivet-20250101T000001Z.backup", "trivet-20260101T000000Z.backup"
	names := []string{third, "mine.backup", first, "." + first + ".1.part", second, first + ".gz"}
	for keep, want := range map[int][]string{1: {first, second}, 2: {first}, 3: nil, 4: nil} {
		if got := expired(names, keep); !slices.Equal(got, want) {
			t.Errorf("keep %d: got %q, want %q", keep, got, want)
		}
	}
}

func TestBadDestinations(t *testing.T) {
	dir := t.TempDir()
	for _, c := range []struct {
		to   string
		keep int
		want string
	}{
		{"", 0, "output is empty"},
		{dir + "/", -1, "use 0 or more"},
		{dir + "/file", 1, "ends with /"},
		{dir + "/missing/", 0, "create the directory first"},
		{"s3://bucket", 0, "use s3://bucket/key"},
	} {
		if _, err := NewDestination(c.to, c.keep, nil); !usage.Is(err) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q, keep %d: got %v, want a usage error with %q", c.to, c.keep, err, c.want)
		}
	}
}
