package backupstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
)

// A Destination is where one backup is stored.
type Destination struct{ backend backend }

type backend interface {
	name() string
	create(ctx context.Context, estimate func() int64) (pendingBackup, error)
	prune(ctx context.Context, notes io.Writer) error
}

// A pendingBackup is not visible under its name until it is committed.
type pendingBackup interface {
	io.Writer
	commit() error
	abort() error
}

// NewDestination validates a destination, so that mistakes show before a node starts a backup.
// to is a file, s3://bucket/key, or - for stdout. If it is a directory or ends with /, the backup gets
// a timestamped name there, and keep says how many backups Prune leaves; 0 leaves all. Errors are
// usage errors.
func NewDestination(to string, keep int, stdout io.Writer) (Destination, error) {
	b, err := newBackend(to, keep, stdout)
	return Destination{b}, usage.Wrap(err)
}

func newBackend(to string, keep int, stdout io.Writer) (backend, error) {
	existing, err := os.Stat(to)
	isDir := strings.HasSuffix(to, "/") || err == nil && existing.IsDir()
	switch bucket, key, ok, err := parseS3(to); {
	case keep < 0:
		return nil, fmt.Errorf("keep %d: use 0 or more", keep)
	case keep > 0 && !isDir:
		return nil, errors.New("keep requires an output that is a directory or ends with /")
	case err != nil:
		return nil, err
	case ok:
		return newS3Backend(bucket, key, keep)
	case input.IsURL(to):
		return nil, unsupportedURL(to)
	case to == "":
		return nil, errors.New("output is empty: name a file, a directory/, - or s3://bucket/key")
	case to == "-":
		return stdoutBackend{stdout}, nil
	case isDir:
		to = filepath.Join(to, timestampedName())
	case existing != nil:
		if err := checkReplaceable(to, existing); err != nil {
			return nil, fmt.Errorf("output: %w", err)
		}
	}
	// Do not create the directory: it may be missing because a volume is not mounted.
	dir := filepath.Dir(to)
	if info, err := os.Stat(dir); err != nil {
		return nil, fmt.Errorf("output: %w; create the directory first", err)
	} else if !info.IsDir() {
		return nil, fmt.Errorf("output: %s is not a directory", dir)
	}
	return fileBackend{path: to, keep: keep}, nil
}

// unsupportedURL returns the error for a URL other than s3://.
func unsupportedURL(url string) error {
	scheme, _, _ := strings.Cut(url, "://")
	if scheme == "redis" || scheme == "rediss" {
		return errors.New(`a backup is a file or an s3:// URL; name the cluster with --addr, or copy from Redis with "trivet import"`)
	}
	return fmt.Errorf("%s:// is not supported, only s3:// and local files; for another S3-compatible store, use s3:// and set AWS_ENDPOINT_URL", scheme)
}

// Name returns the path or URL of the backup.
func (d Destination) Name() string { return d.backend.name() }

// Save stores what write writes. If write fails, the partial backup is discarded. estimate
// returns the approximate size, or 0 if it is unknown. It is only called if the size matters.
func (d Destination) Save(ctx context.Context, estimate func() int64, write func(io.Writer) error) error {
	out, err := d.backend.create(ctx, estimate)
	if err != nil {
		return err
	}
	if err := write(out); err != nil {
		return errors.Join(fmt.Errorf("the backup transfer failed, and nothing was stored: %w", err), out.abort())
	}
	return out.commit()
}

// Prune removes the oldest backups beyond the number to keep. Call it after Save has succeeded.
func (d Destination) Prune(ctx context.Context, notes io.Writer) error {
	return d.backend.prune(ctx, notes)
}

// stdoutBackend cannot take back what it has written, so its reader must check the exit status.
type stdoutBackend struct{ io.Writer }

func (stdoutBackend) name() string                                                  { return "-" }
func (s stdoutBackend) create(context.Context, func() int64) (pendingBackup, error) { return s, nil }
func (stdoutBackend) prune(context.Context, io.Writer) error                        { return nil }
func (stdoutBackend) commit() error                                                 { return nil }
func (stdoutBackend) abort() error                                                  { return nil }
