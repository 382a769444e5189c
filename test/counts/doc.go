// Package counts counts what an operation costs the leader of three real nodes. Counts repeat where times do not.
// See test/bench/README.md.
package counts
