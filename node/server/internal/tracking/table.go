package tracking

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/resp"
)

const (
	// maxBytes bounds the table. Past it all clients are told to drop all copies.
	maxBytes  = 64 << 20
	pairBytes = 200 // of a key and a client, besides the name
)

// A Table knows who is to be told of which keys. Its zero value is empty; all methods may
// be called from many goroutines.
type Table struct {
	active  atomic.Int64 // clients that track
	expects atomic.Bool  // expected is not empty

	mu          sync.Mutex // guards what follows
	clients     map[*Client]bool
	readers     map[string]map[*Client]bool
	broadcastTo map[*Client]bool
	expected    map[uint64]map[*Client]bool // by the fingerprint of a command
	bytes       int                         // of readers, estimated
}

// Active returns how many clients track.
func (t *Table) Active() int64 { return t.active.Load() }

// Start begins tracking for a client, or changes its options. Invalidate tells it of
// changed keys, or to drop all: resp.Nil. It must neither block nor call the table. Prefixes
// add up over several calls, as in Redis.
func (t *Table) Start(c *Client, o Options, invalidate func(keys resp.Value)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.clients == nil {
		t.clients, t.broadcastTo, t.expected = map[*Client]bool{}, map[*Client]bool{}, map[uint64]map[*Client]bool{}
	}
	t.clients[c] = true
	t.active.Store(int64(len(t.clients)))
	if o.Prefixes = append(c.Prefixes, o.Prefixes...); o.Broadcast && len(o.Prefixes) == 0 {
		o.Prefixes = []string{""}
	}
	slices.Sort(o.Prefixes)
	*c = Client{Options: o, ID: c.ID, Databases: c.Databases, On: true, keys: c.keys, expected: c.expected, invalidate: invalidate}
	if o.Broadcast {
		t.broadcastTo[c] = true
	}
}

// Stop forgets a client.
func (t *Table) Stop(c *Client) {
	if !c.On {
		return
	}
	t.EndExpecting(c)
	t.mu.Lock()
	defer t.mu.Unlock()
	for key := range maps.Clone(c.keys) {
		t.remove(c, key)
	}
	delete(t.broadcastTo, c)
	delete(t.clients, c)
	*c = Client{}
	t.active.Store(int64(len(t.clients)))
}

// Read has a client told when one of the keys changes, once for each key. The state must not
// change between the read and this call; see fsm.Request.Seen.
func (t *Table) Read(c *Client, keys []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, key := range keys {
		t.add(c, key)
	}
}

// add needs the lock.
func (t *Table) add(c *Client, key string) {
	if t.readers[key][c] {
		return
	}
	if t.readers == nil {
		t.readers = map[string]map[*Client]bool{}
	}
	if t.readers[key] == nil {
		t.readers[key] = map[*Client]bool{}
	}
	if c.keys == nil {
		c.keys = map[string]bool{}
	}
	t.readers[key][c], c.keys[key] = true, true
	if t.bytes += len(key) + pairBytes; t.bytes > maxBytes {
		t.invalidateAll()
	}
}

// Expect says that a client is about to send a command through the log, and is to be told of the
// keys that it reads there. The command is given by its fsm.Fingerprint. If other clients send the
// same command meanwhile, their reads count too, which at worst drops a copy early.
func (t *Table) Expect(c *Client, command uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.expected[command] == nil {
		t.expected[command] = map[*Client]bool{}
	}
	t.expected[command][c] = true
	c.expected = append(c.expected, command)
	t.expects.Store(true)
}

// EndExpecting is called once this node has applied the commands of Expect.
func (t *Table) EndExpecting(c *Client) {
	if len(c.expected) == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, command := range c.expected {
		if delete(t.expected[command], c); len(t.expected[command]) == 0 {
			delete(t.expected, command)
		}
	}
	c.expected = nil
	t.expects.Store(len(t.expected) > 0)
}

// Expected returns the argument of fsm.State.TrackReads.
func (t *Table) Expected() func(command uint64) bool {
	if !t.expects.Load() {
		return nil
	}
	return func(command uint64) bool {
		t.mu.Lock()
		defer t.mu.Unlock()
		return t.expected[command] != nil
	}
}

// Changed takes what an entry has changed and read, in order, and tells clients of the changes. As
// in Redis, there is one message for each key that a client has read, and one for each prefix. A key stays
// tracked for a client that is not told, since it may keep what it has written.
func (t *Table) Changed(signals []fsm.Signal) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if signals[0].All {
		t.invalidateAll()
		return
	}
	changes := map[string]change{} // by key
	for _, s := range signals {
		if s.Reader != 0 {
			for c := range t.expected[s.Reader] {
				if c.databases().Has(s.DB) {
					t.add(c, s.Key)
				}
			}
			continue
		}
		for c := range t.readers[s.Key] {
			if !c.ignores(s.Writer) && c.databases().Has(s.DB) {
				c.invalidate(resp.Strs(s.Key))
				t.remove(c, s.Key)
			}
		}
		if len(t.broadcastTo) > 0 {
			note(changes, s)
		}
	}
	t.broadcast(changes)
}

// A change is what an entry has done to the keys of one name.
type change struct {
	writer int64 // 0 for several
	in     acl.Databases
}

func note(changes map[string]change, s fsm.Signal) {
	c, again := changes[s.Key]
	switch {
	case !again:
		c = change{s.Writer, acl.NoDatabases()}
	case c.writer != s.Writer:
		c.writer = 0
	}
	c.in = c.in.With(s.DB)
	changes[s.Key] = c
}

// broadcast tells clients of the changed keys that have their prefixes. It needs the lock.
func (t *Table) broadcast(changes map[string]change) {
	keys := slices.Sorted(maps.Keys(changes))
	for c := range t.broadcastTo {
		own := c.databases()
		for _, prefix := range c.Prefixes {
			from, _ := slices.BinarySearch(keys, prefix)
			var told []string
			for _, key := range keys[from:] {
				if !strings.HasPrefix(key, prefix) {
					break
				}
				if changed := changes[key]; !c.ignores(changed.writer) && own.Overlaps(changed.in) {
					told = append(told, key)
				}
			}
			if len(told) > 0 {
				c.invalidate(resp.Strs(told...))
			}
		}
	}
}

// InvalidateAll tells all clients to drop all copies.
func (t *Table) InvalidateAll() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.invalidateAll()
}

// Shrink is InvalidateAll if the table has more than a 16th of its limit.
func (t *Table) Shrink() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.bytes > maxBytes/16 {
		t.invalidateAll()
	}
}

// invalidateAll needs the lock.
func (t *Table) invalidateAll() {
	for c := range t.clients {
		c.keys = nil
		c.invalidate(resp.Nil)
	}
	t.readers, t.bytes = nil, 0
}

// remove forgets that a client has read a key. It needs the lock.
func (t *Table) remove(c *Client, key string) {
	if !t.readers[key][c] {
		return
	}
	t.bytes -= len(key) + pairBytes
	delete(c.keys, key)
	if delete(t.readers[key], c); len(t.readers[key]) == 0 {
		delete(t.readers, key)
	}
}

// Sizes returns how many keys clients are to be told of, how many pairs of a key and a
// client that makes, and how many prefixes there are.
func (t *Table) Sizes() (keys, pairs, prefixes int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, readers := range t.readers {
		pairs += len(readers)
	}
	all := map[string]bool{}
	for c := range t.broadcastTo {
		for _, p := range c.Prefixes {
			all[p] = true
		}
	}
	return len(t.readers), pairs, len(all)
}
