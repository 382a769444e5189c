//go:build history

package promises

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const apidiff = "golang.org/x/exp/cmd/apidiff@v0.0.0-20261113113407-e3970619a1a4"

// importable are the directories with packages that others can import: this module, and
// what is no program in the other modules outside test. Each has the least size of its
// declarations, in bytes as apidiff writes them.
var importable = map[string]int{".": 200_000, "deploy/e2e/load": 2000}

// unpromised matches what apidiff says of the tests' packages and of the program's, and
// of the one constant that is meant to grow.
var unpromised = regexp.MustCompile(`^(\./|package ` + module + `/)(test/|cmd/trivet[.:])|^\./fsm\.NewestLevel: value changed`)

// incompatible returns the changes of exported Go names that could break a program.
func incompatible(t *testing.T, before, now *version) set {
	bin := t.TempDir()
	t.Setenv("GOBIN", bin)
	output(t, "", "go", "install", apidiff)
	tool := filepath.Join(bin, "apidiff")
	changes := set{}
	for dir, least := range importable {
		var files []string
		for _, v := range []*version{before, now} {
			file := filepath.Join(t.TempDir(), "api")
			output(t, filepath.Join(v.dir, dir), tool, "-m", "-w", file, path.Join(module, dir))
			written, err := os.Stat(file)
			if err != nil {
				t.Fatal(err)
			}
			plausible(t, v, "bytes of declarations below "+dir, int(written.Size()), least)
			files = append(files, file)
		}
		for line := range strings.Lines(output(t, "", tool, "-m", "-incompatible", files[0], files[1])) {
			if change := strings.TrimPrefix(strings.TrimSpace(line), "- "); !unpromised.MatchString(change) {
				changes[change] = true
			}
		}
	}
	return changes
}
