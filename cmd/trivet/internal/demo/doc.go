// Package demo is `trivet demo`: it runs three nodes as child processes on loopback, and prints their
// roles as they change.
//
// The nodes are ordinary `trivet serve` processes, so killing one shows a real failover. [Run] restarts
// it, and stops all of them before it returns.
package demo
