// Package operator has the commands about the node and the cluster rather than the data: RAFT, backups, snapshots,
// SHUTDOWN and FAILOVER, both ends of Redis's replication, and the cluster as CLUSTER and SENTINEL describe it.
//
// A [Service] is what the commands need of a server, and a [Session] adds one client. They see its session only
// as a [Conn], and the node only as a backend.Backend. The server has checked arity and permissions.
package operator
