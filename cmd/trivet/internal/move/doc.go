// Package move brings data into a cluster and moves the writes between servers: import, follow, verify, cutover,
// promote and restore.
//
// Each command that changes something first looks at its sides (facts.go, rights.go), and returns a change.Plan
// or refuses. What it reports, it has observed (observe.go). DESIGN.md explains the order of a cutover's steps.
package move
