package stats

import (
	"maps"
	"strings"
	"sync"
)

// A stored error text may begin with anything, so the codes are bounded.
const (
	maxCodes = 128
	maxCode  = 64 // bytes of one
)

// ErrorCodes count error replies by their code, the first word.
type ErrorCodes struct {
	mu     sync.Mutex
	counts map[string]uint64
}

// CodeOf returns the code of an error text.
func CodeOf(text string) string {
	code, _, _ := strings.Cut(text[:min(len(text), maxCode)], " ")
	return code
}

// Add counts n replies with a code.
func (c *ErrorCodes) Add(code string, n uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.counts == nil {
		c.counts = map[string]uint64{}
	}
	_, known := c.counts[code]
	switch {
	case known:
		c.counts[code] += n
	case len(c.counts) < maxCodes:
		c.counts[strings.Clone(code)] = n // code may be a part of a large reply
	}
}

// Counts returns a copy of the counts.
func (c *ErrorCodes) Counts() map[string]uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.counts)
}

// Reset forgets all counts.
func (c *ErrorCodes) Reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.counts = nil
}
