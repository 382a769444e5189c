package lua

import (
	"reflect"

	"github.com/yuin/gopher-lua/ast"
)

// uses says how a chunk uses its variables. It goes by names, whatever their scope. The
// rewriter leaves out charges for variables that certainly hold a number, such as that of
// a numeric for which nothing assigns to.
type uses struct {
	assigned map[string]bool // names of variables that are assigned to
	arg      bool            // the name arg occurs
	depth    int
}

// look goes through a chunk. It stops where that nests too deep, as the rewriter refuses such
// a chunk.
func (u *uses) look(chunk []ast.Stmt) {
	u.assigned = map[string]bool{}
	u.visit(reflect.ValueOf(chunk))
}

// visit goes through a part of the syntax tree. It finds what is below by reflection, so
// no kind of node can be forgotten.
func (u *uses) visit(v reflect.Value) {
	switch v.Kind() {
	case reflect.Interface:
		u.visit(v.Elem())
	case reflect.Slice:
		for i := range v.Len() {
			u.visit(v.Index(i))
		}
	case reflect.Pointer:
		if u.depth++; !v.IsNil() && u.depth <= 2*maxNesting {
			u.node(v)
		}
		u.depth--
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.IsExported() && !f.Anonymous {
				u.visit(v.Field(i))
			}
		}
	}
}

func (u *uses) node(v reflect.Value) {
	switch node := v.Interface().(type) {
	case *ast.AssignStmt:
		for _, e := range node.Lhs {
			u.assign(e)
		}
	case *ast.FuncDefStmt:
		u.assign(node.Name.Func)
	case *ast.IdentExpr:
		u.arg = u.arg || node.Value == "arg"
	case *ast.StringConcatOpExpr: // long ones nest to the right
		u.visit(reflect.ValueOf(operandsOf(node)))
		return
	}
	u.visit(v.Elem())
}

func (u *uses) assign(e ast.Expr) {
	if x, ok := e.(*ast.IdentExpr); ok {
		u.assigned[x.Value] = true
	}
}
