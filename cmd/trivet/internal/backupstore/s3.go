package backupstore

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path"
	"strings"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
)

// parseS3 splits s3://bucket/key. ok is false if s has another scheme or none.
func parseS3(s string) (bucket, key string, ok bool, err error) {
	rest, ok := strings.CutPrefix(s, "s3://")
	if !ok {
		return "", "", false, nil
	}
	bucket, key, slash := strings.Cut(rest, "/")
	if bucket == "" || !slash {
		return "", "", true, fmt.Errorf("%q: use s3://bucket/key, or s3://bucket/prefix/ for a name with the time", s)
	}
	return bucket, key, true, nil
}

// An s3Store is a client of an S3-compatible server.
type s3Store struct {
	minio.Core
	sources *credentialSources
	reached atomic.Bool // a request has succeeded
}

// newS3Client configures a client from the AWS_* variables. It talks to AWS, or to the compatible
// server at AWS_ENDPOINT_URL with path-style addressing.
func newS3Client() (*s3Store, error) { return newS3Store(&credentials.IAM{}, nil) }

// newS3Store is newS3Client with the source of a role's credentials, and a transport unless it is nil.
func newS3Store(role *credentials.IAM, transport http.RoundTripper) (*s3Store, error) {
	sources := &credentialSources{}
	opts := &minio.Options{
		Creds:     sources.chain(role),
		Region:    cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")),
		Secure:    true,
		Transport: transport,
	}
	host := "s3.amazonaws.com"
	if at := cmp.Or(os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL")); at != "" {
		u, err := url.Parse(at)
		if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || strings.Trim(u.Path, "/") != "" {
			return nil, usage.Errorf("AWS_ENDPOINT_URL %q: use http://host:port or https://host:port", at)
		}
		host, opts.Secure, opts.BucketLookup = u.Host, u.Scheme == "https", minio.BucketLookupPath
	}
	client, err := minio.New(host, opts)
	if err != nil {
		return nil, err
	}
	return &s3Store{Core: minio.Core{Client: client}, sources: sources}, nil
}

func (s *s3Store) open(ctx context.Context, bucket, key string) (io.ReadCloser, error) {
	d := &download{store: s, ctx: ctx, bucket: bucket, key: key}
	if err := d.request(); err != nil {
		return nil, err
	}
	return d, nil
}

// An s3Backend stores a backup as an object.
type s3Backend struct {
	store       *s3Store
	bucket, key string
	keep        int // backups under the same prefix; 0 for all
}

func newS3Backend(bucket, key string, keep int) (backend, error) {
	store, err := newS3Client()
	if err != nil {
		return nil, err
	}
	if key == "" || strings.HasSuffix(key, "/") {
		key += timestampedName()
	}
	return s3Backend{store, bucket, key, keep}, nil
}

func (o s3Backend) name() string { return "s3://" + o.bucket + "/" + o.key }

// create starts an upload. The object does not exist until the upload is complete.
func (o s3Backend) create(ctx context.Context, estimate func() int64) (pendingBackup, error) {
	var id string
	err := o.store.retry(ctx, func() (err error) {
		id, err = o.store.NewMultipartUpload(ctx, o.bucket, o.key, minio.PutObjectOptions{ContentType: "application/octet-stream"})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("write %s: %w", o.name(), o.store.sources.explain(err))
	}
	return &upload{s3Backend: o, ctx: ctx, id: id, buffer: make([]byte, 0, partSize(estimate()))}, nil
}

func (o s3Backend) prune(ctx context.Context, notes io.Writer) error {
	return pruneDir(ctx, s3Dir{o.store, o.bucket, strings.TrimSuffix(o.key, path.Base(o.key))}, path.Base(o.key), o.keep, notes)
}
