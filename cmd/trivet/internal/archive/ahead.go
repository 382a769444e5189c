package archive

import (
	"context"
	"regexp"
	"slices"
	"time"
)

// A cluster that sets its time back begins a new stream. The files of the old one would seem newer, and
// "latest" would restore them. So an empty file, a correction, gives the latest second that they can be of.
type correction struct {
	stream string
	time   int64 // Unix seconds
}

var correctionName = regexp.MustCompile(`^(\d{8}T\d{6}Z)-(\w{40})\.ahead$`)

func (c correction) name() string {
	return time.Unix(c.time, 0).UTC().Format(timeLayout) + "-" + c.stream + ".ahead"
}

// corrections are those of an archive.
type corrections []correction

func correctionsIn(names []string) (all corrections) {
	for _, name := range names {
		if m := correctionName.FindStringSubmatch(name); m != nil {
			if at, err := time.Parse(timeLayout, m[1]); err == nil {
				all = append(all, correction{m[2], at.Unix()})
			}
		}
	}
	return all
}

// apply returns a file with its corrected time.
func (cs corrections) apply(f file) file {
	named := f.time
	for _, c := range cs {
		if c.stream == f.stream && c.time < f.time {
			f.time, f.named = c.time, named
		}
	}
	return f
}

// unused returns the names of those whose streams have none of the files.
func (cs corrections) unused(files []file) (names []string) {
	for _, c := range cs {
		if !slices.ContainsFunc(files, func(f file) bool { return f.stream == c.stream }) {
			names = append(names, c.name())
		}
	}
	return names
}

// correct stores a correction for each stream that claims to be newer than a base. The archive must have
// been listed before the base was taken.
func (a *Archive) correct(ctx context.Context, base file) error {
	files := slices.Clone(a.bases)
	for _, r := range a.runs {
		files = append(files, r.last())
	}
	done := map[string]bool{base.stream: true}
	for _, f := range files {
		if f.cluster != base.cluster || f.time <= base.time || done[f.stream] {
			continue
		}
		done[f.stream] = true
		// The base is of the second before its time, and the old stream has ended before that.
		if err := a.dir.Put(ctx, correction{f.stream, base.time - 2}.name(), nil); err != nil {
			return err
		}
	}
	return nil
}
