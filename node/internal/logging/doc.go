// Package logging has libraries with log interfaces of their own write to the node's
// [log/slog.Logger]: [HCLog] for raft and autopilot, [Lines] for those that print text,
// such as memberlist.
package logging
