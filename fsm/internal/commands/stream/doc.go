// Package stream has the commands on streams.
package stream
