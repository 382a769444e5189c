package cluster

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/trivetdb/trivet/test/internal/filelock"
)

const program = "github.com/trivetdb/trivet/cmd/trivet"

// Build builds the program with more flags of go build, and returns its path, for Of.
// Under go test -race the program has the race detector, too. The file is shared
// with other tests and must not be changed.
func Build(t testing.TB, flags ...string) string {
	t.Helper()
	bin, err := build(t.TempDir, flags)
	if err != nil {
		t.Fatal(err)
	}
	watchSources(t)
	return bin
}

// Binary builds the program, once a process, and returns its path.
func Binary(t testing.TB) string {
	t.Helper()
	usual.Do(func() {
		usual.bin, usual.err = build(func() string {
			if usual.dir, usual.err = os.MkdirTemp("", "trivet-bin-"); usual.err != nil {
				t.Fatal(usual.err)
			}
			return usual.dir
		}, nil)
	})
	if usual.err != nil {
		t.Fatal(usual.err)
	}
	watchSources(t)
	return usual.bin
}

// usual is what Binary has built.
var usual struct {
	sync.Once
	bin string
	dir string // for Main to remove; empty if the program is in Go's cache
	err error
}

// build returns the path of the program in Go's build cache, where go run keeps what it
// has linked under the hash of all that went into it. So all packages and runs share one
// link, it is never stale, and Go removes it once it is unused. A cache that keeps no
// programs (GOCACHEPROG) leaves only a link of one's own, in tempDir.
func build(tempDir func() string, flags []string) (string, error) {
	if Race {
		flags = append([]string{"-race"}, flags...)
	}
	s, err := sources()
	if err != nil {
		return "", err
	}
	// Go writes the file in place, and Linux runs no file that another process still has
	// open for writing. The lock also spares the second package its link.
	unlock, err := filelock.Lock(s.main)
	if err != nil {
		return "", fmt.Errorf("build trivet: %w", err)
	}
	defer unlock()
	run := slices.Concat([]string{"run", "-exec", "echo"}, flags, []string{program})
	if bin, ok := recall(run); ok {
		return bin, nil
	}
	for range 2 { // the run that links names a temporary copy, which is gone with it
		bin, err := goCommand(run...)
		if err != nil {
			return "", err
		}
		if _, err := os.Stat(bin); err == nil {
			remember(run, bin)
			return bin, nil
		}
	}
	bin := filepath.Join(tempDir(), "trivet")
	_, err = goCommand(slices.Concat([]string{"build", "-buildvcs=false", "-o", bin}, flags, []string{program})...)
	return bin, err
}

// environ is that of go test. Tests change theirs, also where Go finds its own settings.
var environ = os.Environ()

func goCommand(args ...string) (string, error) {
	var errs bytes.Buffer
	cmd := exec.Command("go", args...)
	cmd.Env, cmd.Stderr = environ, &errs
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("build trivet: go %s: %w\n%s", args[0], err, &errs)
	}
	return strings.TrimSpace(string(out)), nil
}

// A tree is where the sources of the program are, as far as they are this module's.
type tree struct {
	root, main string
	dirs       []string // of its packages and of the files that they embed
}

var sources = sync.OnceValues(func() (s tree, err error) {
	const format = `{{if and .Module .Module.Main}}{{.Module.Dir}}	{{.Dir}}{{range .EmbedFiles}}	{{.}}{{end}}{{end}}`
	list := []string{"list", "-buildvcs=false", "-deps", "-f", format, program}
	out, ok := recall(list)
	if !ok {
		if out, err = goCommand(list...); err != nil {
			return s, err
		}
		remember(list, out)
	}
	for line := range strings.SplitSeq(out, "\n") {
		fields := strings.Split(line, "\t")
		if len(fields) < 2 {
			continue
		}
		dir := fields[1]
		s.root, s.main = fields[0], dir // a package comes after those that it imports
		s.dirs = append(s.dirs, dir)
		for _, file := range fields[2:] {
			for in := filepath.Dir(file); in != "."; in = filepath.Dir(in) {
				s.dirs = append(s.dirs, filepath.Join(dir, in))
			}
		}
	}
	slices.Sort(s.dirs)
	s.dirs = slices.Compact(s.dirs)
	return s, nil
})

// watchSources keeps go test from answering "(cached)" once the program has changed. It
// knows nothing of what a subprocess builds, but it does note the files that a test looks
// at, and of a directory the size and time of each file. It notes nothing before m.Run.
func watchSources(t testing.TB) {
	t.Helper()
	if _, early := t.(*packageTB); early {
		return
	}
	if err := lookAtSources(); err != nil {
		t.Fatal(err)
	}
}

var lookAtSources = sync.OnceValue(func() error {
	s, err := sources()
	if err != nil {
		return err
	}
	for _, dir := range s.dirs {
		if _, err := os.ReadDir(dir); err != nil {
			return err
		}
	}
	for _, name := range []string{"go.mod", "go.sum"} {
		if _, err := os.Stat(filepath.Join(s.root, name)); err != nil {
			return err
		}
	}
	return nil
})
