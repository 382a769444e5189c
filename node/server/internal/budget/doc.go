// Package budget shares a node's memory for clients among them. Those for whom there is none wait in turn.
//
// Each client has an [Account] with the [Budget]. All accounts but one keep within the limit together.
// That one has the overdraft: it may grow by any amount and never waits, so it can always finish, whatever
// the others hold while they wait. When it fits again, the overdraft goes to whoever has waited longest.
//
// A [Forecast] guesses the size of replies that must have their memory before they exist.
package budget
