package peer

import (
	"bytes"
	"io"
	"net"
	"strings"
	"syscall"
	"time"
)

const relayHost = "127.0.0.2"

func atRelayHost(addr string) string { return strings.Replace(addr, "127.0.0.1", relayHost, 1) }

// Relay passes connections from one address to another, and delays their bytes in both directions.
func Relay(from, to string, delay time.Duration) (stop func(), err error) {
	l, err := net.Listen("tcp", from)
	if err != nil {
		return nil, err
	}
	go func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", to)
			if err != nil {
				in.Close()
				continue
			}
			go delayed(out, in, delay)
			go delayed(in, out, delay)
		}
	}()
	return func() { l.Close() }, nil
}

// delayed copies until src ends, and then closes dst.
func delayed(dst io.WriteCloser, src io.Reader, delay time.Duration) {
	type packet struct {
		data []byte
		due  time.Time
	}
	flying := make(chan packet, 1024)
	go func() {
		defer close(flying)
		for buf := make([]byte, 256<<10); ; {
			n, err := src.Read(buf)
			if err != nil {
				return
			}
			flying <- packet{bytes.Clone(buf[:n]), time.Now().Add(delay)}
		}
	}()
	defer dst.Close()
	for p := range flying {
		for time.Now().Before(p.due) { // Go's timers round up to a millisecond in an idle process
			left := syscall.NsecToTimespec(int64(time.Until(p.due)))
			_ = syscall.Nanosleep(&left, nil) // a signal only ends it early
		}
		if _, err := dst.Write(p.data); err != nil {
			dst.Close() // ends the other direction, which closes src
		}
	}
}

// RoundTrips returns how long each of n bytes takes through a Relay and back.
func RoundTrips(delay time.Duration, n int) (took []time.Duration, err error) {
	echo, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	defer echo.Close()
	go func() {
		if c, err := echo.Accept(); err == nil {
			defer c.Close()
			_, _ = io.Copy(c, c) // the client sees a failure
		}
	}()
	addr := atRelayHost(echo.Addr().String())
	stop, err := Relay(addr, echo.Addr().String(), delay)
	if err != nil {
		return nil, err
	}
	defer stop()
	c, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	for b := []byte{0}; len(took) < n; {
		began := time.Now()
		if _, err := c.Write(b); err != nil {
			return nil, err
		}
		if _, err := c.Read(b); err != nil {
			return nil, err
		}
		took = append(took, time.Since(began))
	}
	return took, nil
}
