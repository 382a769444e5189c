// Package counters owns what a server counts: sessions write to it, and INFO and the metrics read it.
//
// All methods may be called from many goroutines. Counters are atomic, so they are not consistent with each other.
package counters
