//go:build unix

package filelock

import (
	"os"
	"syscall"
)

// Lock waits until nobody else, in any process, has locked a directory. That writes
// nothing, and the lock ends with its process at the latest.
func Lock(dir string) (unlock func(), err error) { return flock(dir, syscall.LOCK_EX) }

// TryLock is Lock, but fails if it would have to wait.
func TryLock(dir string) (unlock func(), err error) {
	return flock(dir, syscall.LOCK_EX|syscall.LOCK_NB)
}

func flock(dir string, how int) (unlock func(), err error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	for err = syscall.EINTR; err == syscall.EINTR; {
		err = syscall.Flock(int(f.Fd()), how)
	}
	if err != nil {
		f.Close()
		return nil, os.NewSyscallError("flock", err)
	}
	return func() { f.Close() }, nil
}
