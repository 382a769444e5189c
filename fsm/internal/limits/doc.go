// Package limits decides how much a request may do: its work, its memory, the size of its replies, and
// whether it may add data while the disk or the memory is full.
//
// A [Budget] is the one place that counts a request's steps and memory. Commands tell it what they are
// about to do, and at a limit it panics with [Exceeded], which the caller recovers to roll the request
// back. A [Shortage] judges a finished request by its [Activity] and its [Permit].
//
// The invariant: every decision follows from the log alone, so all nodes end the same requests. For the
// same reason no number here can change without a new level.
package limits
