//go:build !linux

package disk

import "os"

// Reserve does nothing: only Linux can allocate blocks behind the end of a file.
func Reserve(string, int64, int64) error { return nil }

// Reserved reports false; see reserved.
func Reserved(string) bool { return false }

// reserved reports false, because there is no telling whether preallocation guarantees anything.
func reserved(*os.File) bool { return false }
