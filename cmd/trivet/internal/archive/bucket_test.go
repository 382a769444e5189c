package archive

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/backupstore"
	"github.com/trivetdb/trivet/test/random"
)

// A bucket is a metered store in memory.
type bucket struct {
	backupstore.Dir
	mu    sync.Mutex
	files map[string][]byte
	bill
}

type bill struct{ puts, others, uploaded, listed int }

func newBucket() *bucket { return &bucket{files: map[string][]byte{}} }

func (*bucket) Metered() bool           { return true }
func (*bucket) Path(name string) string { return name }

func (b *bucket) List(_ context.Context, after string) ([]string, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(b.files)), func(name string) bool { return name <= after })
	b.others++
	b.listed += len(names)
	return names, nil
}

func (b *bucket) Open(_ context.Context, name string) (io.ReadCloser, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.others++
	if content, ok := b.files[name]; ok {
		return io.NopCloser(bytes.NewReader(content)), nil
	}
	return nil, fs.ErrNotExist
}

func (b *bucket) Put(_ context.Context, name string, content []byte) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.files[name] = content
	b.puts++
	b.uploaded += len(content)
	return nil
}

func (b *bucket) Remove(_ context.Context, name string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.files, name)
	b.others++
	return nil
}

// measure returns the bill so far, and the files and bytes that are kept.
func (b *bucket) measure() (_ bill, files, size int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, content := range b.files {
		size += len(content)
	}
	return b.bill, len(b.files), size
}

// A rig is an archiver on virtual time, to which a test plays the cluster.
type rig struct {
	*receiver
	t      *testing.T
	bucket *bucket
	sent   []byte
	stop   func()
}

// newRig begins with an archive that has a base.
func newRig(t *testing.T, retain time.Duration) *rig {
	b := newBucket()
	base := file{base: true, time: time.Now().Unix(), cluster: "c", stream: testStream}
	b.files[base.name()] = encoded(base, nil)
	a := newArchiver(Options{Dir: b, Retain: retain, BaseEvery: retain, Log: slog.New(slog.NewTextHandler(t.Output(), nil))}, file{})
	ctx, cancel := context.WithCancel(t.Context())
	var tasks sync.WaitGroup
	tasks.Go(func() { _ = (&writer{archiver: a, encoder: newEncoder()}).run(ctx) }) // the bucket never fails
	tasks.Go(func() { (&keeper{archiver: a}).run(ctx, file{}) })
	stop := sync.OnceFunc(func() {
		cancel()
		close(a.chunks)
		tasks.Wait()
	})
	t.Cleanup(stop)
	return &rig{receiver: &receiver{archiver: a, at: file{cluster: "c", stream: testStream}}, t: t, bucket: b, stop: stop}
}

// second sends the mark of a second and some commands, and lets that second pass.
func (r *rig) second(commands ...string) {
	blocks := wire(append([]string{fmt.Sprint("EVAL,-- trivet,0,TIME,", time.Now().UnixMilli())}, commands...)...)
	r.sent = append(r.sent, blocks...)
	if err := r.pass(r.t.Context(), blocks); err != nil {
		r.t.Fatal(err)
	}
	time.Sleep(time.Second)
}

func (r *rig) listing() *Archive {
	a, err := Open(r.t.Context(), r.bucket)
	if err != nil {
		r.t.Fatal(err)
	}
	return a
}

// check reads all that a listing has, which must be what was sent.
func (r *rig) check(a *Archive) (end int64) {
	for offset, end := int64(0), a.newestPart().to; offset < end; {
		_, blocks, err := a.blocksAt(r.t.Context(), testStream, offset)
		if err != nil || !bytes.HasPrefix(r.sent[offset:], blocks) {
			r.t.Fatalf("the changes at %d are not those that were sent: %v", offset, err)
		}
		offset += int64(len(blocks))
	}
	return a.newestPart().to
}

// Whatever the load, a bucket has each change within seconds, and gets at most three times what it keeps.
func TestUploadsAtRandom(t *testing.T) {
	draw := random.New(t)
	for range random.Size(8, 100) {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, 24*time.Hour)
			var earlier *Archive
			for range 3 {
				every, size := 1+draw.IntN(1<<draw.IntN(8)), 1<<draw.IntN(13)
				due := map[int]int{} // the bytes that must be stored at a second
				for i := range 100 + draw.IntN(600) {
					if stored := r.progress().part.to; stored < int64(due[i]) {
						t.Fatalf("%d bytes are stored, but %d were sent five seconds ago", stored, due[i])
					}
					if i%every != 0 {
						r.second()
						continue
					}
					var job strings.Builder
					for range size {
						job.WriteByte(byte('a' + draw.IntN(26)))
					}
					r.second("RPUSH,mail," + job.String())
					due[i+5] = len(r.sent)
				}
				if bill, _, kept := r.bucket.measure(); bill.uploaded > 3*kept {
					t.Fatalf("%d bytes every %d s: %d bytes were uploaded for %d", size, every, bill.uploaded, kept)
				}
				if earlier != nil { // its pieces may have been merged
					r.check(earlier)
				}
				earlier = r.listing()
			}
			r.stop()
			if end := r.check(r.listing()); end != int64(len(r.sent)) {
				t.Errorf("%d of %d bytes are stored", end, len(r.sent))
			}
		})
	}
}

func TestPiecesAreMerged(t *testing.T) {
	draw := random.New(t)
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 24*time.Hour)
		for range 3600 {
			r.second(fmt.Sprint("RPUSH,mail,", draw.Perm(100)))
		}
		bill, files, kept := r.bucket.measure()
		t.Logf("an hour: %+v for %d bytes in %d files", bill, kept, files)
		if files > maxPieces+15 {
			t.Errorf("an hour has %d files", files)
		}
	})
}

func TestIdleClusterCostsAHeartbeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const minutes = 8 * 60
		r := newRig(t, 24*time.Hour)
		for range 20 {
			r.second("RPUSH,mail,a")
		}
		for range 20 {
			r.second()
		}
		before, _, _ := r.bucket.measure()
		for range 60 * minutes {
			r.second()
			p := r.progress()
			if now := time.Now().Unix(); now-p.current > 5 || now-p.part.time > 65 {
				t.Fatalf("at %d the archive is current until %d, and restores up to %d", now, p.current, p.part.time)
			}
		}
		after, _, _ := r.bucket.measure()
		if after.puts-before.puts > minutes || after.others != before.others {
			t.Errorf("%d idle minutes took the bill from %+v to %+v", minutes, before, after)
		}
	})
}

func TestIdleArchiveStillExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, now := newBucket(), time.Now().Unix()
		old := file{base: true, time: now - 3000, cluster: "c", stream: testStream, keys: 1}
		newer := file{base: true, time: now - 2000, cluster: "c", stream: testStream, keys: 1}
		part := file{time: now, cluster: "c", stream: testStream, to: 1}
		for _, f := range []file{old, newer, part} {
			b.files[f.name()] = encoded(f, make([]byte, f.to))
		}
		a := newArchiver(Options{Dir: b, Retain: time.Hour, Log: slog.New(slog.DiscardHandler)}, part)
		a.stored.idle = true
		go (&keeper{archiver: a}).run(t.Context(), part)
		for _, step := range []struct{ seconds, files int }{{1590, 3}, {20, 2}} {
			time.Sleep(time.Duration(step.seconds) * time.Second)
			if _, files, _ := b.measure(); files != step.files {
				t.Errorf("%d files after %d s", files, time.Now().Unix()-now)
			}
		}
	})
}

func TestNewestPart(t *testing.T) {
	now, other := time.Now(), strings.Repeat("b", 40)
	for name, c := range map[string]struct {
		age, ahead int64 // of the newest part, and of one of an earlier stream
		quick      bool
	}{"running": {3, 0, true}, "long stopped": {5000, 0, false}, "set back a little": {3, 100, false}, "set back and stopped": {5000, 9000, false}} {
		b, part := newBucket(), file{cluster: "c", stream: testStream}
		for i := range int64(3000) {
			part.time, part.from, part.to = now.Unix()-c.age-3*(2999-i), i, i+1
			b.files[part.name()] = nil
		}
		if c.ahead > 0 {
			b.files[file{time: now.Unix() + c.ahead, cluster: "c", stream: other, to: 1}.name()] = nil
			b.files[correction{other, now.Unix() - 20_000}.name()] = nil
		}
		if got, err := newestPart(t.Context(), b, now); got != part || c.quick && b.listed > 300 {
			t.Errorf("%s: %s after %d names: %v", name, got.name(), b.listed, err)
		}
	}
}
