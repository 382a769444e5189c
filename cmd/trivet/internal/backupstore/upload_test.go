package backupstore

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// A mockCloud is a bucket that takes one multipart upload, and a role's endpoint that refuses
// everybody. As a transport, it receives every request on loopback, whatever the host.
type mockCloud struct {
	server *httptest.Server
	direct bool       // requests use no socket, so that time can be virtual
	outage func() int // like refuse, for any direct request; may be nil
	role   http.HandlerFunc

	mu       sync.Mutex
	refuse   func(*http.Request) int // a status to answer with, or 0
	received []byte
	object   []byte
	open     bool // whether there is an incomplete upload
	get      http.HandlerFunc
}

// newMockCloud returns a store for the endpoint, whose sources of credentials are the variables
// in env, empty files and the mock.
func newMockCloud(t *testing.T, endpoint string, env ...string) (*mockCloud, s3Backend) {
	t.Helper()
	m := &mockCloud{refuse: func(*http.Request) int { return 0 }}
	m.server = httptest.NewServer(m)
	t.Cleanup(m.server.Close)
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	missing := filepath.Join(t.TempDir(), "missing")
	for _, variable := range append([]string{
		"AWS_CONFIG_FILE=" + missing, "AWS_SHARED_CREDENTIALS_FILE=" + missing, "AWS_REGION=auto", "AWS_ENDPOINT_URL=" + endpoint,
	}, env...) {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	store, err := newS3Store(&credentials.IAM{Endpoint: m.server.URL, Client: &http.Client{Transport: m}}, m)
	if err != nil {
		t.Fatal(err)
	}
	return m, s3Backend{store: store, bucket: "bucket", key: "a.backup", keep: 1}
}

var keys = []string{"AWS_ACCESS_KEY_ID=key", "AWS_SECRET_ACCESS_KEY=secret"}

func (m *mockCloud) RoundTrip(r *http.Request) (*http.Response, error) {
	if m.direct {
		return m.answerDirectly(r)
	}
	r = r.Clone(r.Context())
	r.URL.Scheme, r.URL.Host = "http", m.server.Listener.Addr().String()
	return m.server.Client().Transport.RoundTrip(r)
}

// unreachable is the status of an outage that refuses connections.
const unreachable = -1

func (m *mockCloud) answerDirectly(r *http.Request) (*http.Response, error) {
	w, status := httptest.NewRecorder(), 0
	if m.outage != nil {
		status = m.outage()
	}
	switch status {
	case unreachable:
		return nil, syscall.ECONNREFUSED
	case 0:
		r = r.Clone(r.Context())
		r.Body = cmp.Or[io.ReadCloser](r.Body, http.NoBody)
		m.ServeHTTP(w, r)
	default:
		w.WriteHeader(status)
	}
	return w.Result(), nil
}

func (m *mockCloud) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	m.mu.Lock()
	defer m.mu.Unlock()
	fail := func(status int, code string) {
		w.WriteHeader(status)
		fmt.Fprintf(w, "<Error><Code>%s</Code><Message>the store says %[1]s</Message></Error>", code)
	}
	body, _ := io.ReadAll(r.Body)
	sum := md5.Sum(body)
	switch status := m.refuse(r); {
	case !strings.HasPrefix(r.URL.Path, "/bucket") && m.role != nil:
		m.role(w, r)
	case !strings.HasPrefix(r.URL.Path, "/bucket"):
		w.WriteHeader(http.StatusForbidden)
		io.WriteString(w, `<ErrorResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><Error><Code>AccessDenied</Code><Message>the role does not trust you</Message></Error></ErrorResponse>`)
	case r.Header.Get("Authorization") == "":
		fail(http.StatusForbidden, "AccessDenied")
	case status != 0:
		fail(status, "Refused")
	case r.Method == http.MethodGet && m.get != nil:
		m.get(w, r)
	case r.URL.Query().Has("uploads"):
		m.open = true
		io.WriteString(w, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
	case r.Method == http.MethodPut && (r.ContentLength < 0 || r.Header.Get("Content-Md5") != base64.StdEncoding.EncodeToString(sum[:])):
		fail(http.StatusBadRequest, "BadDigest")
	case r.Method == http.MethodPut:
		m.received = append(m.received, body...)
		w.Header().Set("ETag", fmt.Sprintf(`"%x"`, sum))
	case r.Method == http.MethodPost:
		m.object, m.open = m.received, false
		io.WriteString(w, "<CompleteMultipartUploadResult><Bucket>bucket</Bucket></CompleteMultipartUploadResult>")
	case r.Method == http.MethodDelete:
		m.open = false
		w.WriteHeader(http.StatusNoContent)
	}
}

func unknownSize() int64 { return 0 }

// TestPartSize makes the parts of a large backup large enough for S3's limit on their number.
func TestPartSize(t *testing.T) {
	const size = 200 << 30
	m, to := newMockCloud(t, "http://store.example", keys...)
	err := Destination{to}.Save(t.Context(), func() int64 { return size }, func(w io.Writer) error {
		_, err := w.Write(make([]byte, size/s3MaxParts+1))
		if len(m.received) > 0 {
			t.Errorf("the first part has only %d bytes", len(m.received))
		}
		return err
	})
	if err != nil || len(m.object) != size/s3MaxParts+1 {
		t.Errorf("%d bytes stored: %v", len(m.object), err)
	}
}

func saveBytes(ctx context.Context, to s3Backend, content []byte) error {
	return Destination{to}.Save(ctx, unknownSize, func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	})
}

// TestUpload stores a backup of two parts. The client library treats Google's host name specially.
// The store throttles the first attempt at one part, and fails that at the other.
func TestUpload(t *testing.T) {
	content := bytes.Repeat([]byte("0123456"), s3PartSize/7+100)
	for _, endpoint := range []string{"https://storage.googleapis.com", "http://store.example:9000"} {
		m, to := newMockCloud(t, endpoint, keys...)
		once := map[string]int{"1": http.StatusTooManyRequests, "2": http.StatusServiceUnavailable}
		m.refuse = func(r *http.Request) int {
			part := r.URL.Query().Get("partNumber")
			defer delete(once, part)
			return once[part]
		}
		if err := saveBytes(t.Context(), to, content); err != nil || !bytes.Equal(m.object, content) || len(once) > 0 {
			t.Errorf("%s: %d of %d bytes stored, refusals left %v: %v", endpoint, len(m.object), len(content), once, err)
		}
	}
}

// TestAbort discards the parts of a backup that is canceled or refused, and says so if it cannot.
func TestAbort(t *testing.T) {
	for _, refused := range []string{"", "PUT", "PUT DELETE"} {
		m, to := newMockCloud(t, "http://store.example", keys...)
		m.refuse = func(r *http.Request) int {
			if strings.Contains(refused, r.Method) {
				return http.StatusForbidden
			}
			return 0
		}
		ctx, cancel := context.WithCancel(t.Context())
		err := Destination{to}.Save(ctx, unknownSize, func(io.Writer) error {
			if refused == "" {
				cancel()
			}
			return ctx.Err()
		})
		cancel()
		stays := strings.Contains(refused, "DELETE")
		if err == nil || m.object != nil || m.open != stays || strings.Contains(err.Error(), "s3:AbortMultipartUpload") != stays {
			t.Errorf("refusing %q: the upload is open: %v; %v", refused, m.open, err)
		}
	}
}

// TestCredentialErrors names the source that failed when the store refuses an anonymous request.
func TestCredentialErrors(t *testing.T) {
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte("token"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ env, want, not string }{
		{"AWS_WEB_IDENTITY_TOKEN_FILE=" + token, "the IAM role: the role does not trust you", "profile"},
		{"AWS_WEB_IDENTITY_TOKEN_FILE=" + token + "-missing", "token-missing", "profile"},
		{"AWS_ACCESS_KEY_ID=key", "only one of the two is set", "profile"},
		{"AWS_PROFILE=backups", "no credentials from the AWS profile", "only one"},
		{"AWS_PROFILE=", "or set AWS_ACCESS_KEY_ID", "profile"},
	} {
		t.Run(strings.Split(c.env, "=")[0], func(t *testing.T) {
			_, to := newMockCloud(t, "http://store.example", c.env)
			_, openErr := to.store.open(t.Context(), to.bucket, to.key)
			for what, err := range map[string]error{"save": saveBytes(t.Context(), to, nil), "open": openErr, "prune": to.prune(t.Context(), t.Output())} {
				if text := fmt.Sprint(err); !strings.Contains(text, "the store says AccessDenied") || !strings.Contains(text, c.want) || strings.Contains(text, c.not) {
					t.Errorf("%s: %v", what, err)
				}
			}
		})
	}
}
