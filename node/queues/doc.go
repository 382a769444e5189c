// Package queues recognizes the queues of job libraries by their keys, reads their jobs, and
// retries, deletes and moves them. The console, the CLI and the metrics all use it.
//
// It is a client like any other: it only sends commands on one connection, so the user's ACL
// applies. A [Finder] finds queues, [Queue.Page] reads jobs, and a [Plan] changes them.
//
// A plan counts its jobs first and never touches others. Each job changes atomically. While it
// counts, its reviews find what else would happen, such as to the parents of flows, and warn or refuse.
//
// A node keeps the names of its queues in a [Catalog], so that a Finder need not scan its keys.
//
// Each library has an adapter in a file of its own; see libraries.go. test/libraries checks each adapter, and each
// script in the lua directory, against the library itself.
package queues
