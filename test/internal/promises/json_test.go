//go:build history

package promises

import (
	"cmp"
	"go/ast"
	"go/types"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// shapes returns the JSON documents of a version: the types that reach encoding/json,
// also through other functions, and those with tags for it. They are read from the source
// since no run shows them all: fields are left out when empty, and much goes between nodes.
func shapes(t *testing.T, v *version) (all []shape) {
	add := func(owner string, fill func(set)) {
		s := shape{strings.ReplaceAll(owner, module+"/", ""), set{}}
		if fill(s.fields); len(s.fields) > 0 {
			all = append(all, s)
		}
	}
	addType := func(function string, of types.Type) {
		owner, inner := function, element(of)
		if named, ok := inner.(*types.Named); ok {
			owner = named.String()
		}
		add(owner, func(s set) { addFields(s, "", inner, nil) })
	}
	addMap := func(p sourcePackage, function string, e ast.Expr) {
		literal, ok := e.(*ast.CompositeLit)
		if !ok {
			return
		}
		add(function, func(s set) {
			for _, e := range literal.Elts {
				if pair, ok := e.(*ast.KeyValueExpr); ok && p.text(pair.Key) != "" {
					addFields(s, "."+p.text(pair.Key), p.TypeOf(pair.Value), nil)
				}
			}
		})
	}

	sinks := findSinks(v)
	each(v, func(p sourcePackage, f *ast.FuncDecl) {
		function := p.Defs[f.Name].(*types.Func).FullName()
		within(f, func(call *ast.CallExpr) {
			callee := p.callee(call)
			for i, arg := range call.Args {
				if sinks[sink{callee, i}] {
					addType(function, p.TypeOf(arg))
					addMap(p, function, arg)
				}
			}
			if sinks[sink{callee, typeArguments}] {
				for of := range p.Instances[nameOf(call.Fun)].TypeArgs.Types() {
					addType(function, of)
				}
			}
		})
		// A map that is returned as any cannot be followed further.
		if results := f.Type.Results; results.NumFields() > 0 && types.IsInterface(p.TypeOf(results.List[0].Type)) {
			within(f, func(r *ast.ReturnStmt) {
				if len(r.Results) > 0 {
					addMap(p, function, r.Results[0])
				}
			})
		}
	})
	each(v, func(p sourcePackage, s *ast.TypeSpec) {
		if of := p.Defs[s.Name].Type(); strings.Contains(of.Underlying().String(), `json:\"`) {
			addType(p.path, of)
		}
	})

	fields := 0
	for _, s := range all {
		fields += len(s.fields)
	}
	plausible(t, v, "JSON fields", fields, 200)
	return all
}

// A sink is an argument of a function that ends up in encoding/json.
type sink struct {
	function string
	argument int
}

// typeArguments stands for all types with which a generic function is called.
const typeArguments = -1

func findSinks(v *version) map[sink]bool {
	sinks := map[sink]bool{
		{"encoding/json.Marshal", 0}: true, {"encoding/json.MarshalIndent", 0}: true, {"encoding/json.Unmarshal", 1}: true,
		{"(*encoding/json.Encoder).Encode", 0}: true, {"(*encoding/json.Decoder).Decode", 0}: true,
	}
	for known := 0; known < len(sinks); {
		known = len(sinks)
		each(v, func(p sourcePackage, decl *ast.FuncDecl) {
			f := p.Defs[decl.Name].(*types.Func)
			params := slices.Collect(f.Signature().Params().Variables())
			within(decl, func(call *ast.CallExpr) {
				callee := p.callee(call)
				for i, arg := range call.Args {
					if !sinks[sink{callee, i}] {
						continue
					}
					param, _ := p.Uses[nameOf(arg)].(*types.Var)
					if _, generic := element(p.TypeOf(arg)).(*types.TypeParam); generic {
						sinks[sink{f.FullName(), typeArguments}] = true
					} else if at := slices.Index(params, param); at >= 0 && types.IsInterface(param.Type()) {
						sinks[sink{f.FullName(), at}] = true
					}
				}
			})
		})
	}
	return sinks
}

// element returns what pointers, slices and maps hold in the end.
func element(of types.Type) types.Type {
	if holder, ok := types.Unalias(of).(interface{ Elem() types.Type }); ok {
		return element(holder.Elem())
	}
	return types.Unalias(of)
}

// addFields adds the paths of a value, such as ".members[].name" and ".members[].name is a string".
func addFields(to set, path string, of types.Type, above []types.Type) {
	if path != "" {
		to[path] = true
	}
	custom, _, _ := types.LookupFieldOrMethod(of, true, nil, "MarshalJSON")
	if custom != nil || slices.Contains(above, of) {
		return
	}
	above = append(above, of)
	switch u := of.Underlying().(type) {
	case *types.Basic:
		switch {
		case path == "":
		case u.Info()&types.IsString != 0:
			to[path+" is a string"] = true
		case u.Info()&types.IsNumeric != 0:
			to[path+" is a number"] = true
		case u.Info()&types.IsBoolean != 0:
			to[path+" is a boolean"] = true
		}
	case *types.Pointer:
		addFields(to, path, u.Elem(), above)
	case *types.Map:
		addFields(to, path+".*", u.Elem(), above)
	case interface{ Elem() types.Type }:
		addFields(to, path+"[]", u.Elem(), above)
	case *types.Struct:
		for i := range u.NumFields() {
			f, tag := u.Field(i), reflect.StructTag(u.Tag(i)).Get("json")
			name, _, _ := strings.Cut(tag, ",")
			_, isStruct := element(f.Type()).Underlying().(*types.Struct)
			switch {
			case tag == "-":
			case f.Embedded() && name == "" && isStruct:
				addFields(to, path, f.Type(), above)
			case f.Exported():
				addFields(to, path+"."+cmp.Or(name, f.Name()), f.Type(), above)
			}
		}
	}
}
