package server

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/node/internal/spool"
	"github.com/trivetdb/trivet/node/internal/vfs"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/pipenet"
	"github.com/trivetdb/trivet/test/random"
	"github.com/trivetdb/trivet/transport"
)

const ampleDisk = 1 << 40

type spoolFixture struct {
	*fixture
	dir       string
	producers transport.Network // another host
}

// withSpool is withTightMemory on a disk that can spare so many bytes. The test must leave the spool empty.
func withSpool(t *testing.T, spare int64, test func(*testing.T, *spoolFixture)) {
	synctest.Test(t, func(t *testing.T) {
		network := pipenet.New()
		f := &spoolFixture{dir: t.TempDir(), producers: network.Host("producers")}
		f.fixture = startOn(t, network.Host("here"), Options{
			ClientMemory: tightMemory, LargestWrite: func() (int, int) { return 16 * jobBytes, 16 * jobBytes },
			Spool: spool.New(vfs.OS, f.dir, func() int64 { return spare }),
		})
		test(t, f)
		if synctest.Wait(); len(f.files()) > 0 || f.opts.Spool.Bytes() != 0 {
			t.Errorf("the spool still has %d files, and counts %d bytes", len(f.files()), f.opts.Spool.Bytes())
		}
	})
}

func (f *spoolFixture) files() []string {
	paths, _ := filepath.Glob(filepath.Join(f.dir, "*"))
	return paths
}

func (f *spoolFixture) producer() *wire {
	conn, err := f.producers.Dial(f.t.Context(), f.redis)
	if err != nil {
		f.t.Fatal(err)
	}
	w := wireOf(f.t, conn)
	w.SetDeadline(time.Time{})
	return w
}

// pushes returns one request or a transaction that pushes elements, and the number of its replies.
func pushes(key string, elements []string, transaction bool) (text string, replies int) {
	if !transaction {
		return encoded(append([]string{"RPUSH", key}, elements...)...), 1
	}
	var b strings.Builder
	for _, e := range elements {
		b.WriteString(encoded("RPUSH", key, e))
	}
	return "MULTI\r\nCLIENT GETNAME\r\n" + b.String() + "EXEC\r\n", len(elements) + 3
}

// A worker that puts a job back gives up after some seconds, and the job is lost. So it must not wait for others to send,
// whatever they send, and however little disk space there is. Their jobs arrive whole, too.
func TestRetriesPassSlowUploads(t *testing.T) {
	rng := random.New(t)
	for i := range random.Size(3, 90) {
		spare := []int64{ampleDisk, rng.Int64N(20 * jobBytes), 0}[i%3]
		withSpool(t, spare, func(t *testing.T, f *spoolFixture) {
			worker := f.patientClient()
			worker.exchange("RPUSH jobs job\r\nBRPOP jobs 0.1\r\nACL SETUSER w on nopass ~* +@all\r\nAUTH w x\r\n", 4)
			if spare != ampleDisk { // then only a user tells a retry from the producers on its host
				worker.exchange("CONFIG SET worker-users w\r\n", 1)
			}
			var producers sync.WaitGroup
			sent := map[string][]string{}
			for i := range 10 {
				key, elements, size := fmt.Sprint(i), make([]string, 1<<rng.IntN(8)), jobBytes/2+rng.IntN(3*jobBytes)
				for j := range elements {
					elements[j] = strings.Repeat(fmt.Sprintf("%03d\r\n", j), size/len(elements)/5)
				}
				sent[key] = elements
				text, replies := pushes(key, elements, rng.IntN(2) == 0)
				w := f.producer()
				if i%3 > 0 { // on the worker's host
					w = f.patientClient()
				}
				producers.Go(func() {
					for piece := range slices.Chunk([]byte(text), 20_000) {
						w.Write(piece)
						time.Sleep(time.Second)
					}
					w.exchange("", replies)
				})
			}
			for i := range 8 {
				time.Sleep(5 * time.Second)
				retry := job[:jobBytes/4]
				if spare == ampleDisk {
					retry = strings.Repeat(job, 1+i%5)
				}
				began := time.Now()
				pooled := f.patientClient()
				pooled.exchange("AUTH w x\r\n", 1)
				[]*wire{worker, pooled}[i%2].exchange(pushes("jobs", []string{retry}, i%4 < 2))
				if time.Since(began) > 0 {
					t.Errorf("with %d bytes of disk space, a retry of %d took %v", spare, len(retry), time.Since(began))
				}
				if held := f.usage.Bytes(); held > 2*tightMemory+jobBytes || f.opts.Spool.Bytes() > spare {
					t.Errorf("%d bytes are in memory, and %d on disk", held, f.opts.Spool.Bytes())
				}
			}
			producers.Wait()
			for key, want := range sent {
				got := worker.exchange("LRANGE "+key+" 0 -1\r\n", 1).Elems
				if !slices.EqualFunc(got, want, func(v resp.Value, s string) bool { return v.Str == s }) {
					t.Errorf("list %s differs from what was sent", key)
				}
			}
		})
	}
}

// However a spooled transaction ends, it has all of its effect or none, and leaves nothing for the next.
func TestSpooledTransactionEnds(t *testing.T) {
	const jobs = 6
	for end, want := range map[string]int64{
		"EXEC\r\n": jobs, "DISCARD\r\n": 0, "RESET\r\n": 0, "QUIT\r\n": 0, "EXEC now\r\n": 0, "NONSENSE\r\nEXEC\r\n": 0,
		strings.Repeat(encoded("RPUSH", "q", job), 11) + "EXEC\r\n": 0,
	} {
		withSpool(t, ampleDisk, func(t *testing.T, f *spoolFixture) {
			w, other := f.patientClient(), f.patientClient()
			w.exchange("MULTI\r\n"+strings.Repeat(encoded("RPUSH", "q", job), jobs), 1+jobs)
			if synctest.Wait(); len(f.files()) != 1 || !strings.Contains(other.exchange("CLIENT LIST\r\n", 1).Str, " multi=6 ") {
				t.Fatal("the transaction is not in the spool, or not in the list")
			}
			other.exchange("CLIENT PAUSE 1000 WRITE\r\n", 1)
			go io.WriteString(w, end+"MULTI\r\nDEL none\r\nEXEC\r\n")
			synctest.Wait()
			paused := other.exchange("LLEN q\r\n", 1).Int
			time.Sleep(time.Minute)
			if got := other.exchange("LLEN q\r\n", 1).Int; paused != 0 || got != want {
				t.Errorf("%.20q: %d jobs during a pause, and %d after it", end, paused, got)
			}
		})
	}
}

// A request that the disk has changed is not run.
func TestDamagedSpool(t *testing.T) {
	rng := random.New(t)
	for i := range random.Size(8, 200) {
		withSpool(t, ampleDisk, func(t *testing.T, f *spoolFixture) {
			text, _ := pushes("q", []string{job + job + job}, i%2 == 0)
			w := f.patientClient()
			io.WriteString(w, text[:len(text)-3])
			synctest.Wait()
			path := f.files()[0]
			b, _ := os.ReadFile(path)
			b[rng.IntN(2<<rng.IntN(20))] ^= 1 << rng.IntN(8)
			if err := os.WriteFile(path, b, 0o600); err != nil {
				t.Fatal(err)
			}
			io.WriteString(w, text[len(text)-3:])
			w.SetDeadline(time.Now().Add(time.Minute))
			if _, err := io.ReadAll(w); err != nil || f.patientClient().exchange("DBSIZE\r\n", 1).Int != 0 {
				t.Errorf("the request has run, or its client stays: %v", err)
			}
		})
	}
}

// Workers empty a full disk, so their pops pass uploads that cannot go there.
func TestPopsPassSlowUploads(t *testing.T) {
	withSpool(t, 0, func(t *testing.T, f *spoolFixture) {
		worker := f.patientClient()
		f.write("RPUSH", "q", job+job, job+job)
		worker.exchange("BRPOP q 0\r\n", 1)
		time.Sleep(time.Second)
		for range 4 {
			w := f.patientClient()
			defer w.Close()
			go io.WriteString(w, encoded("RPUSH", "other", job)[:jobBytes/2])
		}
		synctest.Wait()
		began := time.Now()
		if worker.exchange("BRPOP q 0\r\n", 1); time.Since(began) > 0 {
			t.Errorf("the pop took %v", time.Since(began))
		}
	})
}
