package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/limits"
)

// Enqueues reports whether a command does nothing but add jobs to a list or stream.
func Enqueues(c *exec.Command) bool { return limits.Enqueues(c.Row) }

// Produces reports whether a command, sent outside a transaction or script, is a producer's: it
// enqueues, or stores a string without a time to live. A shortage refuses it unless Group.Worker is set.
func Produces(c *exec.Command, args [][]byte) bool { return limits.Produces(c.Row, args) }
