package recording

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
)

// This file encodes entries without package fsm, so that a change to their format is noticed too.

// Flags in the first byte of a group.
const (
	atomicGroup  = 0x80
	limitedGroup = 0x40
	workerGroup  = 0x20
)

// An origin sends batches.
type origin struct {
	id   uint64
	life uint32
}

// client is the origin of batches that name none.
var client = origin{7, 1}

// A builder encodes the entry of a line.
type builder struct {
	seqs map[origin]uint64 // of the last batch of each
	db   int               // of groups that name none

	entry, batch, group, command counted
	from                         origin
	seq                          uint64 // 0 for the next one
	flags, groupDB               int
	limit                        uint64
	err                          error
}

// counted are some encoded items.
type counted struct {
	n    uint64
	data []byte
}

func (c *counted) appendTo(dst []byte) []byte {
	dst = append(binary.AppendUvarint(dst, c.n), c.data...)
	*c = counted{data: c.data[:0]}
	return dst
}

func newBuilder(seqs map[origin]uint64, db int) *builder {
	return &builder{seqs: seqs, db: db, groupDB: db, from: client}
}

// add adds tokens. Count is the value of "#".
func (b *builder) add(tokens []token, count int) {
	for i := range tokens {
		switch t := &tokens[i]; {
		case t.pieces == nil:
			for j := range t.times {
				b.add(t.run, count*t.times+j)
			}
		case t.plain == ",":
			b.endCommand()
		case t.plain == ";":
			b.endGroup()
		case t.plain == "|":
			b.endBatch()
		case b.command.n > 0 || !b.option(t.plain):
			b.addWord(t.expand(count), t.typed)
		}
	}
}

func (t *token) expand(count int) (word []byte) {
	for _, p := range t.pieces {
		if p.counter {
			word = fmt.Appendf(word, "%0*d", p.times, count)
		} else {
			word = append(word, bytes.Repeat([]byte(p.text), p.times)...)
		}
	}
	return word
}

// option takes a word before a command's name if it concerns the batch or the group.
func (b *builder) option(word string) bool {
	var err error
	switch name, value, _ := strings.Cut(word, "="); name {
	case "atomic":
		b.flags |= atomicGroup
	case "worker":
		b.flags |= workerGroup
	case "limit":
		b.flags |= limitedGroup
		b.limit, err = strconv.ParseUint(value, 0, 64)
	case "db":
		b.groupDB, err = strconv.Atoi(value)
	case "seq":
		b.seq, err = strconv.ParseUint(value, 0, 64)
	case "from":
		_, err = fmt.Sscanf(value, "%d.%d", &b.from.id, &b.from.life)
	default:
		return false
	}
	if err != nil {
		b.err = fmt.Errorf("%s: %w", word, err)
	}
	return true
}

func (b *builder) addWord(word []byte, typed bool) {
	head := uint64(len(word)) << 1
	if typed {
		head |= 1
	}
	b.command.data = append(binary.AppendUvarint(b.command.data, head), word...)
	b.command.n++
}

func (b *builder) endCommand() {
	if b.command.n > 0 {
		b.group.data = b.command.appendTo(b.group.data)
		b.group.n++
	}
}

func (b *builder) endGroup() {
	if b.endCommand(); b.group.n == 0 {
		return
	}
	b.batch.data = append(b.batch.data, byte(b.flags|b.groupDB))
	if b.flags&limitedGroup != 0 {
		b.batch.data = binary.AppendUvarint(b.batch.data, b.limit)
	}
	b.batch.data = b.group.appendTo(b.batch.data)
	b.flags, b.groupDB = 0, b.db
}

func (b *builder) endBatch() {
	if b.endGroup(); len(b.batch.data) == 0 {
		return
	}
	if b.seq == 0 {
		b.seqs[b.from]++
		b.seq = b.seqs[b.from]
	}
	data := binary.LittleEndian.AppendUint64(b.entry.data, b.from.id)
	data = binary.LittleEndian.AppendUint32(data, b.from.life)
	b.batch.n = uint64(len(b.batch.data))
	b.entry.data = b.batch.appendTo(binary.AppendUvarint(data, b.seq))
	b.entry.n++
	b.from, b.seq = client, 0
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// finish returns the entry as it is in the log.
func (b *builder) finish(time int64, seed uint64) ([]byte, error) {
	b.endBatch()
	const format, header = 1, 5
	data := binary.LittleEndian.AppendUint64([]byte{format, 0, 0, 0, 0}, uint64(time))
	data = b.entry.appendTo(binary.LittleEndian.AppendUint64(data, seed))
	binary.LittleEndian.PutUint32(data[1:], crc32.Checksum(data[header:], castagnoli))
	return data, b.err
}
