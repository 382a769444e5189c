// Package settings has the values of CONFIG SET, which are the same on all nodes, and their parsers.
//
// A [Settings] is immutable, so reads and snapshots share it, and a change shows as another pointer.
package settings
