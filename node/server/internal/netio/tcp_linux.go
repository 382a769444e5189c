package netio

import (
	"cmp"
	"encoding/binary"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A tcpSocket asks the kernel about a TCP connection. It is not safe for concurrent use.
type tcpSocket struct {
	raw     syscall.RawConn
	sentFIN bool

	// Each reply to a pop calls closing, so that allocates nothing.
	poll   func(fd uintptr)
	polled unix.PollFd
}

// closing reports whether either side has begun to close the connection. It is cheaper than state.
func (s *tcpSocket) closing() bool {
	if s.poll == nil {
		s.poll = func(fd uintptr) {
			s.polled = unix.PollFd{Fd: int32(fd), Events: unix.POLLRDHUP}
			var noWait unix.Timespec
			unix.RawSyscall6(unix.SYS_PPOLL, uintptr(unsafe.Pointer(&s.polled)), 1, uintptr(unsafe.Pointer(&noWait)), 0, 0, 0)
		}
	}
	return s.raw.Control(s.poll) == nil && (s.sentFIN || s.polled.Revents&(unix.POLLRDHUP|unix.POLLHUP) != 0)
}

func (s *tcpSocket) control(f func(fd int) error) (err error) {
	failed := s.raw.Control(func(fd uintptr) { err = f(int(fd)) })
	return cmp.Or(failed, err)
}

// unacked returns how many written bytes the peer has not acknowledged. A reset empties the queue,
// but leaves this count and that of unsent as they were.
func (s *tcpSocket) unacked() (int, error) { return s.queued(unix.SIOCOUTQ) }

// unsent returns how many of them have never been transmitted, or 0 if the kernel does not say.
func (s *tcpSocket) unsent() int {
	n, _ := s.queued(unix.SIOCOUTQNSD)
	return n
}

// unread returns how many bytes can be read, or 0 if the kernel does not say.
func (s *tcpSocket) unread() int {
	n, _ := s.queued(unix.SIOCINQ)
	return n
}

func (s *tcpSocket) queued(request uint) (int, error) {
	var n uint32
	err := s.control(func(fd int) (err error) {
		n, err = unix.IoctlGetUint32(fd, request)
		return err
	})
	if s.sentFIN && n > 0 {
		n-- // a FIN takes a sequence number
	}
	return int(n), err
}

// state returns that of a healthy connection if the kernel does not say.
func (s *tcpSocket) state() tcpState {
	state := tcpState{}
	s.control(func(fd int) error {
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		if err == nil {
			state = tcpState{
				ended:    info.State == unix.BPF_TCP_CLOSE,
				timedOut: info.Retransmits > 0,
			}
		}
		return err
	})
	return state
}

// gotFIN reports whether the peer sent a FIN before the connection ended. It discards unread input.
//
// Reads cannot tell, because they also return 0 once somebody has consumed the error of a reset.
// TCP_INQ can: with no input left it counts 1 after a FIN, and otherwise 0.
func (s *tcpSocket) gotFIN() (got bool) {
	s.control(func(fd int) error {
		if err := unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_INQ, 1); err != nil {
			return err
		}
		input, oob := make([]byte, 16<<10), make([]byte, unix.CmsgSpace(4))
		for failures := 0; failures < 2; { // the reset's error is reported once
			n, size, _, _, err := unix.Recvmsg(fd, input, oob, unix.MSG_DONTWAIT)
			if err != nil {
				failures++
			} else if n == 0 {
				messages, err := unix.ParseSocketControlMessage(oob[:size])
				got = len(messages) == 1 && len(messages[0].Data) == 4 && binary.NativeEndian.Uint32(messages[0].Data) == 1
				return err
			}
		}
		return nil
	})
	return got
}

// closeWrite sends a FIN, unless the connection has ended.
func (s *tcpSocket) closeWrite() {
	if !s.sentFIN {
		s.sentFIN = s.control(func(fd int) error { return unix.Shutdown(fd, unix.SHUT_WR) }) == nil
	}
}

// limitUnsent has writes wait while so many bytes are not transmitted yet. It may be called at any time.
func (s *tcpSocket) limitUnsent(bytes int) {
	s.control(func(fd int) error { return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, bytes) })
}

// discardOnClose makes the last close reset the connection and drop what is queued.
func (s *tcpSocket) discardOnClose() {
	s.control(func(fd int) error {
		return unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
	})
}
