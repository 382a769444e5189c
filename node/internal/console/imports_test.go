package console

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// importOf finds the modules that a script imports or re-exports.
var importOf = regexp.MustCompile(`(?m)(?:^(?:import|export)\b[^'"();]*|\bimport\(\s*)['"](\.[^'"]*|/console/[^'"]*)['"]`)

// The page's modules have no import cycle, and app.js reaches all of them.
func TestModulesHaveNoCycle(t *testing.T) {
	files, done := os.DirFS("page"), map[string]bool{}
	var visit func(name string, chain []string)
	visit = func(name string, chain []string) {
		if i := slices.Index(chain, name); i >= 0 {
			t.Errorf("import cycle: %s -> %s", strings.Join(chain[i:], " -> "), name)
		}
		if done[name] {
			return
		}
		done[name] = true
		source, err := fs.ReadFile(files, name)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range importOf.FindAllStringSubmatch(string(source), -1) {
			next, absolute := strings.CutPrefix(match[1], "/console/")
			if !absolute {
				next = path.Join(path.Dir(name), next)
			}
			visit(next, append(chain, name))
		}
	}
	visit("app.js", nil)
	err := fs.WalkDir(files, ".", func(name string, _ fs.DirEntry, err error) error {
		if path.Ext(name) == ".js" && path.Dir(name) != "vendor" && !done[name] {
			t.Errorf("nothing imports %s", name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
