//go:build !long

package random

// Long reports whether the tests were built with the tag long.
const Long = false
