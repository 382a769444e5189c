//go:build !unix

package filelock

import "errors"

// Lock does nothing here.
func Lock(string) (unlock func(), err error) { return func() {}, nil }

// TryLock always fails here.
func TryLock(string) (unlock func(), err error) { return nil, errors.ErrUnsupported }
