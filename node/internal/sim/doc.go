// Package sim runs whole clusters of real nodes in one process, on virtual time, with clients
// and faults that a seed draws, and checks that the cluster keeps its promises. No other
// package uses it, so all of it is in test files. Run runs one seed. See DESIGN.md.
//
// It uses only the exported methods of package node, and client connections.
package sim
