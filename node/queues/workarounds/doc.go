// Package workarounds has the two things that a library needs from the server, and that no rule for all clients gives it.
// Each file says what would be lost without it. None of them decides who may add a job.
package workarounds
