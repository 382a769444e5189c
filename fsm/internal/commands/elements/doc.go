// Package elements has what hashes, sets and sorted sets do alike: pages of a scan, random members, and the
// name of the encoding that Redis would use.
package elements
