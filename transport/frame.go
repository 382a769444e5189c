package transport

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
)

// MaxFrame is the largest request or reply, in bytes.
const MaxFrame = 256 << 20

// maxFault bounds the text of a handler's error.
const maxFault = 64 << 10

// firstChunk is how much is allocated for a body before any of it has arrived. Larger bodies
// grow as their bytes come. Usual requests fit and are allocated once.
const firstChunk = 512 << 10

const headerSize = 4 + 8 + 1

type frameKind byte

const (
	frameCall  frameKind = 1 // body is a request
	frameReply frameKind = 2 // body is the handler's reply
	frameFault frameKind = 3 // body is the text of the handler's error
	framePing  frameKind = 4 // keeps the connection alive; no body and no answer
)

type frame struct {
	kind frameKind
	id   uint64 // chosen by the caller, repeated by the answer
	body []byte
}

// head appends what precedes the body to b.
func (f *frame) head(b []byte) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(len(f.body)))
	b = binary.BigEndian.AppendUint64(b, f.id)
	return append(b, byte(f.kind))
}

// writeFrame copies a frame into w's buffer, mostly without an allocation for the head.
func writeFrame(w *bufio.Writer, f frame) error {
	if _, err := w.Write(f.head(w.AvailableBuffer())); err != nil {
		return err
	}
	_, err := w.Write(f.body)
	return err
}

// readFrame reads one frame. The error is io.EOF only between two frames. After any error the
// stream cannot be read on.
func readFrame(r *bufio.Reader) (frame, error) {
	head, err := r.Peek(headerSize)
	if err != nil {
		if err == io.EOF && len(head) > 0 {
			err = io.ErrUnexpectedEOF
		}
		return frame{}, err
	}
	n := binary.BigEndian.Uint32(head)
	f := frame{kind: frameKind(head[12]), id: binary.BigEndian.Uint64(head[4:])}
	if f.kind < frameCall || f.kind > framePing {
		return frame{}, fmt.Errorf("frame of unknown kind %d", f.kind)
	}
	if n > MaxFrame {
		return frame{}, fmt.Errorf("frame of %d bytes exceeds %d", n, MaxFrame)
	}
	if _, err := r.Discard(headerSize); err != nil {
		return frame{}, err
	}
	f.body, err = ReadBody(r, int(n))
	return f, err
}

// ReadBody reads n bytes, where a peer has claimed n. It allocates at most twice what has
// arrived, or 512 KiB.
func ReadBody(r io.Reader, n int) ([]byte, error) {
	first := n
	for first > firstChunk { // so that the smaller buffers together take no more than the last
		first -= first / 2
	}
	body := make([]byte, 0, first)
	for {
		had := len(body)
		body = body[:cap(body)]
		if _, err := io.ReadFull(r, body[had:]); err != nil {
			if err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
			return nil, err
		}
		if len(body) == n {
			return body, nil
		}
		grown := make([]byte, len(body), min(n, 2*len(body)))
		copy(grown, body)
		body = grown
	}
}
