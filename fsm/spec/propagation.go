package spec

// A Propagation says what a write adds to the replication stream that a Redis or a standby follows. The
// stream must make sense to Redis 7.2, at a later time and with other random numbers.
type Propagation uint8

// The ways to propagate. The zero value is for commands that do not go through the log.
const (
	// Verbatim sends the command itself, if it has changed a key.
	Verbatim Propagation = 1 + iota
	// Always sends the command itself, unless it has failed.
	Always
	// Rewritten sends other commands with the same effect, as the Rewrite of its handler says.
	Rewritten
	// Indirect sends nothing for the command itself. What it runs, such as a script's calls, propagates.
	Indirect
)
