//go:build darwin || (linux && race)

package transport

import "syscall"

// The race detector knows of these calls that a write comes before the read of its bytes.

func readNow(fd uintptr, b []byte) (int, error) {
	n, err := syscall.Read(int(fd), b)
	return max(n, 0), err
}

func writeNow(fd uintptr, b []byte) (int, error) {
	n, err := syscall.Write(int(fd), b)
	return max(n, 0), err
}
