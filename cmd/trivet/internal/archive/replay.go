package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/backup"
)

// applySize is how many bytes of changes are applied at once.
const applySize = 256 << 10

var errNoBase = errors.New("the archive has no base, so nothing can be restored yet")

// Rebuild returns the data of a moment. It calls warn for a damaged base that an older one replaces.
func (a *Archive) Rebuild(ctx context.Context, m Moment, open backup.Opener, warn func(error)) (data backup.Data, err error) {
	r, err := a.rebuild(ctx, m, open, warn)
	if err != nil {
		return data, err
	}
	return r.data, nil
}

func (a *Archive) rebuild(ctx context.Context, m Moment, open backup.Opener, warn func(error)) (_ *replayer, err error) {
	var data backup.Data
	bases := a.basesFor(m)
	if err := a.checkReach(m, bases); err != nil {
		return nil, err
	}
	for {
		if data, err = a.openBase(ctx, bases[0], open); err == nil {
			break
		} else if bases = bases[1:]; len(bases) == 0 || ctx.Err() != nil || errors.As(err, new(backup.WorkError)) {
			return nil, err
		}
		warn(err)
	}
	r := newReplayer(data, bases[0])
	if err := a.replay(ctx, r, m); err != nil {
		data.Close()
		return nil, err
	}
	return r, nil
}

func (a *Archive) checkReach(m Moment, bases []file) error {
	_, lost := a.Gaps()
	if len(a.bases) == 0 {
		return errNoBase
	}
	if newest, _ := a.reach(a.bases[len(a.bases)-1]); len(bases) == 0 && m.second > newest {
		lost = errors.Join(errors.New("that is newer than the archive: choose an earlier time, or check that the archiver is working"), lost)
	}
	if len(bases) == 0 {
		return errors.Join(fmt.Errorf("the archive cannot restore %s. It has:%s", display.Escape(m.String()), a.describe()), lost)
	}
	if second, _ := a.reach(bases[0]); m == (Moment{}) && len(a.runs) > 0 && a.runs[len(a.runs)-1].last().time > second {
		return errors.Join(fmt.Errorf("the newest changes follow a gap and have no base; choose %s, the last moment before it", stamp(second)), lost)
	}
	if m == (Moment{}) && slices.ContainsFunc(a.bases, func(b file) bool { return b.cluster != bases[0].cluster }) {
		return errors.New("the archive has more than one cluster, and the newest may have replaced the one that you have lost. Choose a time instead of latest:" + a.describe())
	}
	for _, b := range bases {
		if b.cluster != bases[0].cluster {
			return fmt.Errorf("the clusters %s and %s both wrote to this archive then; move the files with one of those names to another directory", b.cluster, bases[0].cluster)
		}
	}
	return nil
}

func (a *Archive) describe() (text string) {
	for _, p := range a.Periods() {
		text += fmt.Sprintf("\n  %s to %s of cluster %s", stamp(p.From.Unix()), stamp(p.To.Unix()), p.Cluster)
	}
	return text
}

func (a *Archive) openBase(ctx context.Context, base file, open backup.Opener) (data backup.Data, err error) {
	progress := display.NewProgress("base")
	defer progress.Done()
	err = a.read(ctx, base, func(_ header, r io.Reader) (err error) {
		data, err = open(io.TeeReader(r, counter(progress.Add)))
		return err
	})
	if err != nil && data.State != nil {
		data.Close()
	}
	return data, err
}

// A counter is told how much is written.
type counter func(bytes int)

func (c counter) Write(b []byte) (int, error) {
	c(len(b))
	return len(b), nil
}

// replay applies the changes up to a moment.
func (a *Archive) replay(ctx context.Context, r *replayer, m Moment) error {
	progress := display.NewProgress("changes")
	defer progress.Done()
	base := r.base
	r.second = cmp.Or(m.second, math.MaxInt64)
	if _, r.end = a.reach(base); m.event != nil {
		r.end = m.event.Offset
	}
	for good := base.time; r.offset < r.end; {
		part, blocks, err := a.blocksAt(ctx, base.stream, r.offset)
		if err == nil {
			if err = r.apply(blocks); err != nil {
				err = fmt.Errorf("apply %s: %w", a.dir.Path(part.name()), err)
			}
		}
		switch {
		case r.refusal != nil:
			return r.refusal
		case ctx.Err() != nil || errors.As(err, new(backup.WorkError)):
			return cmp.Or(ctx.Err(), err)
		case err != nil && m.second == base.time: // the base is less than a second older
			return nil
		case err != nil:
			return fmt.Errorf("%w\nIf the store is down, try again later. Otherwise the moments up to %s can still be restored", err, stamp(good))
		}
		good = max(good, part.time)
		progress.Add(len(blocks))
	}
	r.data.Advance(r.reached)
	return nil
}

// blocksAt returns the rest of the part that has an offset. The archiver may have replaced it with a longer one, and
// then blocksAt updates the listing of parts.
func (a *Archive) blocksAt(ctx context.Context, stream string, offset int64) (file, []byte, error) {
	for {
		parts := a.after(stream, offset)
		if len(parts) == 0 {
			return file{}, nil, fmt.Errorf("the changes after offset %d were deleted from %s", offset, a.dir.Path(""))
		}
		part := parts[0]
		blocks, err := a.readFirst(ctx, parts)
		if err == nil {
			return part, blocks[offset-part.from:], nil
		}
		now, listErr := Open(ctx, a.dir)
		if listErr != nil || len(now.after(stream, offset)) == 0 || now.after(stream, offset)[0] == part {
			return part, nil, err
		}
		a.runs = now.runs
		clear(a.ahead)
	}
}

// A replayer applies blocks up to an offset, or up to the mark of a second.
type replayer struct {
	data        backup.Data
	offset, end int64
	second      int64
	reached     time.Time // that second, once its mark was seen
	reader      fsm.BlockReader
	base        file

	watcher Watcher // may be nil
	awaited bool    // it waits for the last block that was read
	refusal error   // from it
}

func newReplayer(data backup.Data, base file) *replayer {
	return &replayer{data: data, base: base, offset: base.from}
}

func (r *replayer) apply(blocks []byte) error {
	for len(blocks) > 0 && r.offset < r.end {
		size := 0
		for size < min(len(blocks), applySize) && r.offset < r.end && !r.awaited {
			block, err := r.reader.Next(blocks[size:])
			if err != nil {
				return err
			}
			if block.Time/1000 >= r.second {
				r.end, r.reached = r.offset, time.Unix(r.second, 0)
				break
			}
			size, r.offset = size+block.Size, r.offset+int64(block.Size)
		}
		if err := r.data.Apply(blocks[:size]); err != nil {
			return err
		}
		if blocks = blocks[size:]; r.awaited {
			if r.awaited, r.refusal = false, r.watcher.Applied(); r.refusal != nil {
				return r.refusal
			}
		}
	}
	return nil
}

// Verify rebuilds the data from each base up to the next, whose number of keys must agree. It goes on after an error.
func (a *Archive) Verify(ctx context.Context, workDir string) error {
	if len(a.bases) == 0 {
		return errNoBase
	}
	_, failure := a.Gaps()
	if second, _ := a.reach(a.bases[len(a.bases)-1]); len(a.runs) > 0 && a.runs[len(a.runs)-1].last().time > second {
		failure = errors.Join(failure, fmt.Errorf("the changes after %s have no base, so they cannot be restored; see the archiver's log", stamp(second)))
	}
	for i := 0; i < len(a.bases) && ctx.Err() == nil; i++ {
		failure = errors.Join(failure, a.verify(ctx, a.bases[i], a.bases[i+1:], workDir))
	}
	return cmp.Or(ctx.Err(), failure)
}

func (a *Archive) verify(ctx context.Context, base file, later []file, workDir string) error {
	data, err := a.openBase(ctx, base, backup.In(workDir))
	if err != nil {
		return err
	}
	defer data.Close()
	_, end := a.reach(base)
	i := slices.IndexFunc(later, func(b file) bool { return b.stream == base.stream && b.from >= base.from && b.from <= end })
	if i < 0 {
		return a.replay(ctx, newReplayer(data, base), Moment{})
	}
	if err = a.replay(ctx, newReplayer(data, base), Moment{event: &Event{Offset: later[i].from}}); err == nil && int64(data.Keys()) != later[i].keys {
		err = fmt.Errorf("the changes before %s lead to %d keys, but it has %d; please report this", a.dir.Path(later[i].name()), data.Keys(), later[i].keys)
	}
	return err
}
