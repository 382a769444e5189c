// Package geo has the commands on positions.
package geo
