// Package psync is the client's side of Redis's replication handshake: AUTH, REPLCONF, PSYNC, and the
// transfer of a snapshot. A link to a primary uses a [Conn], and an import uses [Fetch].
//
// It knows neither the format of the snapshot nor the commands that follow it. No read waits for
// longer than the connection's timeout.
package psync
