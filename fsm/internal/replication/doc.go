// Package replication has what the state knows of Redis's replication protocol: the [Feed] that
// external replicas follow, the [Recorder] that encodes an entry's effects for it, and the [Link] to a
// primary that the cluster follows.
//
// The feed's ID and offset are replicated. So all nodes must record the same bytes, and a replica can
// resume at any of them.
package replication
