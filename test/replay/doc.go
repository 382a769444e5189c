// Package replay runs recorded requests of queue libraries as Go benchmarks, whose CPU time
// and allocations repeat far better than the rates of a cluster. See test/bench/README.md.
package replay
