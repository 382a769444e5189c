//go:build !linux

package procs

import "time"

// used counts nothing, so the process keeps all cores.
func used() usage { return usage{at: time.Now()} }
