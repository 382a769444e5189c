// Package stats holds what a node counts and remembers of its clients' commands:
// how many there are a second ([Rates]), how long they take ([Histogram], [Latency],
// [SlowLog]), what ended in errors ([ErrorCodes]) and what was denied ([ACLLog]).
//
// Everything is bounded, whatever clients send. Zero values are ready for use, and all
// methods may be called from many goroutines.
package stats
