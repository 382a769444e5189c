// Package waiting lets clients wait for what comes to keys, first come first served
// across all nodes.
//
// [Waiters] has this node's clients in blocking commands such as BLPOP and
// XREADGROUP, and reports them to the leader. There a [Dispatcher] keeps a queue of
// tickets for each key, and wakes as many waiters as the key has elements. A wakeup
// is a hint: the client tries its command again, as a write like any other, and
// waits on where it finds nothing. So nothing that is said here has to be durable,
// and an idle waiter costs no log entry. A new leader gets all reports again.
//
// Clients in XREAD take nothing from each other. [StreamWaiters] wakes them from
// this node's own state, whoever leads. So does [Claimers] those in XREADGROUP with CLAIM, when
// an entry is released or has been pending for long enough.
//
// The package knows neither the node nor the server: what it needs of them comes
// with the configuration.
package waiting
