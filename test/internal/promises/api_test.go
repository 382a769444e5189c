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

// unpromised matches what apidiff says of the tests' packages and of the program's, of
// the one constant that is meant to grow, and of the members of fsm.Tx.
var unpromised = regexp.MustCompile(`^(\./|package ` + module + `/)(test/|cmd/trivet[.:])|^\./fsm\.NewestLevel: value changed|^\./fsm\.(\(\*Tx\)|Tx)\.`)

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
			if change := strings.TrimPrefix(strings.TrimSpace(line), "- "); !unpromised.MatchString(change) && !onlyMoved(change) && !onlyAliased(change) {
				changes[change] = true
			}
		}
	}
	for from, places := range moved {
		if _, err := os.Stat(filepath.Join(before.dir, from)); err != nil {
			continue // the release does not have the package
		}
		// The methods and fields behind the aliases are compared with the types' new places.
		old := filepath.Join(t.TempDir(), "api")
		output(t, before.dir, tool, "-w", old, path.Join(module, from))
		for _, to := range places {
			current, types := filepath.Join(t.TempDir(), "api"), aliasesOf(t, now, from, path.Base(to))
			output(t, now.dir, tool, "-w", current, path.Join(module, to))
			for line := range strings.Lines(output(t, "", tool, "-allow-internal", "-incompatible", old, current)) {
				change := strings.TrimPrefix(strings.TrimSpace(line), "- ")
				if full := "./" + from + "." + change; types[subject.FindString(change)] && !unpromised.MatchString(full) && !onlyMoved(full) && !onlyAliased(full) {
					changes[full] = true
				}
			}
		}
	}
	return changes
}

// subject matches the type that a change is about, as in T.Field and (*T).Method.
var subject = regexp.MustCompile(`\w+`)

// aliasesOf returns the types that the package in dir has as aliases of those in another.
func aliasesOf(t *testing.T, v *version, dir, other string) set {
	files, err := filepath.Glob(filepath.Join(v.dir, dir, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	alias, types := regexp.MustCompile(`(?m)^(?:type |\t)(\w+) += `+other+`\.`), set{}
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range alias.FindAllSubmatch(text, -1) {
			types[string(m[1])] = true
		}
	}
	plausible(t, v, "aliases of package "+other, len(types), 1)
	return types
}

// moved are the packages that have aliases for some or all of their types, with the new places. A program notices
// nothing, but apidiff takes a type in another package for another type.
var moved = map[string][]string{
	"fsm":          {"fsm/internal/exec", "fsm/internal/link", "fsm/internal/notify", "fsm/internal/replication", "fsm/internal/settings"},
	"node/appends": {"node/internal/consensus/appends"},
	"node/lead":    {"node/internal/consensus/lead"},
	"node/server":  {"node/internal/backend"},
}

// onlyMoved reports whether a change is from a type to the same one in its new place.
func onlyMoved(change string) bool {
	_, types, _ := strings.Cut(change, ": changed from ")
	was, is, ok := strings.Cut(types, " to ")
	concerned := false
	for from, places := range moved {
		concerned = concerned || strings.HasPrefix(change, "./"+from+".")
		for _, place := range append([]string{from}, places...) {
			concerned = concerned || strings.Contains(is, place+".")
			was, is = strings.ReplaceAll(was, module+"/"+place+".", ""), strings.ReplaceAll(is, module+"/"+place+".", "")
		}
	}
	return ok && concerned && was == is
}

// aliased spells the types that fsm has as aliases of those in fsm/spec as ebad5f3 does.
var aliased = strings.NewReplacer(
	module+"/fsm/spec.Row", "Spec", module+"/fsm.Spec", "Spec", module+"/fsm/spec.Flag", "Flag", module+"/fsm/spec.Keys", "Keys")

// onlyAliased reports whether a change is from a type to the one that it is an alias of.
func onlyAliased(change string) bool {
	_, types, _ := strings.Cut(change, ": changed from ")
	was, is, ok := strings.Cut(types, " to ")
	return ok && !strings.HasPrefix(change, "./fsm/spec.") && was != is && aliased.Replace(was) == aliased.Replace(is)
}

func TestOnlyAliased(t *testing.T) {
	for change, want := range map[string]bool{
		"./fsm.Read: changed from Flag to " + module + "/fsm/spec.Flag":             true,
		"./fsm.Read: changed from Flag to " + module + "/fsm/spec.Keys":             false,
		"./fsm.Command.Group: changed from string to " + module + "/fsm/spec.Group": false,
		"./fsm.Read: removed": false,
	} {
		if onlyAliased(change) != want {
			t.Errorf("%s: got %v", change, !want)
		}
	}
}

func TestOnlyMoved(t *testing.T) {
	const old, now = module + "/node/lead.", module + "/node/internal/consensus/lead."
	for change, want := range map[string]bool{
		"./node/lead.Leader: changed from Leader to " + now + "Leader":                         true,
		"./node/lead.Leader: changed from Leader to " + now + "Tracker":                        false,
		"./node/lead.Leader: removed":                                                          false,
		"./node/waiting.C.F: changed from func(" + old + "Leader) to func(" + now + "Leader)":  true,
		"./node/waiting.C.F: changed from func(" + old + "Leader) to func(*" + now + "Leader)": false,
		"./resp.F: changed from func() *T to func() *T":                                        false,
	} {
		if onlyMoved(change) != want {
			t.Errorf("%s: got %v", change, !want)
		}
	}
}
