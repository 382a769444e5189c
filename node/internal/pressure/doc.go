// Package pressure measures the real heap, and frees memory when it grows too large. Limits in the log rest on
// estimates, and this covers one that is wrong.
//
// A [Gauge] tells the [Level]. [Views] has the frozen views that are being read, and a [Relief] ends them.
// All of it concerns one node, so nothing here may change a reply or the state. node/DESIGN.md has the reasons.
package pressure
