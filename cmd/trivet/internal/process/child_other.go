//go:build !linux && !windows

package process

import "syscall"

// ChildAttributes puts a child in its own process group. Ctrl-C then reaches only this process,
// which stops its children in order.
func ChildAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
