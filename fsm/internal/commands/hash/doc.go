// Package hash has the commands on hashes.
package hash
