package process

import "syscall"

// ChildAttributes puts a child in its own process group. Ctrl-C then reaches only this process,
// which stops its children in order.
func ChildAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}
