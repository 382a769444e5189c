package archive

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/node/backup"
)

// A Watcher follows changes while they are applied.
type Watcher interface {
	// See is given each command beforehand, and reports whether to call Applied right after its transaction.
	See(db int, args [][]byte) bool
	Applied() error
	// End is called after the last change.
	End() error
}

// Watch rebuilds the data of one moment, and calls begin. Then it applies the changes up to another, and returns the time of that.
func (a *Archive) Watch(ctx context.Context, from, until Moment, workDir string, begin func(backup.Data) (Watcher, error)) (end time.Time, _ error) {
	if from == (Moment{}) || until != (Moment{}) && until.time().Before(from.time()) || from == until {
		return end, usage.Errorf("--until must be later than --at")
	}
	for _, m := range []Moment{from, until} {
		if err := a.checkReach(m, a.basesFor(m)); err != nil {
			return end, err
		}
	}
	if !slices.Contains(a.basesFor(until), a.basesFor(from)[0]) {
		return end, fmt.Errorf("the archive has a gap before %s; restore each period separately:%s", display.Escape(until.String()), a.describe())
	}
	r, err := a.rebuild(ctx, from, backup.In(workDir), func(error) {})
	if err != nil {
		return end, err
	}
	defer r.data.Close()
	if r.watcher, err = begin(r.data); err != nil {
		return end, err
	}
	r.reader.Each = func(db int, args [][]byte) { r.awaited = r.watcher.See(db, args) || r.awaited }
	if err = a.replay(ctx, r, until); err == nil {
		err = r.watcher.End()
	}
	return r.data.Time(), err
}

// Inclusive returns the moment at the end of the same second.
func (m Moment) Inclusive(a *Archive) Moment {
	bases := a.basesFor(m)
	if m.second == 0 || len(bases) == 0 {
		return m
	}
	if second, offset := a.reach(bases[0]); second == m.second {
		return Moment{event: new(endOf(file{time: second, stream: bases[0].stream, to: offset}, "end of the stored changes"))}
	}
	return Moment{second: m.second + 1}
}

func (m Moment) time() time.Time {
	if m.event != nil {
		return m.event.Time
	}
	return time.Unix(m.second, 0)
}
