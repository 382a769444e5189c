package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sort"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/backupstore"
	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/backup"
)

// An Archive is the listing of one.
type Archive struct {
	dir   backupstore.Dir
	bases []file // by time
	runs  []run  // by time
	waste []string
	ahead readAhead
}

// A run is the parts of an unbroken piece of a stream. Each ends after the one before.
type run []file

func (r run) last() file { return r[len(r)-1] }

func (r run) has(stream string, offset int64) bool {
	return r[0].stream == stream && r[0].from <= offset && offset <= r.last().to
}

// Open lists a directory, which may have other files too.
func Open(ctx context.Context, dir backupstore.Dir) (*Archive, error) { return openAfter(ctx, dir, "") }

// openAfter is Open for the files whose names sort after one.
func openAfter(ctx context.Context, dir backupstore.Dir, after string) (*Archive, error) {
	names, err := dir.List(ctx, after)
	if err != nil {
		return nil, err
	}
	a := &Archive{dir: dir, ahead: readAhead{}}
	var parts []file
	corrected := correctionsIn(names)
	for _, name := range names {
		if f, ok := parseName(name); ok && f.base {
			a.bases = append(a.bases, corrected.apply(f))
		} else if ok {
			parts = append(parts, corrected.apply(f))
		} else if _, ok := parseName(backupstore.Abandoned(dir, name)); ok {
			a.waste = append(a.waste, name)
		}
	}
	a.waste = append(a.waste, corrected.unused(slices.Concat(a.bases, parts))...)
	slices.SortFunc(parts, func(a, b file) int {
		return cmp.Or(cmp.Compare(a.stream, b.stream), cmp.Compare(a.from, b.from), cmp.Compare(b.to, a.to), cmp.Compare(b.time, a.time))
	})
	for _, p := range parts {
		switch n := len(a.runs) - 1; {
		case n < 0 || !a.runs[n].has(p.stream, p.from):
			a.runs = append(a.runs, run{p})
		case p.to > a.runs[n].last().to:
			a.runs[n] = append(a.runs[n], p)
		case time.Since(time.Unix(p.time, 0)) > time.Hour:
			a.waste = append(a.waste, p.name())
		}
	}
	slices.SortStableFunc(a.runs, func(a, b run) int { return cmp.Compare(a.last().time, b.last().time) })
	slices.SortFunc(a.bases, func(a, b file) int { return cmp.Or(cmp.Compare(a.time, b.time), cmp.Compare(a.from, b.from)) })
	return a, nil
}

// Empty reports whether the directory has no file of an archive.
func (a *Archive) Empty() bool { return len(a.bases)+len(a.runs) == 0 }

// Pause returns for how long a working archiver may store nothing, because nothing has changed.
func (a *Archive) Pause() time.Duration {
	if a.dir.Metered() {
		return heartbeat
	}
	return 0
}

// after returns the parts that continue a stream from an offset.
func (a *Archive) after(stream string, offset int64) run {
	for _, r := range a.runs {
		if r.has(stream, offset) {
			return r[sort.Search(len(r), func(i int) bool { return r[i].to > offset }):]
		}
	}
	return nil
}

// reach returns the last second and the last offset that can be restored from a base.
func (a *Archive) reach(base file) (second, offset int64) {
	if r := a.after(base.stream, base.from); len(r) > 0 {
		return max(r.last().time, base.time), r.last().to
	}
	return base.time, base.from
}

// A Period is one in which each second can be restored.
type Period struct {
	From    time.Time `json:"from"`
	To      time.Time `json:"to"`
	Cluster string    `json:"cluster"`
}

// Periods returns the oldest first.
func (a *Archive) Periods() []Period {
	all, seen := []Period{}, map[fsm.Position]bool{}
	for _, b := range a.bases {
		to, offset := a.reach(b)
		if end := (fsm.Position{ID: b.stream, Offset: offset}); !seen[end] {
			all, seen[end] = append(all, Period{time.Unix(b.time, 0), time.Unix(to, 0), b.cluster}), true
		}
	}
	return all
}

// Gaps describes the changes that are missing between two parts, and returns an error for those that the archiver had stored.
func (a *Archive) Gaps() (recorded []string, lost error) {
	for i, r := range a.runs {
		if i == 0 {
			continue
		}
		before, next := a.runs[i-1].last(), r[0]
		pruned := slices.ContainsFunc(a.bases, func(b file) bool { return r[:1].has(b.stream, b.from) })
		if next.gap || pruned || next.stream != before.stream {
			recorded = append(recorded, "The archive has a gap after "+stamp(before.time)+": "+a.missingAfter(before)+".")
		} else {
			lost = errors.Join(lost, fmt.Errorf("a part is missing after %s: it had the offsets from %d to %d", a.dir.Path(before.name()), before.to, next.from))
		}
	}
	return recorded, lost
}

func stamp(second int64) string { return time.Unix(second, 0).Format(time.RFC3339) }

// read names the file in its error.
func (a *Archive) read(ctx context.Context, f file, use func(header, io.Reader) error) error {
	r, err := a.dir.Open(ctx, f.name())
	if err != nil {
		return err
	}
	defer r.Close()
	defer context.AfterFunc(ctx, func() { r.Close() })()
	if err = decode(r, f.name(), use); err == nil || ctx.Err() != nil || errors.As(err, new(backup.WorkError)) {
		return cmp.Or(ctx.Err(), err)
	}
	return fmt.Errorf("%s is damaged or cannot be read: %w", a.dir.Path(f.name()), err)
}

// readPart returns the content of a part, once its checksum has proved right.
func (a *Archive) readPart(ctx context.Context, f file) (blocks []byte, events []Event, err error) {
	err = a.read(ctx, f, func(h header, r io.Reader) error {
		if f.to-f.from > maxPart {
			return errors.New("it is longer than any part")
		}
		blocks, events = make([]byte, f.to-f.from), h.Events
		_, err := io.ReadFull(r, blocks)
		return err
	})
	return blocks, events, err
}

// nextExpiry returns the time of the first base after a second. Once that is no longer retained, more files expire.
func (a *Archive) nextExpiry(since int64) (second int64, ok bool) {
	i := slices.IndexFunc(a.bases, func(b file) bool { return b.time > since })
	if i < 0 {
		return 0, false
	}
	return a.bases[i].time, true
}

// expired returns the files of a cluster that no moment since a time needs. A base that is spared stays, with the changes
// up to the next.
func (a *Archive) expired(cluster string, since int64) (names []string) {
	bases := slices.DeleteFunc(slices.Clone(a.bases), func(b file) bool { return b.cluster != cluster })
	first, spared, sparing := -1, []int{}, backupstore.Sparing{}
	for i, b := range slices.Backward(bases) {
		if b.time <= since {
			first = max(first, i)
		}
		if sparing.Spares(b.keys, b.lasting) && i < first {
			spared = append(spared, i)
		}
	}
	if first < 0 {
		return nil
	}
	before := func(p, base file) bool {
		return p.stream == base.stream && p.to <= base.from || p.stream != base.stream && p.time <= base.time
	}
	for i, b := range bases[:first] {
		if !slices.Contains(spared, i) {
			names = append(names, b.name())
		}
	}
	for _, r := range a.runs {
		for i, p := range r {
			kept := slices.ContainsFunc(spared, func(b int) bool { return !before(p, bases[b]) && before(r[max(i-1, 0)], bases[b+1]) })
			if p.cluster == cluster && before(p, bases[first]) && !kept {
				names = append(names, p.name())
			}
		}
	}
	return names
}
