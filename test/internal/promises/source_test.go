//go:build history

package promises

import (
	"encoding/json"
	"go/ast"
	"go/constant"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const module = "github.com/trivetdb/trivet"

// A sourcePackage is a package of the program, with its types.
type sourcePackage struct {
	path  string
	files []*ast.File
	*types.Info
}

// load reads the packages of this module that the program consists of, each after those
// that it imports.
func load(t *testing.T, dir string) (all []sourcePackage) {
	t.Helper()
	compiled := map[string]string{}
	fset := token.NewFileSet()
	config := types.Config{Importer: importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(compiled[path])
	})}
	list := output(t, dir, "go", "list", "-deps", "-export", "-json=ImportPath,Dir,Export,GoFiles", "./cmd/trivet")
	for d := json.NewDecoder(strings.NewReader(list)); d.More(); {
		var listed struct {
			ImportPath, Dir, Export string
			GoFiles                 []string
		}
		if err := d.Decode(&listed); err != nil {
			t.Fatal(err)
		}
		compiled[listed.ImportPath] = listed.Export
		if !strings.HasPrefix(listed.ImportPath, module+"/") {
			continue
		}
		p := sourcePackage{path: listed.ImportPath, Info: &types.Info{
			Types: map[ast.Expr]types.TypeAndValue{}, Instances: map[*ast.Ident]types.Instance{},
			Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{},
		}}
		for _, name := range listed.GoFiles {
			f, err := parser.ParseFile(fset, filepath.Join(listed.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			p.files = append(p.files, f)
		}
		if _, err := config.Check(p.path, fset, p.files, p.Info); err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
	return all
}

// each visits all nodes of a type in the source of a version.
func each[N ast.Node](v *version, visit func(sourcePackage, N)) {
	for _, p := range v.source {
		for _, f := range p.files {
			within(f, func(n N) { visit(p, n) })
		}
	}
}

func within[N ast.Node](root ast.Node, visit func(N)) {
	for n := range ast.Preorder(root) {
		if n, ok := n.(N); ok {
			visit(n)
		}
	}
}

// text returns the value of a constant string, or "".
func (p sourcePackage) text(e ast.Expr) string {
	if v := p.Types[e].Value; v != nil && v.Kind() == constant.String {
		return constant.StringVal(v)
	}
	return ""
}

// callee returns the full name of what is called, such as os.Getenv, or "".
func (p sourcePackage) callee(call *ast.CallExpr) string {
	if f, ok := p.Uses[nameOf(call.Fun)].(*types.Func); ok {
		return f.Origin().FullName()
	}
	return ""
}

// nameOf returns the f of f, x.f and f[T], or nil.
func nameOf(e ast.Expr) *ast.Ident {
	switch e := e.(type) {
	case *ast.Ident:
		return e
	case *ast.SelectorExpr:
		return e.Sel
	case *ast.IndexExpr:
		return nameOf(e.X)
	case *ast.IndexListExpr:
		return nameOf(e.X)
	}
	return nil
}

// field returns what a literal gives to a field, or nil.
func field(literal *ast.CompositeLit, name string) ast.Expr {
	for _, e := range literal.Elts {
		if pair, ok := e.(*ast.KeyValueExpr); ok && types.ExprString(pair.Key) == name {
			return pair.Value
		}
	}
	return nil
}
