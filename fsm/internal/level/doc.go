// Package level names everything that depends on the cluster's level.
//
// The level is a feature gate: new behaviour stays off until every member supports it. The leader
// raises the level through the log, so an entry is always applied at the level that it was written
// for, also when the log is replayed. Code asks for a [Feature], and only this package compares levels
// with constants.
//
// The invariant: what happens at a released level never changes. So features are never moved or
// removed, and neither is the code for their absence.
package level

//go:generate go test -run TestDocs -rewrite
