package backupstore

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

// cutOff ends a response after some bytes of its body.
type cutOff struct {
	http.ResponseWriter
	left int
}

func (w *cutOff) Write(b []byte) (int, error) {
	n, err := w.ResponseWriter.Write(b[:min(len(b), w.left)])
	w.left -= n
	return n, err
}

// TestDownloadResumes reads an object over connections that keep breaking.
func TestDownloadResumes(t *testing.T) {
	content := strings.Repeat("0123456", 1000)
	for _, c := range []struct {
		name     string
		each     int // bytes that a response carries
		replaced bool
		wantErr  string
	}{
		{"slowly", 1000, false, ""},
		{"never", 0, false, "read s3://bucket/a.backup: unexpected EOF"},
		{"replaced", 1000, true, "read s3://bucket/a.backup: "},
	} {
		m, from := newMockCloud(t, "http://store.example", keys...)
		etag := `"first"`
		m.get = func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("ETag", etag)
			http.ServeContent(&cutOff{w, c.each}, r, "", time.Now(), strings.NewReader(content))
			if c.replaced {
				etag = `"second"`
			}
		}
		body, err := from.store.open(t.Context(), from.bucket, from.key)
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(body)
		body.Close()
		if c.wantErr == "" && (err != nil || string(got) != content) || c.wantErr != "" && (err == nil || !strings.HasPrefix(err.Error(), c.wantErr)) {
			t.Errorf("%s: %d bytes, %v", c.name, len(got), err)
		}
	}
}
