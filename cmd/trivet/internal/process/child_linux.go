package process

import "syscall"

// ChildAttributes puts a child in its own process group. Ctrl-C then reaches only this process,
// which stops its children in order. If this process is killed, they get SIGTERM.
func ChildAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
}
