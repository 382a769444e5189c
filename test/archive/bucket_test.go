//go:build servers

package archive

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
)

// A bucket is a mock of S3 on loopback, with just what an archiver uses.
type bucket struct {
	url string
	// before may hold a request up, or return a status that refuses it.
	before func(*http.Request) int

	mu           sync.Mutex
	files, parts map[string][]byte
}

func newBucket(t *testing.T, before func(*http.Request) int) *bucket {
	b := &bucket{before: before, files: map[string][]byte{}, parts: map[string][]byte{}}
	server := httptest.NewServer(b)
	t.Cleanup(server.Close)
	b.url = server.URL
	return b
}

func (b *bucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	if status := b.before(r); status != 0 {
		w.WriteHeader(status)
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	key, query := strings.TrimPrefix(r.URL.Path, "/bucket/"), r.URL.Query()
	switch content, found := b.files[key]; {
	case query.Has("list-type"):
		fmt.Fprint(w, "<ListBucketResult>")
		for _, name := range slices.Sorted(maps.Keys(b.files)) {
			if name > query.Get("start-after") {
				fmt.Fprintf(w, "<Contents><Key>%s</Key></Contents>", name)
			}
		}
		fmt.Fprint(w, "</ListBucketResult>")
	case query.Has("uploads"):
		b.parts[key] = nil
		fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
	case r.Method == http.MethodDelete:
		delete(b.files, key)
		w.WriteHeader(http.StatusNoContent)
	case r.Method == http.MethodPost:
		b.files[key] = b.parts[key]
		fmt.Fprint(w, "<CompleteMultipartUploadResult><Bucket>bucket</Bucket></CompleteMultipartUploadResult>")
	case query.Has("partNumber"):
		b.parts[key] = append(b.parts[key], body...)
	case r.Method == http.MethodPut:
		b.files[key] = body
	case found:
		http.ServeContent(w, r, "", time.Now(), bytes.NewReader(content))
	default:
		w.WriteHeader(http.StatusNotFound)
	}
}

// command runs trivet with nothing but the bucket's variables.
func (b *bucket) command(s *site, args ...string) *exec.Cmd {
	cmd := exec.Command(cluster.Binary(s.t), append(args, s.addr())...)
	cmd.Env = []string{"AWS_ACCESS_KEY_ID=key", "AWS_SECRET_ACCESS_KEY=secret", "AWS_REGION=us-east-1", "AWS_ENDPOINT_URL=" + b.url, "HOME=" + s.t.TempDir()}
	cmd.Stderr = s.t.Output()
	return cmd
}

// download copies the files to the site's directory.
func (b *bucket) download(s *site) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for name, content := range b.files {
		if err := os.WriteFile(filepath.Join(s.dir, filepath.Base(name)), content, 0o600); err != nil {
			s.t.Fatal(err)
		}
	}
}

// smallSite has one node, which keeps only the last few megabytes of its changes.
func smallSite(t *testing.T) *site {
	s := &site{cluster.New(t), t, t.TempDir()}
	n := s.Add("--bootstrap-expect", "1")
	n.Through = []string{"env", "GOMEMLIMIT=512MiB"}
	n.Start()
	s.Leveled()
	return s
}

// push adds so many jobs of a megabyte that do not compress.
func (s *site) push(jobs int) {
	c := s.Nodes[0].Client()
	defer c.Close()
	job, noise := make([]byte, 1<<20), rand.NewChaCha8([32]byte{byte(jobs)})
	for range jobs {
		noise.Read(job)
		if err := c.RPush(s.t.Context(), "uploads", job).Err(); err != nil {
			s.t.Fatal(err)
		}
	}
}

var followBucket = []string{"backup", "--follow", "--output", "s3://bucket/archive/"}

// The old archiver stops while the new one waits for its listing, and more is written meanwhile than the node keeps.
func TestReplacingLeavesNoGap(t *testing.T) {
	t.Parallel()
	var slow atomic.Bool
	listing, listed := make(chan bool, 100), make(chan bool)
	s := smallSite(t)
	b := newBucket(t, func(r *http.Request) int {
		if slow.Load() && r.URL.Query().Has("start-after") {
			listing <- true
			select {
			case <-listed:
			case <-r.Context().Done():
			}
		}
		return 0
	})
	old := b.command(s, followBucket...)
	start(t, old)
	s.archived()

	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	free.Close()
	readiness := func() int {
		reply, err := http.Get("http://" + free.Addr().String() + "/readyz")
		if err != nil {
			t.Fatal(err)
		}
		reply.Body.Close()
		return reply.StatusCode
	}
	slow.Store(true)
	next := b.command(s, append(followBucket, "--ready-http", free.Addr().String())...)
	start(t, next)
	select {
	case <-listing:
	case <-time.After(cluster.Patience):
		t.Fatal("the archiver does not list the newest files")
	}
	s.archived()
	old.Process.Signal(syscall.SIGTERM)
	old.Wait()
	s.push(48)
	if status := readiness(); status != http.StatusServiceUnavailable {
		t.Errorf("before it has stored anything, /readyz answers %d", status)
	}
	close(listed)
	s.Until("the archiver is ready", cluster.Patience, func(context.Context) bool { return readiness() == http.StatusOK })
	s.archived()
	next.Process.Signal(syscall.SIGTERM)
	next.Wait()
	b.download(s)
	if out := s.trivet(0, "(?s).*", "backup", "--verify", s.dir)[0]; strings.Contains(out, "gap") {
		t.Error(out)
	}
	s.trivet(0, "restored 1 keys", "restore", s.dir, "--at", "latest", "--force", "--yes")
	s.do("LLEN uploads => 48")
}

// The bucket answers 503 for longer than a node waits for other clients and replicas. The backup and the archive
// have more to send meanwhile than the buffers on the way hold.
func TestTwoMinutesOfOutage(t *testing.T) {
	t.Parallel()
	var down atomic.Bool
	s := smallSite(t)
	b := newBucket(t, func(*http.Request) int {
		if down.Load() {
			return http.StatusServiceUnavailable
		}
		return 0
	})
	archiver := b.command(s, followBucket...)
	start(t, archiver)
	s.archived()
	down.Store(true)
	s.push(100)
	backup := b.command(s, "backup", "--output", "s3://bucket/archive/all.backup")
	start(t, backup)
	time.Sleep(2 * time.Minute)
	down.Store(false)
	if err := backup.Wait(); err != nil {
		t.Error("the backup has failed:", err)
	}
	s.archived()
	b.download(s)
	if out := s.trivet(0, "(?s).*all.backup restores 1 keys.*", "backup", "--verify", s.dir)[0]; strings.Contains(out, "gap") {
		t.Error(out)
	}
}
