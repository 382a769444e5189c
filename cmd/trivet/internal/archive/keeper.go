package archive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/backupstore"
	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/backup"
)

const (
	// minReplay is how many bytes of changes may always follow a base. Beyond twice its size, a new one makes restores quicker.
	minReplay = 1 << 30
	// restFactor is how much longer than a base took the next one waits, so that a failing archive does not keep a node busy.
	restFactor = 3
	maxRest    = 10 * time.Minute
	// meteredTidyEvery is how often a metered store is listed while nothing expires, unless the cluster is idle.
	meteredTidyEvery = time.Hour
)

// A keeper takes bases, and deletes what has expired.
type keeper struct {
	*archiver
	encoder
	size int64 // of the last base, before compression

	damaged []file // bases that must not replace older ones

	nextTidy, nextExpiry time.Time
}

// run takes the part after which the archiver has resumed.
func (k *keeper) run(ctx context.Context, resumed file) {
	found, err := Open(ctx, k.Dir)
	for ; err != nil; found, err = Open(ctx, k.Dir) {
		if !sleep(ctx, logEvery) {
			return
		}
		k.Log.Error("cannot list the archive; trying again", "err", err)
	}
	k.update(func(p *progress) { p.learn(found, resumed) })
	if err := k.check(ctx, found, k.progress().base); err != nil && ctx.Err() == nil {
		k.Log.Error("the archive needs a new base; taking one", "err", err)
		k.update((*progress).loseBase)
	}
	var nextBase time.Time
	for backoff := time.Second; sleep(ctx, time.Second/4); {
		p, began := k.progress(), time.Now()
		if k.due(p) && began.After(nextBase) {
			if err := k.takeBase(ctx, p.addr); err == nil {
				backoff, k.nextExpiry = time.Second, time.Time{}
			} else if backoff = min(2*backoff, maxRest); ctx.Err() == nil {
				k.Log.Error("cannot take a base; trying again", "node", p.addr, "err", err)
			}
			nextBase = time.Now().Add(max(backoff, min(restFactor*time.Since(began), maxRest)))
		} else if p.part.stream != "" && (began.After(k.nextExpiry) || !p.idle && began.After(k.nextTidy)) {
			k.tidyAndRest(ctx, p)
		}
	}
}

// learn takes from a listing what the newest part does not say.
func (p *progress) learn(found *Archive, resumed file) {
	p.listed = true
	if p.start == unknownStart {
		p.start = resumed.to // if its run is gone, no older base reaches it
		if i := slices.IndexFunc(found.runs, func(r run) bool { return r.has(resumed.stream, resumed.to) }); i >= 0 {
			p.start = found.runs[i][0].from
		}
	}
	if n := len(found.bases); n > 0 {
		p.base = found.bases[n-1]
	}
}

// tidyAndRest also decides when to tidy next.
func (k *keeper) tidyAndRest(ctx context.Context, p progress) {
	began, least := time.Now(), saveEvery
	if k.Dir.Metered() {
		least = meteredTidyEvery
	}
	err := k.tidy(ctx, p)
	k.nextTidy = time.Now().Add(min(k.Retain/4, max(least, 100*time.Since(began))))
	if err != nil && ctx.Err() == nil {
		k.Log.Error("cannot delete expired files; trying again later", "err", err)
		k.nextExpiry = k.nextTidy
	}
}

// check verifies the checksums of what new changes would build on. The files may have been copied since they were written.
func (k *keeper) check(ctx context.Context, found *Archive, base file) error {
	if base == (file{}) {
		return nil
	}
	err := found.read(ctx, base, discard)
	_, end := found.reach(base)
	for offset := base.from; err == nil && offset < end && k.progress().based(); { // after a gap, a new base is more urgent
		var part file
		part, _, err = found.blocksAt(ctx, base.stream, offset)
		offset = part.to
	}
	return err
}

func discard(_ header, r io.Reader) error {
	_, err := io.Copy(io.Discard, r)
	return err
}

// checkSpared verifies the last bases that have data, unless that is the newest.
func (k *keeper) checkSpared(ctx context.Context, found *Archive, newest file) error {
	var sparing backupstore.Sparing
	for _, b := range slices.Backward(found.bases) {
		if b.cluster == newest.cluster && sparing.Spares(b.keys, b.lasting) && b != newest {
			if err := found.read(ctx, b, discard); err != nil {
				k.damaged = append(k.damaged, b)
				return err
			}
		}
	}
	return nil
}

func (k *keeper) due(p progress) bool {
	every := int64(min(k.BaseEvery, k.Retain).Seconds())
	if p.stuck { // on a full store, changes expire only behind a newer base
		return time.Now().Unix()-p.base.time >= every
	}
	return p.fresh && (!p.based() || p.part.time-p.base.time >= every || p.part.to-p.base.from > max(minReplay, 2*k.size))
}

func (k *keeper) takeBase(ctx context.Context, addr string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	found, err := Open(ctx, k.Dir)
	if err != nil {
		return err
	}
	conn, err := k.Client.Dial(ctx, addr)
	if err != nil {
		return err
	}
	feed, err := backup.FetchBase(conn)
	if err != nil {
		return err
	}
	snapshot, err := feed.Snapshot()
	if err != nil {
		return err
	}
	in, out := io.Pipe()
	defer in.Close()
	go func() {
		_, err := snapshot.WriteTo(out)
		if err == io.EOF {
			err = errors.New("the node has closed the connection; see its log")
		}
		out.CloseWithError(err)
	}()
	var head bytes.Buffer
	h, headerErr := backup.Read(io.TeeReader(in, &head))
	now, err := fsm.TimeOf(io.TeeReader(in, &head))
	if err = cmp.Or(headerErr, err); err != nil {
		return err
	}
	base := file{base: true, time: now/1000 + 1, cluster: shortName(feed.Cluster), stream: feed.ID, from: feed.Offset, to: feed.Offset, keys: int64(h.Keys), lasting: h.Lasting}
	if err := found.correct(ctx, base); err != nil {
		return err
	}
	return k.store(ctx, io.MultiReader(&head, in), base)
}

func (k *keeper) store(ctx context.Context, in io.Reader, base file) error {
	estimate := func() int64 {
		s, _, _ := k.Client.Status(ctx) // the user may only be allowed to take backups
		return s.Node.DataBytes
	}
	var stored int64
	err := k.Dir.File(base.name()).Save(ctx, estimate, func(to io.Writer) error {
		to = io.MultiWriter(to, counter(func(bytes int) { stored += int64(bytes) }))
		return k.write(to, header{Name: base.name()}, func(to io.Writer) (err error) {
			k.size, err = copyBackup(to, in)
			return err
		})
	})
	if err == nil {
		k.budget.stored(stored)
		k.update(func(p *progress) { p.base = base })
		k.Log.Info("stored a base", "time", stamp(base.time), "keys", base.keys, "bytes", k.size)
	}
	return err
}

// copyBackup verifies the checksums of what it copies.
func copyBackup(to io.Writer, from io.Reader) (int64, error) {
	in, out := io.Pipe()
	whole := make(chan bool)
	go func() {
		ok := backup.Intact(in)
		in.Close()
		whole <- ok
	}()
	size, err := io.Copy(io.MultiWriter(to, out), from)
	if out.Close(); !<-whole && (err == nil || err == io.ErrClosedPipe) {
		err = errors.New("the base was damaged in transit, or the cluster runs a newer trivet than the archiver")
	}
	return size, err
}

// tidy also notices if someone has deleted files that the newest moment needs.
func (k *keeper) tidy(ctx context.Context, p progress) error {
	found, err := Open(ctx, k.Dir)
	if err != nil {
		return err
	}
	since := time.Now().Add(-k.Retain).Unix()
	k.nextExpiry = time.Now().Add(k.Retain)
	if second, ok := found.nextExpiry(since); ok {
		k.nextExpiry = time.Unix(second, 0).Add(k.Retain)
	}
	if _, end := found.reach(p.base); p.based() && (end < p.part.from || !slices.Contains(found.bases, p.base)) {
		k.Log.Error("files of the archive are missing, so it needs a new base")
		k.update((*progress).loseBase)
		return nil
	}
	found.bases = slices.DeleteFunc(found.bases, func(b file) bool { return slices.Contains(k.damaged, b) })
	expired := found.expired(p.part.cluster, since)
	if i := slices.IndexFunc(found.bases, func(b file) bool { return slices.Contains(expired, b.name()) }); i >= 0 {
		if err := k.checkSpared(ctx, found, p.base); err != nil {
			return err
		}
		k.Log.Info("deleting history that is older than the retention", "retain", k.Retain, "from", stamp(found.bases[i].time))
	}
	for _, name := range append(expired, found.waste...) {
		if err := k.Dir.Remove(ctx, name); err != nil {
			return err
		}
	}
	return nil
}
