// Package process deals with the operating system on behalf of the whole process: [Reexec] restarts
// it in place, [RedactArgs] hides secrets from ps, [RelaxTimers] reduces its wakeups,
// [NotifySystemd] reports its state, and [ChildAttributes] ties its children to it.
//
// A node never calls it, because tests run many nodes in one process. Only package main does.
package process
