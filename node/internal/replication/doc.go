// Package replication speaks Redis's replication protocol in both directions. A Feeder serves the external
// replicas of one node, and a Follower, on the leader, puts a primary's stream into the log.
//
// What has to survive a node is in the replicated state: the IDs and offsets of both streams, and how the link
// is doing. This package holds only connections and buffers. Nothing in it may delay the log.
package replication
