//go:build !linux && !darwin

package transport

import "net"

// TryWriter returns nil: on this system nothing is sent without blocking.
func TryWriter(net.Conn) func([][]byte) (int, error) { return nil }

// Direct returns the connection as it is.
func Direct(conn net.Conn) net.Conn { return conn }
