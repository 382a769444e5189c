// Package offline opens a backup without a cluster. Like a node, it keeps what does not fit into memory on disk.
// That can be the disk of a new node, whose first snapshot then refers to it.
package offline
