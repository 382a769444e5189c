package archive

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/backupstore"
)

// Options say what to archive, and where.
type Options struct {
	Client    *admin.Client
	Dir       backupstore.Dir
	Retain    time.Duration
	BaseEvery time.Duration
	Log       *slog.Logger
	// Ready is called whenever changes were stored, once the archive is listed. It may be nil.
	Ready func()
}

// maxBuffered is how many bytes of changes may wait for the store.
const maxBuffered = 32 << 20

// An archiver is what a receiver, a writer and a keeper share.
type archiver struct {
	Options
	chunks   chan chunk
	buffered *semaphore.Weighted
	budget   uploadBudget

	mu     sync.Mutex
	stored progress
}

// newArchiver returns one that goes on after a part.
func newArchiver(o Options, newest file) *archiver {
	stored := progress{start: unknownStart, part: newest, current: newest.time}
	return &archiver{Options: o, chunks: make(chan chunk, 4096), buffered: semaphore.NewWeighted(maxBuffered), stored: stored}
}

// A progress says what the archive has of the present stream.
type progress struct {
	start      int64  // of the newest run; unknownStart until the archive is listed
	part, base file   // the newest
	addr       string // of the node that sends the stream
	gap        int64  // when this process last found one, in Unix seconds
	fresh      bool   // this process has stored the part
	stuck      bool   // the store refuses the next one
	listed     bool   // the keeper has read the whole listing, so the cluster can be told what is archived
	idle       bool   // nothing has changed since the part, and the store is metered
	current    int64  // the last second whose data the archive has; later than the part while idle
}

const unknownStart = -1

// based reports whether the newest run has a base, or is about to reach one.
func (p progress) based() bool { return p.base.stream == p.part.stream && p.base.from >= p.start }

// loseBase says that the newest changes cannot be restored, until there is a new base.
func (p *progress) loseBase() { p.base, p.gap = file{}, time.Now().Unix() }

func (a *archiver) progress() progress {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.stored
}

func (a *archiver) update(change func(*progress)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	change(&a.stored)
}

// Follow keeps an archive until ctx ends. It fails if the store or the cluster refuses it at the start, or its password
// for a minute. Otherwise it logs errors and tries again.
func Follow(ctx context.Context, o Options) error {
	const probe = ".trivet-probe"
	mark := openBookmark(ctx, o.Client)
	defer mark.close()
	var newest file
	err := o.Dir.Put(ctx, probe, nil)
	if err == nil {
		err = o.Dir.Remove(ctx, probe)
	}
	if err == nil {
		newest, err = newestPart(ctx, o.Dir, time.Now())
	}
	if err != nil {
		return fmt.Errorf("cannot keep an archive in %s: %w", o.Dir.Path(""), err)
	}
	a := newArchiver(o, newest)
	r := &receiver{archiver: a, at: newest}
	ctx, cancel := context.WithCancel(ctx)
	var tasks sync.WaitGroup
	var unsaved error
	tasks.Go(func() { unsaved = (&writer{archiver: a, encoder: newEncoder()}).run(ctx) })
	tasks.Go(func() { (&keeper{archiver: a, encoder: newEncoder()}).run(ctx, newest) })
	tasks.Go(func() { a.warnOfStandby(ctx) })
	err = r.run(ctx, mark)
	cancel()
	close(a.chunks)
	tasks.Wait()
	if last := a.progress().current; last > 0 {
		o.Log.Info("stopped; later writes may be missing until the archiver resumes", "after", stamp(last))
	}
	return cmp.Or(err, unsaved)
}

// warnOfStandby says nothing if the user may not run RAFT STATUS.
func (a *archiver) warnOfStandby(ctx context.Context) {
	if s, _, err := a.Client.Status(ctx); err == nil && s.Node.Link != nil {
		a.Log.Warn("this cluster is a standby, so each moment of its archive lacks what its link had not received by then; archive the primary if you can")
	}
}

// Forget has the cluster stop reporting the age of its archive.
func Forget(ctx context.Context, c *admin.Client) error {
	_, err := c.Do(ctx, "REPLCONF", "trivet-archived", 0)
	return err
}

// sleep reports false if ctx has ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
