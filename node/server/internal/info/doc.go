// Package info reports on a server: INFO, MEMORY and the Prometheus metrics of commands and clients.
//
// A [Reporter] reads the server's counters and the node's status.
package info
