// Package script has the commands that run Lua: EVAL, FCALL, and those that manage scripts and libraries.
//
// It is the host of package lua, and runs the commands that a script calls, with the permissions of its user.
// It finds them in the table of package exec, and imports no family for that.
package script
