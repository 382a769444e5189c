//go:build !linux

package orphan

import "syscall"

// Prevent returns no attributes: only Linux can kill a process when its parent ends.
func Prevent() *syscall.SysProcAttr { return nil }
