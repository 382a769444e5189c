package netio

import "cmp"

const (
	// MaxUnread is how many bytes of replies may wait for a client that does not read,
	// before its session carries out no more commands and reads ahead instead.
	MaxUnread = 4 << 20
	// MaxAhead is how many bytes of requests are then read ahead. So a client may write a
	// long pipeline before it reads the first reply. Past that the node reads no more,
	// and the write timeout ends the connection.
	MaxAhead = 64 << 20

	aheadChunk = 64 << 10
)

// A ReadAhead holds requests that were read while replies waited for the client. The
// session's reader gets them before it reads from the connection again. It is for one
// goroutine.
type ReadAhead struct {
	chunks [][]byte
	size   int
	chunk  int   // bytes of the next one; 0 for aheadChunk
	err    error // of the connection, due after the bytes
}

// Room returns where to put what is read next. It is only valid until Filled, which must
// follow.
func (a *ReadAhead) Room() []byte {
	if n := len(a.chunks); n > 0 {
		if last := a.chunks[n-1]; len(last) < cap(last) {
			return last[len(last):cap(last)]
		}
	}
	chunk := make([]byte, cmp.Or(a.chunk, aheadChunk))
	a.chunks = append(a.chunks, chunk[:0])
	return chunk
}

// LimitChunks lowers how much memory Room takes at a time.
func (a *ReadAhead) LimitChunks(bytes int) { a.chunk = min(bytes, aheadChunk) }

// Filled says that n bytes were read into Room, and then err; nil for none.
func (a *ReadAhead) Filled(n int, err error) {
	last := &a.chunks[len(a.chunks)-1]
	*last = (*last)[:len(*last)+n]
	a.size += n
	a.err = err
}

// Read implements io.Reader.
func (a *ReadAhead) Read(p []byte) (n int, err error) {
	if a.size == 0 {
		err, a.err = a.err, nil
		return 0, err
	}
	for n < len(p) && a.size > 0 {
		first := a.chunks[0]
		m := copy(p[n:], first)
		n, a.size = n+m, a.size-m
		if m < len(first) {
			a.chunks[0] = first[m:]
			break
		}
		a.chunks[0] = nil
		a.chunks = a.chunks[1:]
	}
	if a.size == 0 {
		a.chunks = nil
	}
	return n, nil
}

// Any reports whether Read has something to return.
func (a *ReadAhead) Any() bool { return a.size > 0 || a.err != nil }

// Full reports whether no more is to be read ahead.
func (a *ReadAhead) Full() bool { return a.size >= MaxAhead || a.err != nil }

// Len returns how many bytes are held.
func (a *ReadAhead) Len() int { return a.size }
