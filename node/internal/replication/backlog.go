package replication

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/task"
)

// A Backlog keeps the newest bytes of the feed, from which replicas resume. Its methods may be called
// concurrently.
type Backlog struct {
	size int64

	mu      sync.Mutex
	current *history // nil while the feed is off
}

// NewBacklog returns an empty backlog for a node with so much memory.
func NewBacklog(memory int64) *Backlog { return &Backlog{size: min(max(memory/32, 16<<20), 256<<20)} }

// A history is an unbroken run of one stream. The backlog's lock guards it.
type history struct {
	id         string
	previous   fsm.Position
	start, end int64 // the offsets of chunks
	chunks     [][]byte
	spare      []byte // a dropped chunk; readers copy under the lock, so none has it
	ended      bool
	grown      chan struct{} // closed when it grows or ends; nil if nobody waits
}

// Add appends the effects of an entry.
func (b *Backlog) Add(e fsm.Effects) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if h := b.current; h != nil && (h.id != e.ID || h.end != e.Offset) {
		b.end()
	}
	if e.ID == "" {
		return
	}
	if b.current == nil {
		b.current = &history{id: e.ID, previous: e.Previous, start: e.Offset, end: e.Offset}
	}
	if len(e.Bytes) > 0 {
		b.current.add(e.Bytes, b.size)
	}
	if e.Last {
		b.end()
	}
}

// Missed says that a snapshot has replaced entries.
func (b *Backlog) Missed() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.end()
}

// Shrink lets go of a very large entry, which would otherwise stay until the backlog has been filled again.
func (b *Backlog) Shrink() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for h := b.current; h != nil && h.end-h.start > b.size+fsm.KeptEffects; {
		h.dropOldest()
	}
}

func (b *Backlog) end() {
	if h := b.current; h != nil {
		h.ended, b.current = true, nil
		h.wake()
	}
}

// add drops a chunk only once size bytes follow it, so that readers get a very large entry, too.
func (h *history) add(p []byte, size int64) {
	switch last := len(h.chunks) - 1; {
	case len(p) > fsm.KeptEffects:
		h.chunks = append(h.chunks, slices.Clip(p))
	case last >= 0 && len(p) <= cap(h.chunks[last])-len(h.chunks[last]):
		h.chunks[last] = append(h.chunks[last], p...)
	default:
		if len(p) > cap(h.spare) {
			h.spare = make([]byte, 0, max(len(p), copySize))
		}
		h.chunks, h.spare = append(h.chunks, append(h.spare, p...)), nil
	}
	for h.end += int64(len(p)); h.end-h.start-int64(len(h.chunks[0])) >= size; {
		h.dropOldest()
	}
	h.wake()
}

func (h *history) dropOldest() {
	oldest := h.chunks[0]
	if cap(oldest) == copySize {
		h.spare = oldest[:0]
	}
	h.chunks[0] = nil
	h.chunks, h.start = h.chunks[1:], h.start+int64(len(oldest))
}

func (h *history) wake() {
	if h.grown != nil {
		close(h.grown)
		h.grown = nil
	}
}

// A tail reads the feed from an offset on.
type tail struct {
	backlog *Backlog
	history *history
	offset  int64
}

// tail returns nil unless the backlog has all that follows a position.
func (b *Backlog) tail(from fsm.Position) *tail {
	b.mu.Lock()
	defer b.mu.Unlock()
	h := b.current
	if h == nil || from.Offset < h.start || from.Offset > h.end {
		return nil
	}
	if from.ID != h.id && (from.ID == "" || from.ID != h.previous.ID || from.Offset > h.previous.Offset) {
		return nil
	}
	return &tail{b, h, from.Offset}
}

// newest returns a tail that begins with the next entry, or nil while the feed is off.
func (b *Backlog) newest() *tail {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.current == nil {
		return nil
	}
	return &tail{b, b.current, b.current.end}
}

var (
	errBehind = errors.New("the replica has fallen too far behind, and there is no disk space to keep the writes that it lacks")
	errEnded  = errors.New("the replication stream has ended on this node")
)

// read waits for bytes.
func (t *tail) read(ctx context.Context, p []byte) (int, error) {
	for {
		n, grown, err := t.try(p)
		if grown == nil {
			return n, err
		}
		if task.Wait(ctx, grown) != nil {
			return 0, context.Cause(ctx)
		}
	}
}

func (t *tail) try(p []byte) (n int, grown <-chan struct{}, err error) {
	t.backlog.mu.Lock()
	defer t.backlog.mu.Unlock()
	h := t.history
	switch {
	case t.offset < h.start:
		return 0, nil, errBehind
	case t.offset < h.end:
	case h.ended:
		return 0, nil, errEnded
	default:
		if h.grown == nil {
			h.grown = make(chan struct{})
		}
		return 0, h.grown, nil
	}
	i, at := len(h.chunks), h.end
	for at > t.offset {
		i--
		at -= int64(len(h.chunks[i]))
	}
	n = copy(p, h.chunks[i][t.offset-at:])
	t.offset += int64(n)
	return n, nil, nil
}
