package pubsub

import (
	"encoding/binary"
	"errors"

	"github.com/cespare/xxhash/v2"
)

// An update is what one node tells another of its subscribers. Its encoding is the protocol between versions.
//
// Updates are numbered within a stream. Number 0 begins one, and replaces all that the node has said before.
type update struct {
	stream, number uint64
	node           string
	records        []byte // see appendRecord
}

// The answers to an update.
const (
	accepted  = 'y'
	startOver = 'n' // it does not follow the last one, so the sender must begin a new stream
)

var errBadUpdate = errors.New("malformed update of subscribers")

func (u update) encode() []byte {
	b := make([]byte, 0, 3*binary.MaxVarintLen64+len(u.node)+len(u.records))
	b = binary.AppendUvarint(b, u.stream)
	b = binary.AppendUvarint(b, u.number)
	b = appendText(b, u.node)
	return append(b, u.records...)
}

func decodeUpdate(b []byte) (u update, err error) {
	d := decoder{rest: b}
	u.stream = d.number()
	u.number = d.number()
	u.node = string(d.text())
	u.records = d.rest
	return u, d.err
}

// A record has the number of subscribers of one name. Channels go by their digests, since there may be a million.
type record struct {
	isPattern bool
	pattern   []byte
	digest    uint64
	count     uint32
}

// maxPattern is the length of the longest pattern whose subscribers other nodes count.
const maxPattern = 16 << 10

// appendRecord writes twice the count, plus 1 for a pattern, and then the pattern or the digest.
func appendRecord(b []byte, k Kind, name string, count int) []byte {
	switch {
	case k != Pattern:
		b = binary.AppendUvarint(b, uint64(count)<<1)
		return binary.LittleEndian.AppendUint64(b, digestOf(k, name))
	case len(name) > maxPattern:
		return b
	}
	b = binary.AppendUvarint(b, uint64(count)<<1|1)
	return appendText(b, name)
}

func digestOf(k Kind, channel string) uint64 {
	digest := xxhash.Sum64String(channel)
	if k == ShardChannel {
		return ^digest
	}
	return digest
}

func appendText(b []byte, text string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

// A decoder reads from rest. After an error it returns zero values.
type decoder struct {
	rest []byte
	err  error
}

func (d *decoder) record() (r record) {
	head := d.number()
	r.isPattern, r.count = head&1 != 0, uint32(head>>1)
	if r.isPattern {
		r.pattern = d.text()
	} else if digest := d.bytes(8); d.err == nil {
		r.digest = binary.LittleEndian.Uint64(digest)
	}
	return r
}

func (d *decoder) number() uint64 {
	n, size := binary.Uvarint(d.rest)
	if size <= 0 {
		d.rest, d.err = nil, errBadUpdate
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

func (d *decoder) text() []byte { return d.bytes(d.number()) }

func (d *decoder) bytes(n uint64) []byte {
	if n > uint64(len(d.rest)) {
		d.rest, d.err = nil, errBadUpdate
		return nil
	}
	b := d.rest[:n]
	d.rest = d.rest[n:]
	return b
}

// maxRecords is about the most bytes of records in one update. Larger calls would hold up others.
const maxRecords = 64 << 10

// A journal has records that are yet to be sent, in parts for one update each.
type journal struct {
	parts [][]byte
}

func (j *journal) add(k Kind, name string, count int) {
	if len(j.parts) == 0 || len(j.parts[len(j.parts)-1]) >= maxRecords {
		j.parts = append(j.parts, nil)
	}
	last := &j.parts[len(j.parts)-1]
	*last = appendRecord(*last, k, name, count)
}
