package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// seedable are the names of the packages called rand that leave the seed to their caller.
var seedable = []string{"New", "NewPCG", "NewChaCha8", "NewSource", "NewZipf", "Rand", "PCG", "ChaCha8", "Source", "Zipf"}

// unseeded returns the uses of rand in a file that no seed can repeat.
func unseeded(f *ast.File) (uses []*ast.SelectorExpr) {
	ast.Inspect(f, func(n ast.Node) bool {
		if use, ok := n.(*ast.SelectorExpr); ok {
			if of, ok := use.X.(*ast.Ident); ok && of.Name == "rand" && !slices.Contains(seedable, use.Sel.Name) {
				uses = append(uses, use)
			}
		}
		return true
	})
	return uses
}

// TestSeeds wants every random choice of a test to come from a seed, so that a failure can be
// repeated. The keys of test certificates are no choice.
func TestSeeds(t *testing.T) {
	for _, f := range files(t) {
		if !f.test && !strings.HasPrefix(f.dir, "test/") || f.dir == "test/certs" {
			continue
		}
		set := token.NewFileSet()
		parsed, err := parser.ParseFile(set, filepath.Join(root, f.path), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, use := range unseeded(parsed) {
			t.Errorf("%s:%d: rand.%s has no seed: use random.New(t)", f.path, set.Position(use.Pos()).Line, use.Sel.Name)
		}
	}
}

func TestUnseeded(t *testing.T) {
	const source = "package p; var a, b, c = rand.IntN(3), rand.New(rand.NewPCG(1, 2)), h.rand.IntN(3)"
	parsed, err := parser.ParseFile(token.NewFileSet(), "", source, 0)
	if err != nil {
		t.Fatal(err)
	}
	if uses := unseeded(parsed); len(uses) != 1 || uses[0].Sel.Name != "IntN" {
		t.Errorf("found %v", uses)
	}
}
