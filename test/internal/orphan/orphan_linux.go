package orphan

import "syscall"

// Prevent returns the attributes of a process that the kernel kills when its parent ends.
func Prevent() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
