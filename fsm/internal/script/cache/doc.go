// Package cache holds the Lua code that the state keeps: the [Scripts] for EVALSHA, and the [Libraries]
// of functions. Their sources are replicated. Compiled programs are not, so nothing may depend on
// whether a node has one.
package cache
