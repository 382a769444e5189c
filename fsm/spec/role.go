package spec

import (
	"bytes"

	"github.com/trivetdb/trivet/resp"
)

// A Memory says how much memory a command needs while it runs, besides its reply. It decides which
// requests end at work-memory, so a row's Memory only changes with a level.
type Memory uint8

// The classes of memory use. The zero value is for commands that the state machine does not run.
const (
	// Builds is right for most commands: they may allocate for each step of work.
	Builds Memory = 1 + iota
	// Seeks is for commands most of whose steps are cache misses.
	Seeks
	// Scans is for commands that only search, or drop what they pass.
	Scans
)

// A Role says what a write does to queues. If the disk or the memory is full, that decides whether it
// counts as a producer's or a worker's. A row's Role only changes with a level.
type Role uint8

// The roles. The zero value is for commands that are no writes.
const (
	// Measured is right for most writes: they are judged by how they change the lengths of containers.
	Measured Role = 1 + iota
	// RemovesMembers is Measured, and does nothing but remove members of a sorted set.
	RemovesMembers
	// AddsNames adds members to a set, which are no jobs.
	AddsNames
	// AddsScored adds members to a sorted set: names if they are short, else jobs.
	AddsScored
	// AddsEntry adds an entry to a stream.
	AddsEntry
	// AddsJob adds a job that may be delayed.
	AddsJob
	// StoresString stores a string without a time to live.
	StoresString
	// SetsString is StoresString, unless an option gives or keeps a time to live.
	SetsString
	// Settles finishes as many jobs as its reply says.
	Settles
	// Claims takes or finishes a job unless its reply is an empty list.
	Claims
)

// Expires reports whether the command only gives a key a time to live.
func (r *Row) Expires() bool { return r.Name == "EXPIRE" || r.Name == "PEXPIRE" }

// Takes reports whether the command is one with which workers take jobs from a list, a sorted set or a stream.
func (r *Row) Takes() bool {
	queue := r.Group == List || r.Group == SortedSet || r.Group == Queue
	return r.Role == Claims || r.Pops || queue && len(r.Uses) > 0 && r.Uses[0] == takes
}

// MayTake reports whether a command can take a job, or finish one by removing it. Rotating a list does neither.
func (r *Row) MayTake(args [][]byte) bool {
	if r.Flags&DenyOOM != 0 && r.Group == List && r.Takes() {
		return !bytes.Equal(args[1], args[2])
	}
	return r.Role == RemovesMembers || r.Role == Settles || r.Name == "LREM" || r.Takes()
}

// Taken returns how many jobs a command that MayTake has taken, as far as its reply shows. A list of them counts as one.
func (r *Row) Taken(reply *resp.Value) int {
	switch {
	case reply.Kind == resp.Integer:
		return int(reply.Int)
	case reply.Kind == resp.Bulk || len(reply.Elems) > 0:
		return 1
	}
	return 0
}
