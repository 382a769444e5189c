package fsm

import "encoding/binary"

// frameRoom is the most that an entry has before the body of its first batch.
const frameRoom = entryHeader + 16 + binary.MaxVarintLen64 + maxBatchHeader

// A Frame is the body of a batch with room in front, so that it can become an entry without being copied.
type Frame struct {
	buf  []byte
	used bool // the room belongs to an entry
}

// NewFrame returns an empty frame with capacity for a body of size bytes.
func NewFrame(size int) *Frame { return &Frame{buf: make([]byte, frameRoom, frameRoom+size)} }

// Add appends a group to the body.
func (f *Frame) Add(g *Group, db int) { f.buf = g.Append(f.buf, db) }

// Body returns the groups.
func (f *Frame) Body() []byte { return f.buf[frameRoom:] }

// Encode is e.Append(nil), but the first entry that has nothing but the frame's body uses the frame's memory.
// The frame may be nil. Calls must not overlap.
func (f *Frame) Encode(e *Entry) []byte {
	if f == nil || f.used || len(e.Batches) != 1 || !f.has(e.Batches[0].Body) {
		return e.Append(nil)
	}
	f.used = true
	header := e.Batches[0].appendHeader(e.appendHeader(f.buf[:0]))
	data := f.buf[frameRoom-len(header):]
	copy(data, header)
	seal(data)
	return data
}

func (f *Frame) has(body []byte) bool {
	return len(body) > 0 && len(body) == len(f.Body()) && &body[0] == &f.buf[frameRoom]
}
