// Package admission decides who may add to a cluster or a database that is full, or to a queue at its limit.
//
// A retry has the same bytes as a new job, so only the sender tells them apart. A node has one [Controller], each
// connection has a [Client] with a [Role], and each group of writes has a [Ticket]. The decision goes into the log as
// the flags of an fsm.Group. The state rolls back what they do not permit, and the ticket then refuses that, or has it
// wait and sends it again.
//
// The invariant: only a Producer is ever refused space for its data, and no decision depends on a key's name or on a payload.
package admission
