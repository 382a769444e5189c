// Package peerauth protects the peer and gossip ports of a cluster that has a password but no peer
// secret, which is allowed only on loopback. Nodes derive their secrets from the passwords.
// DESIGN.md has the reasons.
//
// The invariant: a node gives up a secret only after every member has saved another one that this
// node has too, so no order of restarts separates the members.
package peerauth
