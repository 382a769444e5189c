//go:build !unix

package filelock

// Lock does nothing here.
func Lock(string) (unlock func(), err error) { return func() {}, nil }
