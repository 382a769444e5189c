// Package jobs connects package node/queues, which knows the job libraries, to a cluster.
//
// A [Session] is one connection that follows a follower's redirect to the leader.
package jobs
