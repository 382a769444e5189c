// Package host bundles what a node takes from its machine: files, ports, gossip and names. The
// simulator replaces all of it, so that whole nodes run in one process on virtual time.
package host

import (
	"context"
	"net"

	"github.com/hashicorp/memberlist"

	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

// A Host is a machine. Whoever takes a *Host treats nil as [OS]; see [OrOS].
type Host struct {
	// FS holds the data directory.
	FS vfs.FS
	// SegmentSize is the size in bytes of a segment of the log. 0 means 64 MiB.
	SegmentSize int64
	// ColdSegmentSize is that of a segment of cold data. 0 means 16 MiB.
	ColdSegmentSize int64
	// DataMemory is the memory by which the node decides what to evict, in bytes. 0 means all that it has.
	// Unlike a real limit, it restricts neither requests nor what is pinned.
	DataMemory int64
	// Gauge takes the place of the one that measures the process. It may be nil.
	Gauge *pressure.Gauge
	// Listen opens a port for clients or HTTP, like net.Listen.
	Listen func(network, addr string) (net.Listener, error)
	// Lookup resolves a host name.
	Lookup func(ctx context.Context, name string) ([]net.IPAddr, error)
	// Gossip opens memberlist's transport on an IP address. Nil means UDP and TCP.
	Gossip func(ip string, port int) (memberlist.NodeAwareTransport, error)
	// Observer is told what the node stores. It may be nil.
	Observer Observer
	// Compute simulates the CPU time of a log entry, or of a read that may be long, by blocking. It
	// gets the entry's bytes or the read's first argument. Unless it simulates a hang it calls
	// progress now and then, which may panic. It may be nil.
	Compute func(input []byte, progress func(steps int))
	// Shared says that the node is one of many in its process. It then neither measures nor
	// tunes the process's memory, and opens no Unix socket.
	Shared bool
}

// OS is the machine that this process runs on.
var OS = &Host{FS: vfs.OS, Listen: net.Listen, Lookup: func(ctx context.Context, name string) ([]net.IPAddr, error) {
	return net.DefaultResolver.LookupIPAddr(ctx, name)
}}

// OrOS returns h, or OS if h is nil.
func OrOS(h *Host) *Host {
	if h == nil {
		return OS
	}
	return h
}
