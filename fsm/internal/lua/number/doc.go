// Package number converts numbers as Lua 5.1 does on x86, where it leaves that to C: to text
// and back, and to integers. The results are the same on all architectures.
package number
