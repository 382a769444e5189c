// Package offline opens a backup without a cluster. Like a node, it keeps what does not fit into memory on disk.
package offline
