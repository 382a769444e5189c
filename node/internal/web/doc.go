// Package web is a node's HTTP side, for probes, metrics and people: a [Server] that shows
// what the functions in its [Options] return, and [Metrics], which collects what the
// libraries measure.
//
// The invariant: /livez says only that the process serves. A node that has lost its leader
// or lags is not ready, but alive: a restart would make it worse.
package web
