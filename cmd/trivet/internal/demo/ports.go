package demo

import (
	"cmp"
	"fmt"
	"net"
	"strconv"
)

// assignPorts gives the nodes free ports: the usual ones or the next, or all from a base port on if that is not 0.
func assignPorts(nodes []*child, base int) error {
	ports := portPicker{}
	for _, kind := range []struct {
		usual int
		of    func(*child) *string
	}{
		{6379, func(n *child) *string { return &n.redis }},
		{8379, func(n *child) *string { return &n.http }},
		{31337, func(n *child) *string { return &n.classic }},
		{7379, func(n *child) *string { return &n.peer }},
		{7946, func(n *child) *string { return &n.gossip }},
	} {
		for _, n := range nodes {
			addr, err := ports.next(cmp.Or(base, kind.usual))
			if err != nil {
				return err
			}
			*kind.of(n) = addr
		}
	}
	return nil
}

// A portPicker hands out loopback ports that are free for both TCP and UDP, each once. Another
// program may still take a port before the node binds it.
type portPicker map[int]bool

func (picked portPicker) next(base int) (string, error) {
	for port := base; port < base+1000; port++ {
		if picked[port] {
			continue
		}
		addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
		l, err := net.Listen("tcp", addr)
		if err != nil {
			continue
		}
		l.Close()
		p, err := net.ListenPacket("udp", addr)
		if err != nil {
			continue
		}
		p.Close()
		picked[port] = true
		return addr, nil
	}
	return "", fmt.Errorf("no free port from %d on", base)
}
