// Package str has the commands on strings, bitmaps and HyperLogLogs.
package str
