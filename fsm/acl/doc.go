// Package acl has the users, their rules, and the check of a command against them.
//
// A user's rules are kept in the order in which they were given, and the last one that matches a
// command decides. So the package does not need to know the commands. Rules from a client are
// checked against the names that the caller knows. Rules from the log are not, as a newer version
// may have written them.
//
// A selector may be confined to some [Databases]. A command's [Reach] says which ones it needs, and the
// channel of a keyspace notification belongs to its database.
//
// Values are immutable once they are in [Users]. The package does no I/O and has no clock.
package acl
