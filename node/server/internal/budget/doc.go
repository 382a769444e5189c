// Package budget shares a node's memory for clients among them. Those for whom there is none wait in turn.
//
// Each client has an [Account] with the [Budget]. All accounts but one keep within the limit together.
// That one has the overdraft: it may grow by any amount and never waits, so it can always finish, whatever
// the others hold while they wait. When it fits again, the overdraft goes to whoever has waited longest.
//
// Slow clients keep their memory for any time, so two things go beyond the limit: a small reserve for each size
// class, and a second overdraft, by which requests pass slow readers and pops pass slow uploads.
package budget
