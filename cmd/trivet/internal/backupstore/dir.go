package backupstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/node/textfile"
)

// A Dir is a directory or an S3 prefix. A file appears in it only when it is whole and durable.
type Dir interface {
	Path(name string) string
	// List returns the names that sort after one, or for "" all.
	List(ctx context.Context, after string) ([]string, error)
	Open(ctx context.Context, name string) (io.ReadCloser, error)
	// Put does not wait for the end of an outage, unlike the other methods.
	Put(ctx context.Context, name string, content []byte) error
	// File is for content that does not fit into memory.
	File(name string) Destination
	Remove(ctx context.Context, name string) error
	// Metered reports whether each request may be billed, and a deleted file may be kept.
	Metered() bool
}

// IsDir reports whether a path or URL names a Dir.
func IsDir(name string) bool {
	path, _ := textfile.ExpandHome(name)
	info, err := os.Stat(path)
	return strings.HasSuffix(name, "/") || err == nil && info.IsDir()
}

// OpenDir does not create a directory: it may be missing because a volume is not mounted.
func OpenDir(name string) (Dir, error) {
	switch bucket, prefix, ok, err := parseS3(strings.TrimSuffix(name, "/") + "/"); {
	case err != nil:
		return nil, usage.Wrap(err)
	case ok:
		store, err := newS3Client()
		return s3Dir{store, bucket, prefix}, err
	case input.IsURL(name):
		return nil, usage.Wrap(unsupportedURL(name))
	}
	path, err := textfile.ExpandHome(name)
	if info, statErr := os.Stat(path); err == nil && statErr != nil {
		err = fmt.Errorf("%w; the directory must exist", statErr)
	} else if err == nil && !info.IsDir() {
		err = fmt.Errorf("%s is not a directory", path)
	}
	return localDir(path), usage.Wrap(err)
}

type localDir string

func (d localDir) Path(name string) string      { return filepath.Join(string(d), name) }
func (d localDir) File(name string) Destination { return Destination{fileBackend{path: d.Path(name)}} }

func (localDir) Metered() bool { return false }

func (d localDir) List(_ context.Context, after string) (names []string, _ error) {
	entries, err := os.ReadDir(string(d))
	for _, e := range entries {
		if e.Name() > after && (e.Type().IsRegular() || e.Type() == os.ModeSymlink) { // opening a pipe would block
			names = append(names, e.Name())
		}
	}
	return names, err
}

func (d localDir) Open(_ context.Context, name string) (io.ReadCloser, error) {
	return os.Open(d.Path(name))
}

func (d localDir) Put(ctx context.Context, name string, content []byte) error {
	return d.File(name).Save(ctx, nil, func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	})
}

func (d localDir) Remove(_ context.Context, name string) error {
	if err := os.Remove(d.Path(name)); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

// Abandoned returns the final name of a temporary file whose writer has died, and otherwise "".
func Abandoned(d Dir, name string) string {
	rest, ok := strings.CutSuffix(name, ".part")
	if end := strings.LastIndexByte(rest, '.'); ok && end > 0 && rest[0] == '.' {
		if info, err := os.Stat(d.Path(name)); err == nil && time.Since(info.ModTime()) > 5*time.Minute {
			return rest[1:end]
		}
	}
	return ""
}

type s3Dir struct {
	store          *s3Store
	bucket, prefix string
}

func (d s3Dir) Path(name string) string { return "s3://" + d.bucket + "/" + d.prefix + name }

func (d s3Dir) File(name string) Destination {
	return Destination{s3Backend{store: d.store, bucket: d.bucket, key: d.prefix + name}}
}

func (s3Dir) Metered() bool { return true }

func (d s3Dir) List(ctx context.Context, after string) (names []string, _ error) {
	opts := minio.ListObjectsOptions{Prefix: d.prefix}
	if after != "" {
		opts.StartAfter = d.prefix + after
	}
	err := d.store.retry(ctx, func() error {
		names = nil
		for found := range d.store.Client.ListObjects(ctx, d.bucket, opts) {
			if found.Err != nil {
				return found.Err
			}
			names = append(names, strings.TrimPrefix(found.Key, d.prefix))
		}
		return nil
	})
	if err != nil {
		return nil, d.wrap("list", "", err)
	}
	return names, ctx.Err()
}

func (d s3Dir) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	return d.store.open(ctx, d.bucket, d.prefix+name)
}

func (d s3Dir) Put(ctx context.Context, name string, content []byte) error {
	opts := minio.PutObjectOptions{SendContentMd5: true, DisableContentSha256: true, DisableMultipart: true}
	_, err := d.store.Client.PutObject(ctx, d.bucket, d.prefix+name, bytes.NewReader(content), int64(len(content)), opts)
	return d.wrap("write", name, err)
}

func (d s3Dir) Remove(ctx context.Context, name string) error {
	remove := func() error { return d.store.RemoveObject(ctx, d.bucket, d.prefix+name, minio.RemoveObjectOptions{}) }
	return d.wrap("delete", name, d.store.retry(ctx, remove))
}

func (d s3Dir) wrap(verb, name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s %s: %w", verb, d.Path(name), d.store.sources.explain(err))
}
