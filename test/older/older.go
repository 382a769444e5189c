// Package older has the released versions, for tests of upgrades and of what was promised.
package older

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/internal/filelock"
)

// untagged are the commits that count as released, although they have no tag.
var untagged = []string{"ebad5f3", "09001d7", "9b8aed42", "f45931dc"}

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
	each(t, func(int) bool { return true }, test)
}

// firstRolling is the place of the oldest release from which a cluster can be upgraded node by node.
var firstRolling = slices.Index(untagged, "f45931dc")

// EachRolling is Each for the releases that can be in one cluster with this version.
func EachRolling(t *testing.T, test func(*testing.T, Release)) {
	t.Helper()
	each(t, func(i int) bool { return i >= firstRolling }, test)
}

// EachStopped is Each for the other releases, whose clusters are upgraded with all nodes stopped.
func EachStopped(t *testing.T, test func(*testing.T, Release)) {
	t.Helper()
	each(t, func(i int) bool { return i < firstRolling }, test)
}

func each(t *testing.T, wanted func(place int) bool, test func(*testing.T, Release)) {
	t.Helper()
	root, names, err := history()
	must(t, err)
	for i, name := range names {
		if !wanted(i) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			r := Release{name, workDir(t, name), root}
			must(t, r.unpack())
			test(t, r)
		})
	}
}

// workDir returns an empty directory for a release, until the test ends. Unless another test is using it, it is
// the same each time, because Go's build cache knows a package by its path.
func workDir(t *testing.T, name string) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	shared := filepath.Join(cache, "trivet-releases", name)
	if err != nil || os.MkdirAll(shared, 0o755) != nil {
		return t.TempDir()
	}
	unlock, err := filelock.TryLock(shared)
	if err != nil {
		return t.TempDir()
	}
	dir := filepath.Join(shared, "source")
	t.Cleanup(func() {
		defer unlock()
		must(t, os.RemoveAll(dir))
	})
	must(t, errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o755))) // a test that was killed has left it
	return dir
}

// Unpack unpacks all releases below dir, the oldest first. Root is the directory of this version's source.
func Unpack(dir string) (root string, releases []Release, err error) {
	root, names, err := history()
	for _, name := range names {
		r := Release{name, filepath.Join(dir, name), root}
		if err := errors.Join(os.Mkdir(r.Dir, 0o700), r.unpack()); err != nil {
			return "", nil, err
		}
		releases = append(releases, r)
	}
	return root, releases, err
}

// Root returns the directory of this version's source.
func Root(t testing.TB) string {
	t.Helper()
	root, _, err := history()
	must(t, err)
	return root
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// history returns the directory of this version's source, and the names of the releases.
func history() (root string, names []string, err error) {
	if root, err = git("", "rev-parse", "--show-toplevel"); err != nil {
		return "", nil, fmt.Errorf("releases are taken from git's history, which is not here: %w\n%s", err, root)
	}
	tags, err := git(root, "tag", "--list", "--merged", "HEAD", "--sort", "version:refname", "v[0-9]*")
	if err != nil {
		return "", nil, fmt.Errorf("git tag: %w\n%s", err, tags)
	}
	return root, slices.Concat(untagged, strings.Fields(tags)), nil
}

func (r Release) unpack() error {
	if _, err := git(r.root, "rev-parse", "--verify", "--quiet", r.Name+"^{commit}"); err != nil {
		return fmt.Errorf("the release %s is not in the history here: this test needs a full clone, see git fetch --unshallow --tags", r.Name)
	}
	archive := filepath.Join(r.Dir, "source.tar")
	if out, err := git(r.root, "archive", "--output", archive, r.Name); err != nil {
		return fmt.Errorf("git archive %s: %w\n%s", r.Name, err, out)
	}
	if out, err := exec.Command("tar", "-xf", archive, "-C", r.Dir).CombinedOutput(); err != nil {
		return fmt.Errorf("unpack %s: %w\n%s", r.Name, err, out)
	}
	return nil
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
	must(t, r.Compile(program, bin))
	return bin
}

// Compile builds a program of the release into the file bin.
func (r Release) Compile(program, bin string) error {
	cmd := exec.Command("go", "build", "-o", bin, "./"+program)
	cmd.Dir = r.Dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build %s of %s: %w\n%s", program, r.Name, err, out)
	}
	return nil
}

// Add puts a program of this version's source into the release, to be built there.
func (r Release) Add(t testing.TB, program string) {
	t.Helper()
	must(t, r.Copy(program))
}

// Copy puts a package of this version's source into the release, in place of the one that it may have.
func (r Release) Copy(pkg string) error {
	if err := os.RemoveAll(filepath.Join(r.Dir, pkg)); err != nil {
		return err
	}
	return os.CopyFS(filepath.Join(r.Dir, pkg), os.DirFS(filepath.Join(r.root, pkg)))
}
