//go:build !race

package transport

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// readNow and writeNow are recv(2) and send(2) for a socket that does not block; see Direct. Unlike read(2)
// and write(2) they skip what the kernel does for files. With an error they return 0.
func readNow(fd uintptr, b []byte) (int, error)  { return callNow(unix.SYS_RECVFROM, fd, b) }
func writeNow(fd uintptr, b []byte) (int, error) { return callNow(unix.SYS_SENDTO, fd, b) }

// maxNow bounds the bytes of one call, during which no garbage collection can begin or end.
const maxNow = 2 << 20

func callNow(call, fd uintptr, b []byte) (int, error) {
	n, _, errno := syscall.RawSyscall6(call, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(min(len(b), maxNow)), 0, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
