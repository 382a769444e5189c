// Package lua runs Lua 5.1 scripts as Redis does, on gopher-lua. DESIGN.md has the reasons.
//
// A [Program] is a compiled script. A [Machine] runs it and returns its reply, and a [Host] runs
// the commands that it calls. A [Library] has functions, which a machine can call.
//
// The invariant: a run depends only on the script, its arguments and the host's answers. There is
// no clock, no random seed but the host's, no address of anything in memory and no order of a Go
// map. Work is counted and not timed, so a script that takes too much ends at the same instruction
// on every node.
//
// Machines may run a program at the same time. What runs share, such as the tables of libraries,
// never changes once it is built.
package lua
