// Package exec is what a command runs in: the [Tx] that it gets, and the [Store] behind that.
//
// A [Family] has the code of related commands, and [Register] joins it with the rows of package spec. A
// command reads and writes keys through its Tx, which also expires them, sends notifications, wakes
// blocked clients and feeds replicas. The Tx is its limits.Budget, too.
//
// The invariant: a read changes nothing, so any number of them may run side by side. Whatever a write
// changes is restored by [Store.Rollback], or dropped from the [Outbox].
package exec
