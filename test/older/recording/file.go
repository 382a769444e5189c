package recording

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// A File is a file of cases, and their recordings.
type File struct {
	Path       string
	Cases      []*Case
	Recordings []*Recording

	sums string // the path of the recordings
}

// Load reads the files of a directory.
func Load(dir string) (files []*File, err error) {
	paths, err := filepath.Glob(filepath.Join(dir, "*.txt*"))
	if err != nil || len(paths) == 0 {
		return nil, errors.Join(err, fmt.Errorf("no cases in %s", dir))
	}
	seen := map[string]bool{}
	for _, path := range paths {
		f, err := LoadFile(path)
		if err != nil {
			return nil, err
		}
		for _, c := range f.Cases {
			if seen[c.Name] {
				return nil, fmt.Errorf("%s: a second case called %s", path, c.Name)
			}
			seen[c.Name] = true
		}
		files = append(files, f)
	}
	return files, nil
}

// LoadFile reads one file.
func LoadFile(path string) (*File, error) {
	text, err := readText(path)
	if err != nil {
		return nil, err
	}
	f := &File{Path: path, sums: path[:strings.LastIndex(path, ".txt")] + ".sums"}
	if f.Cases, err = parseCases(filepath.Base(path), text); err != nil {
		return nil, err
	}
	if text, err = readText(f.sums); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for line := range strings.Lines(text) {
		r, err := parseRecording(line)
		if err == nil && f.Case(r.Case) == nil {
			err = fmt.Errorf("the case %s is gone", r.Case)
		}
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", f.sums, len(f.Recordings)+1, err)
		}
		f.Recordings = append(f.Recordings, r)
	}
	return f, nil
}

func readText(path string) (string, error) {
	data, err := os.ReadFile(path)
	if err != nil || filepath.Ext(path) != ".gz" {
		return string(data), err
	}
	z, err := gzip.NewReader(bytes.NewReader(data))
	if err == nil {
		data, err = io.ReadAll(z)
	}
	return string(data), err
}

// Case returns the case with a name, or nil.
func (f *File) Case(name string) *Case {
	for _, c := range f.Cases {
		if c.Name == name {
			return c
		}
	}
	return nil
}

// Missing returns the runs up to a level that have no recording.
func (f *File) Missing(newest int) (runs []Run) {
	recorded := map[Run]bool{}
	for _, r := range f.Recordings {
		recorded[r.Run] = true
	}
	for _, c := range f.Cases {
		for _, r := range c.Runs(newest) {
			if !recorded[r] {
				runs = append(runs, r)
			}
		}
	}
	return runs
}

// Append adds a recording to the file on disk.
func (f *File) Append(r *Recording) error {
	w, err := os.OpenFile(f.sums, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(w, r)
	return errors.Join(err, w.Close())
}
