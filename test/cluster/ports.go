package cluster

import (
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"strconv"
	"sync/atomic"
	"syscall"
)

// Ports of nodes lie below those that the kernel gives to outgoing connections and
// those that the demo takes, so that they stay free while a node is down.
const (
	firstPort = 20000
	lastPort  = 30999
	nodePorts = 5 // the last of them is for gossip
	blocks    = (lastPort - firstPort + 1) / nodePorts
)

// tried counts the blocks that this process has tried, so that it takes none twice in a row.
var tried atomic.Int64

// A block is the ports of one node. Whoever holds them for UDP has them for TCP: the
// kernel gives a port to one socket only, whatever the process or its user, and takes it
// back from a process that dies. The node itself needs UDP only for gossip.
type block struct {
	addrs [nodePorts]string
	held  []io.Closer
}

// reserve finds a block that no other test gets until it is released.
func reserve() (*block, error) {
	for range blocks {
		i := (os.Getpid()*37 + int(tried.Add(1))) % blocks
		if b, err := reserveAt(firstPort + i*nodePorts); err == nil {
			return b, nil
		}
	}
	return nil, errors.New("no free ports on 127.0.0.1")
}

func reserveAt(port int) (*block, error) {
	b := &block{}
	for i := range b.addrs {
		b.addrs[i] = net.JoinHostPort("127.0.0.1", strconv.Itoa(port+i))
	}
	for _, addr := range b.addrs[:nodePorts-1] {
		u, err := net.ListenPacket("udp", addr)
		if err != nil {
			b.release()
			return nil, err
		}
		b.held = append(b.held, u)
	}
	if err := b.probe(); err != nil {
		b.release()
		return nil, err
	}
	return b, nil
}

// probe fails where a program that is no test has one of the ports.
func (b *block) probe() error {
	// A process that another test starts just now would keep these sockets open until
	// its exec. On other systems package net takes this lock itself.
	if runtime.GOOS == "linux" {
		syscall.ForkLock.RLock()
		defer syscall.ForkLock.RUnlock()
	}
	for _, addr := range b.addrs {
		l, err := net.Listen("tcp", addr)
		if err != nil {
			return err
		}
		l.Close()
	}
	u, err := net.ListenPacket("udp", b.addrs[nodePorts-1])
	if err != nil {
		return err
	}
	return u.Close()
}

func (b *block) release() {
	for _, u := range b.held {
		u.Close()
	}
}
