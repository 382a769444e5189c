package backupstore

import (
	"context"
	"fmt"
	"io"

	"github.com/minio/minio-go/v7"
)

// maxResumes is how often in a row a download is resumed without receiving anything.
const maxResumes = 3

// A download reads an object, and resumes where it was if the connection breaks. Over the hours
// that a large backup can take, that is likely.
type download struct {
	store       *s3Store
	ctx         context.Context
	bucket, key string

	body   io.ReadCloser
	etag   string // ensures that all requests read the same object
	offset int64
}

// request asks for the rest of the object.
func (d *download) request() error {
	var opts minio.GetObjectOptions
	if d.offset > 0 {
		opts.Set("Range", fmt.Sprintf("bytes=%d-", d.offset))
		opts.Set("If-Match", `"`+d.etag+`"`)
	}
	err := d.store.retry(d.ctx, func() error {
		body, info, _, err := d.store.GetObject(d.ctx, d.bucket, d.key, opts)
		if err == nil {
			d.body, d.etag = body, info.ETag
		}
		return err
	})
	if err != nil {
		return d.wrap(err)
	}
	return nil
}

func (d *download) wrap(err error) error {
	return fmt.Errorf("read s3://%s/%s: %w", d.bucket, d.key, d.store.sources.explain(err))
}

// Read implements io.Reader.
func (d *download) Read(b []byte) (int, error) {
	for resumes := 0; ; resumes++ {
		n, err := d.body.Read(b)
		d.offset += int64(n)
		switch {
		case err == nil || err == io.EOF:
			return n, err
		case resumes == maxResumes || d.ctx.Err() != nil:
			return n, d.wrap(err)
		}
		d.body.Close()
		if err := d.request(); err != nil || n > 0 {
			return n, err
		}
	}
}

// Close implements io.Closer.
func (d *download) Close() error { return d.body.Close() }
