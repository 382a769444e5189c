package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// constants returns the declarations of constants below fsm, as "package name = value".
func constants(t *testing.T) map[string]bool {
	found := map[string]bool{}
	for _, f := range files(t) {
		if f.test || !strings.HasPrefix(f.path, "fsm/") {
			continue
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, f.path), nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(parsed) {
			d, ok := n.(*ast.GenDecl)
			if !ok || d.Tok != token.CONST {
				continue
			}
			for _, s := range d.Specs {
				v := s.(*ast.ValueSpec)
				for i, value := range v.Values {
					found[parsed.Name.Name+" "+v.Names[i].Name+" = "+types.ExprString(value)] = true
				}
			}
		}
	}
	return found
}

// TestFrozenConstants holds the numbers in place that decide a replicated result or a format, and that
// no recording reaches from both sides.
func TestFrozenConstants(t *testing.T) {
	text, err := os.ReadFile("testdata/frozen.txt")
	if err != nil {
		t.Fatal(err)
	}
	found := constants(t)
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' && !found[line] {
			t.Errorf("%s: this was released, so another value needs a new level", line)
		}
	}
}
