//go:build !linux

package netio

import (
	"errors"
	"syscall"
)

// A tcpSocket knows nothing on this system, so bytes count as delivered once they are written.
type tcpSocket struct{ raw syscall.RawConn }

func (*tcpSocket) unacked() (int, error) { return 0, errors.ErrUnsupported }
func (*tcpSocket) unsent() int           { return 0 }
func (*tcpSocket) state() tcpState       { return tcpState{} }
func (*tcpSocket) closing() bool         { return false }
func (*tcpSocket) gotFIN() bool          { return false }
func (*tcpSocket) limitUnsent(int)       {}
func (*tcpSocket) closeWrite()           {}
func (*tcpSocket) discardOnClose()       {}
func (*tcpSocket) unread() int           { return 0 }
