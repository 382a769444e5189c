//go:build !race

package transport

import (
	"syscall"
	"unsafe"
)

// readNow and writeNow are read(2) and write(2) for a socket that does not block; see Direct.
// With an error they return 0.
func readNow(fd uintptr, b []byte) (int, error)  { return callNow(syscall.SYS_READ, fd, b) }
func writeNow(fd uintptr, b []byte) (int, error) { return callNow(syscall.SYS_WRITE, fd, b) }

// maxNow bounds the bytes of one call, during which no garbage collection can begin or end.
const maxNow = 2 << 20

func callNow(call, fd uintptr, b []byte) (int, error) {
	n, _, errno := syscall.RawSyscall(call, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(min(len(b), maxNow)))
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
