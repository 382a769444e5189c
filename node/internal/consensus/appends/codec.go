package appends

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/codec"
	"github.com/trivetdb/trivet/transport"
)

// A message is its length, four bytes in big endian, and its fields in the order in which they
// are appended here. Numbers are uvarints, and bytes follow their length. A reader ignores what
// follows the fields that it knows.

const lengthSize = 4

var errMalformed = errors.New("malformed message")

// An Answer is what a member says to a request.
type Answer struct {
	raft.AppendEntriesResponse
	Clients bool   // clients are connected to it
	fault   string // raft's error; "" for none
}

// The bits of an answer.
const (
	bitSuccess = 1 << iota
	bitNoRetryBackoff
	bitClients
)

// minShared is the size from which another write costs less than a copy of an entry.
const minShared = 64 << 10

// writeRequest writes the message for a request, and returns the buffer b for the next.
func writeRequest(w io.Writer, b []byte, q *raft.AppendEntriesRequest) ([]byte, error) {
	type place struct {
		at   int // in b
		data []byte
	}
	var shared []place
	size := 0
	//lint:ignore SA1019 raft 1.8.0 still fills it in
	b = codec.AppendBytes(begin(b, &q.RPCHeader), q.Leader)
	b = codec.AppendUvarints(b, q.Term, q.PrevLogEntry, q.PrevLogTerm, q.LeaderCommitIndex, uint64(len(q.Entries)))
	for _, e := range q.Entries {
		b = codec.AppendUvarints(b, e.Index, e.Term, uint64(e.Type), uint64(e.AppendedAt.UnixMicro()))
		b = codec.AppendUvarints(codec.AppendBytes(b, e.Extensions), uint64(len(e.Data)))
		if len(e.Data) < minShared {
			b = append(b, e.Data...)
		} else {
			shared, size = append(shared, place{len(b), e.Data}), size+len(e.Data)
		}
	}
	binary.BigEndian.PutUint32(b, uint32(len(b)+size-lengthSize))
	if shared == nil {
		_, err := w.Write(b)
		return b, err
	}
	from := 0
	for _, p := range append(shared, place{at: len(b)}) {
		for _, part := range [][]byte{b[from:p.at], p.data} {
			if len(part) == 0 {
				continue
			}
			if _, err := w.Write(part); err != nil {
				return b, err
			}
		}
		from = p.at
	}
	return b, nil
}

// readRequest reads a request. Its entries share one piece of memory.
func readRequest(r *bufio.Reader) (*raft.AppendEntriesRequest, error) {
	body, err := readMessage(r)
	d := codec.Decoder{Rest: body}
	q := &raft.AppendEntriesRequest{RPCHeader: readHeader(&d)}
	//lint:ignore SA1019 as above
	q.Leader = d.Bytes()
	q.Term, q.PrevLogEntry, q.PrevLogTerm, q.LeaderCommitIndex = d.Uvarint(), d.Uvarint(), d.Uvarint(), d.Uvarint()
	n := d.Uvarint()
	if n > MaxEntries {
		return nil, errMalformed
	}
	for ; n > 0 && !d.Bad; n-- {
		q.Entries = append(q.Entries, &raft.Log{
			Index: d.Uvarint(), Term: d.Uvarint(), Type: raft.LogType(d.Uvarint()), AppendedAt: time.UnixMicro(int64(d.Uvarint())).UTC(),
			Extensions: d.Bytes(), Data: d.Bytes(),
		})
	}
	return q, failure(&d, err)
}

// MaxEntries is how many entries a request may have.
const MaxEntries = 1024

// encodeAnswer returns the message for an answer, in the memory of b.
func encodeAnswer(b []byte, a *Answer) []byte {
	bits := bitIf(a.Success, bitSuccess) | bitIf(a.NoRetryBackoff, bitNoRetryBackoff) | bitIf(a.Clients, bitClients)
	return end(codec.AppendBytes(codec.AppendUvarints(begin(b, &a.RPCHeader), a.Term, a.LastLog, bits), []byte(a.fault)))
}

func readAnswer(r *bufio.Reader) (a Answer, err error) {
	body, err := readMessage(r)
	d := codec.Decoder{Rest: body}
	a.RPCHeader, a.Term, a.LastLog = readHeader(&d), d.Uvarint(), d.Uvarint()
	bits := d.Uvarint()
	a.Success, a.NoRetryBackoff, a.Clients = bits&bitSuccess != 0, bits&bitNoRetryBackoff != 0, bits&bitClients != 0
	a.fault = string(d.Bytes())
	return a, failure(&d, err)
}

func bitIf(set bool, bit uint64) uint64 {
	if set {
		return bit
	}
	return 0
}

func begin(b []byte, h *raft.RPCHeader) []byte {
	b = append(b[:0], make([]byte, lengthSize)...)
	return codec.AppendBytes(codec.AppendBytes(codec.AppendUvarints(b, uint64(h.ProtocolVersion)), h.ID), h.Addr)
}

func end(b []byte) []byte {
	binary.BigEndian.PutUint32(b, uint32(len(b)-lengthSize))
	return b
}

// readMessage returns the fields of the next message.
func readMessage(r *bufio.Reader) ([]byte, error) {
	head, err := r.Peek(lengthSize)
	if err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(head)
	if size > math.MaxInt32 {
		return nil, errMalformed
	}
	r.Discard(lengthSize)
	return transport.ReadBody(r, int(size))
}

// failure returns why a message was not read or decoded, or nil.
func failure(d *codec.Decoder, read error) error {
	if read == nil && d.Bad {
		return errMalformed
	}
	return read
}

func readHeader(d *codec.Decoder) raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersion(d.Uvarint()), ID: d.Bytes(), Addr: d.Bytes()}
}
