//go:build !unix

package process

import "errors"

// Reexec always fails, because this system has no exec.
func Reexec([]string) error { return errors.New("restart it manually: this system has no exec") }
