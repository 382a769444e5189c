// Package queues recognizes the queues of job libraries by their keys, reads their jobs, and
// retries, releases, deletes and moves them. The console, the CLI and the metrics all use it.
//
// It is a client like any other: it only sends commands on one connection, so the user's ACL
// applies. A [Finder] finds queues, Queue.Page reads jobs, and a [Plan] changes them.
//
// A plan counts its jobs first and never touches others. Each job changes atomically. While it
// counts, its reviews find what else would happen, such as to the parents of flows, and warn or refuse.
//
// A node keeps the names of its queues in a [Catalog], so that a Finder need not scan its keys.
//
// This package finds and measures queues, and keeps their metrics and history. The rest is in internal, where each
// part imports only those below it:
//
//	restore         brings back the jobs of an earlier state
//	action, catalog change jobs; know which queues there are
//	libraries       has an adapter for each library, in a package of its own
//	model           queues and jobs, and what an adapter has to provide
//	place, payload  read the keys that hold jobs; decode what is stored there
//	wire, message   send commands; word errors for the user
//
// Only an adapter names its library's keys. test/libraries checks each one, with its script, against the library itself.
package queues
