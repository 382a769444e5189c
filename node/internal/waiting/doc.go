// Package waiting wakes this node's blocked clients.
//
// Most of them wait in the replicated state, which serves them or gives them a turn, and [Clients] only passes on its
// notices. The others are woken from this node's own state when their keys have something: XREAD, which takes nothing
// from anybody, and any command that the state has not accepted.
//
// The package knows neither the node nor the server.
package waiting
