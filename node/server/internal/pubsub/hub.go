package pubsub

import (
	"iter"
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/resp"
)

// A Kind says what the name of a subscription means.
type Kind uint8

// What clients subscribe to.
const (
	Channel Kind = iota
	Pattern
	ShardChannel
	Kinds // how many there are
)

// A Subscriber is a client. Its methods must not block, nor call the hub.
type Subscriber interface {
	Push(message resp.Value)
	// EndForPatterns disconnects a client whose patterns make every message costly.
	EndForPatterns()
}

// A Hub knows the subscribers of this node. Its zero value has none; all methods may be
// called from many goroutines.
type Hub struct {
	// Withholds reports whether a subscriber must not get the messages of a channel. It may be nil, and is set before use.
	Withholds func(to Subscriber, channel string) bool

	mu      sync.RWMutex
	names   [Kinds]index
	active  atomic.Int64 // subscriptions
	backlog backlog

	announcer *Announcer // nil if the other nodes do not count these subscribers
}

// Subscribe adds a subscription, if it is not there yet.
func (h *Hub) Subscribe(k Kind, name string, s Subscriber) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if all := h.names[k].get(name); !all.has(s) {
		all.add(s, h.backlog.newest.Load())
		h.names[k].put(name, all)
		h.active.Add(1)
		h.announce(k, name, all.len())
	}
}

// announce needs the lock.
func (h *Hub) announce(k Kind, name string, count int) {
	if h.announcer != nil {
		h.announcer.changed(k, name, count)
	}
}

// Unsubscribe removes a subscription, if it is there.
func (h *Hub) Unsubscribe(k Kind, name string, s Subscriber) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.remove(k, name, s)
}

// UnsubscribeAll removes many subscriptions. Clients that leave together would otherwise hand each other the lock
// for every name, and give their memory back far more slowly.
func (h *Hub) UnsubscribeAll(k Kind, names iter.Seq[string], s Subscriber) {
	const batch = 1024 // so that a message does not wait long
	h.mu.Lock()
	defer h.mu.Unlock()
	done := 0
	for name := range names {
		h.remove(k, name, s)
		if done++; done%batch == 0 {
			h.mu.Unlock()
			runtime.Gosched()
			h.mu.Lock()
		}
	}
}

// remove needs the lock.
func (h *Hub) remove(k Kind, name string, s Subscriber) {
	all := h.names[k].get(name)
	if !all.has(s) {
		return
	}
	h.active.Add(-1)
	all.remove(s)
	h.announce(k, name, all.len())
	if all.len() > 0 {
		h.names[k].put(name, all)
		return
	}
	h.names[k].remove(name)
}

// matching returns the patterns that match a channel, in order. It reports false if that
// takes more work than the meter allows, or than maxMatching. It needs the lock.
func (h *Hub) matching(channel string, work *cost.Meter) (found []string, ok bool) {
	most := min(work.Left(), maxMatching)
	m := fsm.NewMatcher(most)
	for pattern := range h.names[Pattern].each {
		if m.Match(pattern, channel) {
			found = append(found, pattern)
		}
		if m.Left() < 0 {
			return nil, false
		}
	}
	slices.Sort(found)
	return found, work.Spend(most - m.Left())
}

// Receivers returns how many subscriptions of this node get a message of PUBLISH, or
// of SPUBLISH for a shard channel.
func (h *Hub) Receivers(shard bool, channel string) int64 {
	for h.active.Load() > 0 {
		if n, ok := h.receivers(shard, channel); ok {
			return n
		}
		h.endCostliest()
	}
	return 0
}

// receivers is one try of Receivers. It fails if comparing the patterns takes too much work.
func (h *Hub) receivers(shard bool, channel string) (n int64, ok bool) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	if shard {
		return int64(h.names[ShardChannel].get(channel).len()), true
	}
	work := cost.Unlimited()
	patterns, ok := h.matching(channel, &work)
	n = int64(h.names[Channel].get(channel).len())
	for _, pattern := range patterns {
		n += int64(h.names[Pattern].get(pattern).len())
	}
	return n, ok
}

// Tell gives a message that is not from the log to those of a channel's subscribers for which to reports true.
// That function must not call the hub.
func (h *Hub) Tell(channel, text string, to func(Subscriber) bool) {
	for !h.tell(channel, text, to) {
		h.endCostliest()
	}
}

// tell is one try of Tell. It fails if comparing the patterns takes too much work.
func (h *Hub) tell(channel, text string, to func(Subscriber) bool) bool {
	h.mu.RLock()
	defer h.mu.RUnlock()
	work := cost.Unlimited()
	patterns, ok := h.matching(channel, &work)
	if !ok {
		return false
	}
	push := func(all subscribers, words ...string) {
		message := resp.Strs(words...)
		message.Kind = resp.Push
		for s := range all.each {
			if to(s) {
				s.Push(message)
			}
		}
	}
	push(h.names[Channel].get(channel), "message", channel, text)
	for _, pattern := range patterns {
		push(h.names[Pattern].get(pattern), "pmessage", pattern, channel, text)
	}
	return true
}

// List returns the subscribed names that match a pattern, in order.
func (h *Hub) List(k Kind, pattern string, m *fsm.Matcher) []string {
	h.mu.RLock()
	defer h.mu.RUnlock()
	found := []string{}
	for name := range h.names[k].each {
		if m.Match(pattern, name) {
			found = append(found, name)
		}
	}
	slices.Sort(found)
	return found
}

// Names returns how many names have subscribers.
func (h *Hub) Names(k Kind) int {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return h.names[k].len
}

// Subscribers returns how many subscribers a name has.
func (h *Hub) Subscribers(k Kind, name string) int64 {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return int64(h.names[k].get(name).len())
}

// Each calls do for every subscription. Do must not call the hub.
func (h *Hub) Each(do func(k Kind, name string, s Subscriber)) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	for k := range h.names {
		for name, subscribers := range h.names[k].each {
			for s := range subscribers.each {
				do(Kind(k), name, s)
			}
		}
	}
}

// Clear ends all subscriptions, drops undelivered messages, and returns the subscribers.
func (h *Hub) Clear() []Subscriber {
	h.backlog.mu.Lock()
	defer h.backlog.mu.Unlock()
	h.mu.Lock()
	defer h.mu.Unlock()
	all := map[Subscriber]bool{}
	for k := range h.names {
		for _, subscribers := range h.names[k].each {
			for s := range subscribers.each {
				all[s] = true
			}
		}
	}
	h.names = [Kinds]index{}
	h.active.Store(0)
	h.backlog.reset()
	if h.announcer != nil {
		h.announcer.cleared()
	}
	return slices.Collect(maps.Keys(all))
}

// endCostliest disconnects the client with the longest patterns in total, since every
// message is compared with all patterns.
func (h *Hub) endCostliest() {
	h.mu.Lock()
	defer h.mu.Unlock()
	lengths := map[Subscriber]int{}
	var most Subscriber
	for pattern, subscribers := range h.names[Pattern].each {
		for s := range subscribers.each {
			lengths[s] += 1 + len(pattern)
			if most == nil || lengths[s] > lengths[most] {
				most = s
			}
		}
	}
	if most == nil {
		return
	}
	for pattern := range h.names[Pattern].each {
		h.remove(Pattern, pattern, most)
	}
	most.EndForPatterns()
}
