// Package set has the commands on sets.
package set
