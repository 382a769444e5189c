package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	levelName     = regexp.MustCompile(`^[lL]evel$`)
	levelConstant = regexp.MustCompile(`^Level(Bounds|Parts|Answers|Backlog|Guards)$`)
)

// levelChecks returns the places where code names a level, or compares one with a number other than 0.
func levelChecks(f *ast.File) (found []token.Pos) {
	isLevel := func(e ast.Expr) bool {
		if call, ok := e.(*ast.CallExpr); ok {
			e = call.Fun
		}
		if sel, ok := e.(*ast.SelectorExpr); ok {
			e = sel.Sel
		}
		id, ok := e.(*ast.Ident)
		return ok && levelName.MatchString(id.Name)
	}
	isNumber := func(e ast.Expr) bool {
		lit, ok := e.(*ast.BasicLit)
		return ok && lit.Kind == token.INT && lit.Value != "0"
	}
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Ident:
			if levelConstant.MatchString(n.Name) {
				found = append(found, n.Pos())
			}
		case *ast.BinaryExpr:
			compares := n.Op.Precedence() == token.EQL.Precedence()
			if compares && (isLevel(n.X) && isNumber(n.Y) || isLevel(n.Y) && isNumber(n.X)) {
				found = append(found, n.Pos())
			}
		}
		return true
	})
	return found
}

// TestLevels has code ask for a feature of package level, and never for a number.
func TestLevels(t *testing.T) {
	for _, f := range files(t) {
		otherLevel := f.path == "fsm/internal/lua/redis.go" // that of redis.log
		if f.test || otherLevel || f.dir == "fsm/internal/level" || f.path == "fsm/level.go" || strings.HasPrefix(f.dir, "test/") {
			continue
		}
		positions := token.NewFileSet()
		parsed, err := parser.ParseFile(positions, filepath.Join(root, f.path), nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, at := range levelChecks(parsed) {
			t.Errorf("%s:%d: ask for a feature instead of a level", f.path, positions.Position(at).Line)
		}
	}
}

func TestLevelChecks(t *testing.T) {
	for code, want := range map[string]int{
		"s.level >= 4": 1, "3 < b.Level()": 1, "n >= fsm.LevelBacklog": 1,
		"level.Bounds.On(s.level)": 0, "s.level == 0": 0, "s.level + 1": 0,
	} {
		parsed, err := parser.ParseFile(token.NewFileSet(), "", "package p; var _ = "+code, 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(levelChecks(parsed)); got != want {
			t.Errorf("%s: found %d", code, got)
		}
	}
}
