// Package queue has the commands on jobs with leases.
package queue
