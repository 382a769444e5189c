// Package keyspace stores keys and their values: the databases, their deadlines and sizes, the undo log,
// frozen views, and eviction to disk. It knows no command.
//
// A [Keyspace] has a [DB] for each database, which maps keys to an [Object]. All writes go through the
// Keyspace, which copies what a [View] or a [Savepoint] still needs.
//
// The invariant: what a caller can see of keys, their order and their sizes depends on the writes alone,
// and not on freezes, savepoints or what is cold.
package keyspace
