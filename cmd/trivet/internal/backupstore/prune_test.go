package backupstore

import (
	"context"
	"errors"
	"io"
	"testing"

	"github.com/trivetdb/trivet/node/backup"
)

// A coldDir cannot open one file, as S3 cannot in an archival storage class.
type coldDir struct {
	Dir
	cold string
}

func (d coldDir) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	if name == d.cold {
		return nil, errors.New("InvalidObjectState")
	}
	return d.Dir.Open(ctx, name)
}

func TestUnreadableBackupExpiresBehindOneWithData(t *testing.T) {
	const old, saved = "trivet-20260101T000000Z.backup", "trivet-20260102T000000Z.backup"
	for lasting, want := range map[int64]int{0: 2, 2 * idleBytes: 1} {
		ctx, d := t.Context(), coldDir{localDir(t.TempDir()), old}
		h := backup.Header{Cluster: "a", Lasting: lasting}
		content, err := h.Append(nil)
		if err = errors.Join(err, d.Put(ctx, old, content), d.Put(ctx, saved, content)); err != nil {
			t.Fatal(err)
		}
		err = pruneDir(ctx, d, saved, 1, t.Output())
		if names, _ := d.List(ctx, ""); len(names) != want || (err == nil) != (want == 1) {
			t.Errorf("behind %d bytes: %q, %v", lasting, names, err)
		}
	}
}
