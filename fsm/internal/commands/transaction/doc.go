// Package transaction has the internal commands that a node puts around those of its clients.
//
// A transaction needs only WATCH and SELECT from them, since a group is applied without interleaving.
//
// What a client pops is gone from its key before the reply has reached the client. So the state keeps the
// elements until the client's node says that they were delivered. If they were not, or the node is lost,
// they return to the end of the key from which they came.
package transaction
