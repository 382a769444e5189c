// Package archive keeps a continuous archive of a cluster, and rebuilds the data of any second from it. DESIGN.md has
// the format.
package archive
