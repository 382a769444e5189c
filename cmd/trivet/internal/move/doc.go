// Package move is the client's side of replication between a cluster and another server: it starts a link,
// compares both sides, and moves the writes from one to the other.
package move
