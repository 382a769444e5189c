//go:build !linux

package netio

import "net"

// Cork does nothing here: the end of the stream follows in a packet of its own.
func Cork(net.Conn) {}
