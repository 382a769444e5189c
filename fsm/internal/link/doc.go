// Package link has the commands of replication: those that keep the feed for external replicas on, and those
// by which a cluster follows a primary, which is a Redis or another cluster.
//
// The leader holds the connection, and puts what it receives into the log. The offset advances in the same
// step as the data, so any leader can resume.
package link
