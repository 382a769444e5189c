package backupstore

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"time"

	"github.com/minio/minio-go/v7"
)

const (
	s3PartSize = 16 << 20 // the usual size of one part of a multipart upload
	s3MaxParts = 10_000   // S3's limit
)

// partSize returns a size with which a backup fits in s3MaxParts, even if it is half as large again
// as estimated. Parts cannot grow during the upload, because Cloudflare R2 requires equal sizes.
func partSize(estimate int64) int {
	return int(max(s3PartSize, (estimate+estimate/2)/s3MaxParts+1))
}

// abortTimeout is how long the store may take to discard the parts of a failed upload.
const abortTimeout = time.Minute

// An upload is a multipart upload in progress. minio's PutObject is no substitute: it sends a stream
// to Google Cloud Storage in one request, without checksum or retries, and it hides a failed abort.
type upload struct {
	s3Backend
	ctx    context.Context
	id     string
	buffer []byte // the next part; its capacity is the size of all parts
	parts  []minio.CompletePart
}

// Write implements io.Writer.
func (u *upload) Write(b []byte) (written int, err error) {
	for written < len(b) {
		if len(u.buffer) == cap(u.buffer) {
			if err := u.sendPart(); err != nil {
				return written, err
			}
		}
		n := min(len(b)-written, cap(u.buffer)-len(u.buffer))
		u.buffer = append(u.buffer, b[written:written+n]...)
		written += n
	}
	return written, nil
}

// sendPart sends the buffer.
func (u *upload) sendPart() error {
	number, sum := len(u.parts)+1, md5.Sum(u.buffer)
	if number > s3MaxParts {
		return fmt.Errorf("%s needs more than %d parts of %d MiB; let the user run RAFT STATUS, so that trivet can choose larger ones", u.name(), s3MaxParts, cap(u.buffer)>>20)
	}
	// Every S3-compatible server accepts an MD5 and an unchunked body.
	opts := minio.PutObjectPartOptions{Md5Base64: base64.StdEncoding.EncodeToString(sum[:]), DisableContentSha256: true}
	var part minio.ObjectPart
	err := u.store.retry(u.ctx, func() (err error) {
		part, err = u.store.PutObjectPart(u.ctx, u.bucket, u.key, u.id, number, bytes.NewReader(u.buffer), int64(len(u.buffer)), opts)
		return err
	})
	if err != nil {
		return fmt.Errorf("write part %d of %s: %w", number, u.name(), u.store.sources.explain(err))
	}
	u.parts, u.buffer = append(u.parts, minio.CompletePart{PartNumber: number, ETag: part.ETag}), u.buffer[:0]
	return nil
}

// commit sends the last part, and waits until the server has confirmed the whole object.
func (u *upload) commit() error {
	if err := u.sendPart(); err != nil {
		return errors.Join(err, u.abort())
	}
	err := u.store.retry(u.ctx, func() error {
		_, err := u.store.CompleteMultipartUpload(u.ctx, u.bucket, u.key, u.id, u.parts, minio.PutObjectOptions{})
		return err
	})
	if err != nil {
		return errors.Join(fmt.Errorf("complete %s: %w", u.name(), u.store.sources.explain(err)), u.abort())
	}
	return nil
}

// abort discards the parts, even if the backup was canceled.
func (u *upload) abort() error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(u.ctx), abortTimeout)
	defer cancel()
	err := u.store.AbortMultipartUpload(ctx, u.bucket, u.key, u.id)
	if err == nil || minio.ToErrorResponse(err).Code == minio.NoSuchUpload {
		return nil
	}
	advice := "add a lifecycle rule that removes incomplete uploads"
	if isRefusal(err) {
		advice = "allow s3:AbortMultipartUpload, or " + advice
	}
	return fmt.Errorf("the parts of the incomplete upload stay in the bucket; %s: %w", advice, err)
}
