// Package older has the released versions, for tests of upgrades and of what was promised.
package older

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// untagged are the commits that count as released, although they have no tag.
var untagged = []string{"ebad5f3", "09001d7", "9b8aed42"}

// A Release is the source of a version.
type Release struct {
	Name string // a tag, or a commit
	Dir  string
	root string // of this version's source
}

// Each runs a subtest for each release, the oldest first: the commits that count as
// released, and the tags of versions in the history of HEAD. A subtest has the name of its
// release, and fails where the history is not there.
func Each(t *testing.T, test func(*testing.T, Release)) {
	t.Helper()
	root := Root(t)
	tags, err := git(root, "tag", "--list", "--merged", "HEAD", "--sort", "version:refname", "v[0-9]*")
	if err != nil {
		t.Fatalf("git tag: %v\n%s", err, tags)
	}
	for _, name := range slices.Concat(untagged, strings.Fields(tags)) {
		t.Run(name, func(t *testing.T) { test(t, unpack(t, root, name)) })
	}
}

// Root returns the directory of this version's source.
func Root(t testing.TB) string {
	t.Helper()
	root, err := git("", "rev-parse", "--show-toplevel")
	if err != nil {
		t.Fatalf("releases are taken from git's history, which is not here: %v\n%s", err, root)
	}
	return root
}

func unpack(t testing.TB, root, name string) Release {
	t.Helper()
	r := Release{name, t.TempDir(), root}
	if _, err := git(root, "rev-parse", "--verify", "--quiet", name+"^{commit}"); err != nil {
		t.Fatalf("the release %s is not in the history here: this test needs a full clone, see git fetch --unshallow --tags", name)
	}
	archive := filepath.Join(r.Dir, "source.tar")
	if out, err := git(root, "archive", "--output", archive, name); err != nil {
		t.Fatalf("git archive %s: %v\n%s", name, err, out)
	}
	if out, err := exec.Command("tar", "-xf", archive, "-C", r.Dir).CombinedOutput(); err != nil {
		t.Fatalf("unpack %s: %v\n%s", name, err, out)
	}
	return r
}

func git(dir string, args ...string) (string, error) {
	cmd := exec.Command("git", args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// Build builds a program of the release and returns its path.
func (r Release) Build(t testing.TB, program string) string {
	t.Helper()
	bin := filepath.Join(r.Dir, "bin", filepath.Base(program))
	cmd := exec.Command("go", "build", "-trimpath", "-o", bin, "./"+program) // the path changes, and is to cost no new build
	cmd.Dir = r.Dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build %s of %s: %v\n%s", program, r.Name, err, out)
	}
	return bin
}

// Add puts a program of this version's source into the release, to be built there.
func (r Release) Add(t testing.TB, program string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(r.root, program, "*.go"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no program in %s: %v", program, err)
	}
	if err := os.MkdirAll(filepath.Join(r.Dir, program), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		b, err := os.ReadFile(f)
		if err == nil {
			err = os.WriteFile(filepath.Join(r.Dir, program, filepath.Base(f)), b, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
