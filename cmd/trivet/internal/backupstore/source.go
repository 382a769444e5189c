package backupstore

import (
	"context"
	"io"
	"os"

	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/node/textfile"
)

// Open opens a backup for reading. name is a file, s3://bucket/key, or - for stdin.
func Open(ctx context.Context, name string, stdin io.Reader) (io.ReadCloser, error) {
	switch bucket, key, ok, err := parseS3(name); {
	case err != nil:
		return nil, usage.Wrap(err)
	case ok:
		return openObject(ctx, bucket, key)
	case input.IsURL(name):
		return nil, usage.Wrap(unsupportedURL(name))
	case name == "-":
		return io.NopCloser(stdin), nil
	}
	path, err := textfile.ExpandHome(name)
	if err != nil {
		return nil, err
	}
	return os.Open(path)
}
