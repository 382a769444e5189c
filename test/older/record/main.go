// Command record records what the releases do with the cases in fsm/testdata/recorded.
//
//	go run ./test/older/record        records the runs that have no recording yet
//	go run ./test/older/record RUN    shows the first entry where this version differs from a release
//
// It builds each release from Git history. Those that know a run's level and commands must agree on it. An existing
// recording never changes.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/test/older"
	"github.com/trivetdb/trivet/test/older/recording"
)

const (
	casesDir = "fsm/testdata/recorded"
	program  = "test/older/play"
	library  = "test/older/recording"
)

func main() {
	log.SetFlags(0)
	tmp, err := os.MkdirTemp("", "record")
	if err == nil {
		err = errors.Join(run(tmp, os.Args[1:]), os.RemoveAll(tmp))
	}
	if err != nil {
		log.Fatal(err)
	}
}

func run(tmp string, args []string) error {
	root, releases, err := older.Unpack(tmp)
	if err != nil {
		return err
	}
	dir := filepath.Join(root, casesDir)
	if len(args) > 0 {
		releases = append(releases, older.Release{Name: "this version", Dir: root})
	} else if err := importInputs(dir, releases[len(releases)-1]); err != nil {
		return err
	}
	files, err := recording.Load(dir)
	if err != nil {
		return err
	}
	var versions []version
	for i, r := range releases {
		v := version{r.Name, filepath.Join(tmp, fmt.Sprint("play", i)), len(args) > 0}
		if r.Dir != root {
			err = errors.Join(r.Copy(program), r.Copy(library))
		}
		if err := errors.Join(err, r.Compile(program, v.program)); err != nil {
			return err
		}
		versions = append(versions, v)
	}
	if len(args) > 0 {
		return explain(files, versions, args[0])
	}
	return recordMissing(files, versions)
}

// A version is a build of test/older/play.
type version struct {
	name, program string
	dense         bool // see recording.Case
}

func (v version) output(args ...string) ([]byte, error) {
	cmd := exec.Command(v.program, append([]string{fmt.Sprint("-dense=", v.dense)}, args...)...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s of %s: %w", args[len(args)-1], v.name, err)
	}
	return out, nil
}

// play returns the outcomes of a run, or none if the version is too old for it.
func (v version) play(f *recording.File, r recording.Run) (outcomes []*recording.Outcome, err error) {
	out, err := v.output(f.Path, r.String())
	for line := range bytes.Lines(out) {
		var o *recording.Outcome
		if err := json.Unmarshal(line, &o); err != nil || o == nil {
			return nil, err
		}
		outcomes = append(outcomes, o)
	}
	return outcomes, err
}

// show returns the text of a run's outcome number i.
func (v version) show(f *recording.File, r recording.Run, i int) string {
	out, err := v.output("-show", f.Path, r.String())
	texts := strings.Split("\n"+string(out), "\nentry ")[1:]
	if err != nil || i >= len(texts) {
		return fmt.Sprintf("%s: no such entry (%v)", v.name, err)
	}
	return v.name + ": entry " + texts[i]
}

// record plays a run with each version. It returns nil if all are too old, and an error if two differ.
func record(f *recording.File, r recording.Run, versions []version) (*recording.Recording, error) {
	rec := &recording.Recording{Run: r}
	var newest version // which tells the most aspects
	var want []*recording.Outcome
	for _, v := range slices.Backward(versions) {
		if slices.Contains(f.Case(r.Case).Not, v.name) {
			continue
		}
		got, err := v.play(f, r)
		if err != nil {
			return nil, err
		} else if got == nil {
			break
		} else if want == nil {
			newest, want = v, got
		}
		if i, what := firstDifference(got, want); what != nil {
			return nil, fmt.Errorf("%v differs in %s:\n%s\n%s", r, strings.Join(what, ", "), v.show(f, r, i), newest.show(f, r, i))
		}
		rec.Releases = slices.Insert(rec.Releases, 0, v.name)
	}
	if want == nil {
		return nil, nil
	}
	for _, o := range want {
		rec.Add(o)
	}
	return rec, nil
}

func firstDifference(a, b []*recording.Outcome) (i int, aspects []string) {
	for ; i < min(len(a), len(b)); i++ {
		if aspects = a[i].Differs(b[i]); aspects != nil {
			return i, aspects
		}
	}
	if len(a) != len(b) {
		return i, []string{"length"}
	}
	return 0, nil
}

func recordMissing(files []*recording.File, versions []version) error {
	var faults []error
	for _, f := range files {
		for _, r := range f.Missing(fsm.NewestLevel) {
			rec, err := record(f, r, versions)
			if rec != nil {
				err = f.Append(rec)
				fmt.Println(r, rec.Releases)
			}
			faults = append(faults, err)
		}
	}
	return errors.Join(faults...)
}

func explain(files []*recording.File, versions []version, name string) error {
	r, err := recording.ParseRun(name)
	if err != nil {
		return err
	}
	for _, f := range files {
		if f.Case(r.Case) == nil {
			continue
		}
		rec, err := record(f, r, versions)
		if rec != nil {
			fmt.Printf("no difference between %q\n", rec.Releases)
		} else if err == nil {
			err = fmt.Errorf("%v has a level or a command that this version does not know", r)
		}
		return err
	}
	return fmt.Errorf("no case %s", r.Case)
}
