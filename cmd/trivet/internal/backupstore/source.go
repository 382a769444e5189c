package backupstore

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/node/textfile"
)

// Open opens a backup for reading. name is a file, s3://bucket/key, or - for stdin.
func Open(ctx context.Context, name string, stdin io.Reader) (io.ReadCloser, error) {
	switch bucket, key, ok, err := parseS3(name); {
	case err != nil:
		return nil, usage.Wrap(err)
	case ok:
		store, err := newS3Client()
		if err != nil {
			return nil, err
		}
		return store.open(ctx, bucket, key)
	case input.IsURL(name):
		return nil, usage.Wrap(unsupportedURL(name))
	case name == "-":
		return io.NopCloser(stdin), nil
	}
	path, err := textfile.ExpandHome(name)
	if err != nil {
		return nil, err
	}
	if entries, err := os.ReadDir(path); err == nil {
		return nil, chooseFrom(path, entries)
	}
	return os.Open(path)
}

// maxListed is how many backups of a directory an error names.
const maxListed = 20

// chooseFrom returns an error that lists the newest backups in a directory.
func chooseFrom(dir string, entries []os.DirEntry) error {
	var lines []string
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if h, err := headerOf(path); err == nil {
			lines = append(lines, fmt.Sprintf("%s  %9d keys  %q  of cluster %.12q", h.Time.UTC().Format(time.RFC3339), h.Keys, path, h.Cluster))
		}
	}
	if len(lines) == 0 {
		return fmt.Errorf("%s is a directory, and has no backups", dir)
	}
	slices.Sort(lines)
	return fmt.Errorf("%s is a directory: name one of its backups. The newest are:\n%s", dir, strings.Join(lines[max(len(lines)-maxListed, 0):], "\n"))
}

func headerOf(path string) (backup.Header, error) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // a pipe would block
		return backup.Header{}, backup.ErrFormat
	}
	f, err := os.Open(path)
	if err != nil {
		return backup.Header{}, err
	}
	defer f.Close()
	return backup.Read(f)
}
