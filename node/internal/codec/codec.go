// Package codec reads and writes the fields of messages between nodes: varints, and bytes that
// follow their length. It allocates nothing for a length that a message only claims.
package codec

import "encoding/binary"

// AppendUvarints appends numbers to b.
func AppendUvarints(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

// AppendBytes appends a field to b, after its length.
func AppendBytes(b, field []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(field))), field...)
}

// A Decoder reads one field after the other. Once one is missing it returns zero values, so a
// caller checks Bad at the end, and in each loop over a count that the other node has sent.
type Decoder struct {
	Rest []byte // what has not been read
	Bad  bool
}

// take removes the next n bytes, or fails unless ok.
func (d *Decoder) take(n int, ok bool) (field []byte) {
	if !ok {
		d.Rest, d.Bad = nil, true
		return nil
	}
	field, d.Rest = d.Rest[:n:n], d.Rest[n:]
	return field
}

// Uvarint reads an unsigned number.
func (d *Decoder) Uvarint() uint64 {
	v, n := binary.Uvarint(d.Rest)
	d.take(n, n > 0)
	return v
}

// Varint reads a signed number.
func (d *Decoder) Varint() int64 {
	v, n := binary.Varint(d.Rest)
	d.take(n, n > 0)
	return v
}

// Byte reads one byte.
func (d *Decoder) Byte() byte {
	if b := d.take(1, len(d.Rest) > 0); b != nil {
		return b[0]
	}
	return 0
}

// Bytes reads what AppendBytes wrote. It returns a part of the message, or nil for no bytes.
func (d *Decoder) Bytes() []byte {
	if n := d.Uvarint(); n > 0 {
		return d.take(int(n), n <= uint64(len(d.Rest)))
	}
	return nil
}
