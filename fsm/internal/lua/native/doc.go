// Package native is what the library functions of scripts are written with.
//
// A [Call] has the arguments of one call, as C's luaL_check functions have them, and raises
// Lua's errors. [Work] counts what the run may still do. The invariant: a function charges
// for its work before it takes memory or begins a loop, the same steps on every node.
//
// The package also reads what gopher-lua keeps to itself, see inside.go.
package native
