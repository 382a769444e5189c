// Package helmhook does the work of the Helm chart's hooks: the steps that depend on the state
// of the running cluster, which templates cannot look at.
//
// [Release.Prepare] runs before an install, upgrade or rollback. [Release.RestoreOnce] loads a
// backup into a new cluster. [CheckScale] runs before a scale-down, and [Trim] after it. A [Guard]
// runs in a node's pod before it stops. DESIGN.md explains how rollouts keep the quorum.
//
// Every step is idempotent, because Helm and GitOps tools may run a hook any number of times.
package helmhook
