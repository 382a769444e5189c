//go:build !linux

package disk

// direct is nothing here: all writes go through the kernel's cache.
const direct = 0
