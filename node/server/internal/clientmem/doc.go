// Package clientmem has clients wait for memory, so that none can take the node down. Package budget decides whose turn
// it is; this one knows what a connection holds.
//
// A node has one [Pool], which also limits the number of connections, and ends clients that stall while others wait.
// Each connection has a [Client], which admits its requests, counts its open [Transaction], and moves both to the spool
// while they arrive if memory is short.
//
// The invariant: a client that keeps sending or reading is never ended for others. node/server/DESIGN.md has the reasons.
package clientmem
