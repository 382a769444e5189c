package arch

import (
	"go/build"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// manual are the tests behind a build tag that no step of CI selects, with the reason.
var manual = map[string]string{
	"TestPowerChild": "it is the process that TestLosePower starts",
}

// A goTest is a call of go test in a script of CI.
type goTest struct {
	line      string
	packages  []string // directories from the root, which may end with /...
	tags      []string
	run, skip string // patterns for top-level tests
}

var (
	testCall  = regexp.MustCompile(`(?m)(?:^\t|\{ )(?:gotest|race|go test) .*`)
	shellWord = regexp.MustCompile(`'[^']*'|"[^"]*"|[^\s;]+`)
	braces    = regexp.MustCompile(`\{(.*)\}`)
)

// goTests returns the calls in a script that name their packages.
func goTests(script string) (calls []goTest) {
	for _, line := range testCall.FindAllString(script, -1) {
		c := goTest{line: strings.TrimLeft(line, "\t{ ")}
		before, _, _ := strings.Cut(c.line, " -args ")
		flag := ""
		for _, word := range shellWord.FindAllString(before, -1) {
			word = strings.Trim(word, `'"`)
			top, _, _ := strings.Cut(word, "/")
			switch {
			case flag == "-tags":
				c.tags = append(c.tags, strings.Split(word, ",")...)
			case flag == "-run":
				c.run = top
			case flag == "-skip":
				c.skip = top
			case word == "-race" || word == "race":
				c.tags = append(c.tags, "race")
			case strings.HasPrefix(word, "$(package_of "):
				c.packages = append(c.packages, "...")
			case strings.HasPrefix(word, "./"):
				c.packages = append(c.packages, expand(word[2:])...)
			}
			flag = word
		}
		if c.packages != nil && !strings.Contains(c.line, " -bench ") {
			calls = append(calls, c)
		}
	}
	return calls
}

// expand expands one pair of braces, as the shell does.
func expand(word string) (words []string) {
	choices := braces.FindStringSubmatch(word)
	if choices == nil {
		return []string{word}
	}
	for choice := range strings.SplitSeq(choices[1], ",") {
		words = append(words, strings.Replace(word, choices[0], choice, 1))
	}
	return words
}

// A testFunc is a top-level test.
type testFunc struct {
	file
	name   string
	tagged bool // it takes a build tag to compile it
}

var (
	testDecl  = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)\w*)\(\w+ \*testing\.[TF]\)`)
	buildLine = regexp.MustCompile(`(?m)^//go:build (.*)`)
	wantedTag = regexp.MustCompile(`(?:^|[ (])\w+`)
)

func testFuncs(t *testing.T) (found []testFunc) {
	for _, f := range files(t) {
		if !f.test {
			continue
		}
		text, tagged := read(t, filepath.Join(root, f.path)), false
		if constraint := buildLine.FindStringSubmatch(text); constraint != nil && !compiles(t, f, nil) {
			var tags []string
			for _, tag := range wantedTag.FindAllString(constraint[1], -1) {
				if tag = strings.TrimLeft(tag, " ("); !slices.Contains([]string{"darwin", "freebsd", "windows"}, tag) {
					tags = append(tags, tag)
				}
			}
			tagged = compiles(t, f, tags)
		}
		for _, decl := range testDecl.FindAllStringSubmatch(text, -1) {
			found = append(found, testFunc{f, decl[1], tagged})
		}
	}
	return found
}

// compiles reports whether CI's system builds a file with some tags.
func compiles(t *testing.T, f file, tags []string) bool {
	system := build.Context{GOOS: "linux", GOARCH: "amd64", Compiler: "gc", BuildTags: tags}
	ok, err := system.MatchFile(filepath.Join(root, f.dir), filepath.Base(f.path))
	if err != nil {
		t.Fatal(err)
	}
	return ok
}

// within reports whether a package pattern of the go command means a directory.
func within(pattern, dir string) bool {
	return matches([]string{pattern, strings.TrimSuffix(pattern, "/...")}, dir)
}

// selected returns the tests that a call runs.
func (c goTest) selected(t *testing.T, all []testFunc) (tests []testFunc) {
	run, skip := regexp.MustCompile(c.run), regexp.MustCompile(c.skip)
	built := map[string]bool{}
	for _, f := range all {
		if !slices.ContainsFunc(c.packages, func(p string) bool { return within(p, f.dir) }) || !run.MatchString(f.name) || c.skip != "" && skip.MatchString(f.name) {
			continue
		}
		if _, known := built[f.path]; !known {
			built[f.path] = compiles(t, f.file, c.tags)
		}
		if built[f.path] {
			tests = append(tests, f)
		}
	}
	return tests
}

// TestCISelects fails on a test that CI never runs, and on a package or a name in its scripts that selects nothing.
func TestCISelects(t *testing.T) {
	t.Parallel()
	all, runs := testFuncs(t), map[string]bool{}
	for _, c := range goTests(read(t, filepath.Join(root, ".ci/run")) + read(t, filepath.Join(root, ".ci/full")) + read(t, filepath.Join(root, ".ci/steps.sh"))) {
		tests := c.selected(t, all)
		for _, f := range tests {
			runs[f.path+f.name] = true
		}
		for _, p := range c.packages {
			if !slices.ContainsFunc(tests, func(f testFunc) bool { return within(p, f.dir) }) {
				t.Errorf("%s: no test of %s is selected", c.line, p)
			}
		}
		for choice := range strings.SplitSeq(c.run, "|") {
			if name, err := regexp.Compile(choice); err == nil && !slices.ContainsFunc(tests, func(f testFunc) bool { return name.MatchString(f.name) }) {
				t.Errorf("%s: %q selects no test", c.line, choice)
			}
		}
	}
	listed := map[string]bool{}
	for _, f := range all {
		if f.tagged && !runs[f.path+f.name] {
			if listed[f.name] = true; manual[f.name] == "" {
				t.Errorf("%s: no step of .ci/run or .ci/full selects %s; add it to one, or to manual with the reason", f.path, f.name)
			}
		}
	}
	for name := range manual {
		if !listed[name] {
			t.Errorf("%s is listed as manual, but CI runs it or it is gone", name)
		}
	}
}

// TestCIRunsItsSteps fails on a step that is defined and left out of its script's list.
func TestCIRunsItsSteps(t *testing.T) {
	for _, path := range []string{".ci/run", ".ci/full"} {
		script := read(t, filepath.Join(root, path))
		listed := strings.Fields(regexp.MustCompile(`(?m)^steps=\((.*)\)`).FindStringSubmatch(script)[1])
		for _, step := range regexp.MustCompile(`(?m)^step_(\w+)\(`).FindAllStringSubmatch(script, -1) {
			if !slices.Contains(listed, step[1]) {
				t.Errorf("%s: the step %s is not in steps", path, step[1])
			}
		}
	}
}
