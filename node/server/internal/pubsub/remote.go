package pubsub

import (
	"maps"
	"sync"
	"time"

	"github.com/trivetdb/trivet/fsm"
)

const (
	// remoteLease is how long the subscribers of a silent node still count.
	remoteLease = 2 * time.Second
	// maxRemotePatterns is the bytes of one node's patterns that another keeps. Further ones are not counted.
	maxRemotePatterns = 4 << 20
	patternBytes      = 64 // what one takes besides its text
)

// A Remote knows how many subscribers the other nodes have, from their Announcers. Its zero value knows
// of none; all methods may be called from many goroutines.
type Remote struct {
	mu    sync.RWMutex
	nodes map[string]*remoteNode
}

// A remoteNode is what one node has said in its current stream.
type remoteNode struct {
	stream, next uint64
	heard        time.Time
	channels     map[uint64]uint32 // by digest
	mostChannels int               // that the map has had
	patterns     map[string]uint32
	patternBytes int
}

// Receive takes an update from another node, and returns the answer. Began says that it is the first of a stream, as
// after that node's start.
func (r *Remote) Receive(encoded []byte) (answer []byte, began bool, err error) {
	u, err := decodeUpdate(encoded)
	if err != nil {
		return nil, false, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.nodes == nil {
		r.nodes = map[string]*remoteNode{}
	}
	if u.number == 0 {
		r.nodes[u.node] = &remoteNode{stream: u.stream, channels: map[uint64]uint32{}, patterns: map[string]uint32{}}
	}
	n := r.nodes[u.node]
	if n == nil || n.stream != u.stream || n.next != u.number {
		return []byte{startOver}, false, nil
	}
	n.next++
	n.heard = time.Now()
	if err := n.apply(u.records); err != nil {
		delete(r.nodes, u.node)
		return nil, false, err
	}
	return []byte{accepted}, u.number == 0, nil
}

func (n *remoteNode) apply(records []byte) error {
	for d := (decoder{rest: records}); len(d.rest) > 0; {
		switch r := d.record(); {
		case d.err != nil:
			return d.err
		case r.isPattern:
			n.setPattern(string(r.pattern), r.count)
		case r.count == 0:
			delete(n.channels, r.digest)
		default:
			n.channels[r.digest] = r.count
			n.mostChannels = max(n.mostChannels, len(n.channels))
		}
	}
	if worthShrinking(len(n.channels), n.mostChannels) {
		n.channels, n.mostChannels = maps.Collect(maps.All(n.channels)), len(n.channels)
	}
	return nil
}

func (n *remoteNode) setPattern(pattern string, count uint32) {
	size := patternBytes + len(pattern)
	if n.patterns[pattern] > 0 {
		delete(n.patterns, pattern)
		n.patternBytes -= size
	}
	if count > 0 && n.patternBytes+size <= maxRemotePatterns {
		n.patterns[pattern] = count
		n.patternBytes += size
	}
}

// Expire forgets the nodes that have been silent for too long.
func (r *Remote) Expire() {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.nodes, func(_ string, n *remoteNode) bool { return time.Since(n.heard) > remoteLease })
}

// Receivers is Hub.Receivers for the other nodes.
func (r *Remote) Receivers(shard bool, channel string) (count int64) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if len(r.nodes) == 0 {
		return 0
	}
	k := Channel
	if shard {
		k = ShardChannel
	}
	digest := digestOf(k, channel)
	for _, n := range r.nodes {
		count += int64(n.channels[digest])
		if !shard && len(n.patterns) > 0 {
			count += n.matching(channel)
		}
	}
	return count
}

// matching counts the subscribers of the patterns that match a channel. It stops after the work at which
// their own node disconnects clients for them.
func (n *remoteNode) matching(channel string) (count int64) {
	m := fsm.NewMatcher(maxMatching)
	for pattern, subscribers := range n.patterns {
		if m.Match(pattern, channel) {
			count += int64(subscribers)
		}
		if m.Left() < 0 {
			break
		}
	}
	return count
}
