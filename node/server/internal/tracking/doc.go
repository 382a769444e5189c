// Package tracking knows which clients of this node keep copies of which keys (CLIENT
// TRACKING), and has them told when a key changes: [Table].
//
// Each node tells its own clients, as it applies what any client of any node wrote, so it
// does not matter who leads. The invariant: a client is told of a change before any
// client can read it. Names count whatever the database, as in Redis, except that a
// client hears nothing of databases that its user is kept from.
package tracking
