package fsm

import (
	"io"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/value"
)

// A state is encoded as
//
//	"trivet state" format(1)                        see stateFormat
//	index(8) now(8)
//	n { id(8) life(4) seq(v) n(v) { reply(s) } }    origins by id
//	{ mark(1) section }                             see sections; empty ones are left out
//	{ db n(v) { key(s) kind(1) ExpireAt(8) rev(v) value } } 0(1)    see keyspace/databases.go
//	crc32c(4) of all before
//
// where v is a varint, s a string after its length as a varint, and a number in
// parentheses the size of a little-endian integer. Keys are sorted by shard, then by
// bytes, so that equal states have equal encodings.
//
// An image begins with imageMagic, and has stubs for what is cold: see value/image.go and coldForm.
const (
	stateMagic  = "trivet state"
	imageMagic  = "trivet stubs"
	stateFormat = 1 // of a state at level 0
	levelFormat = 2 // of a higher level: versions without levels reject it as newer
)

// Encode writes the state to w. Apply may go on meanwhile. It reads all cold data, a record at a time.
func (f *Frozen) Encode(w io.Writer) error { return f.encode(value.NewEncoder(w)) }

// EncodeImage writes what is resident, and stubs for the rest. Unlike the canonical encoding, that
// differs between nodes. The segments must include those of all stubs.
func (f *Frozen) EncodeImage(w io.Writer, segments []*value.Segment) error {
	e := value.NewEncoder(w)
	e.WriteImage(segments)
	return f.encode(e)
}

func magicOf(image bool) string {
	if image {
		return imageMagic
	}
	return stateMagic
}

func (f *Frozen) encode(e *value.Encoder) (err error) {
	defer catchStorageFault(&err)
	f.encodeHead(e)
	f.keys.EncodeKeys(e)
	e.Byte(0)
	return e.Finish()
}

// A Part is one of up to MaxParts equal shares of the keys. The zero value is all keys.
type Part = keyspace.Part

// MaxParts is the most parts that the keys can be divided into.
const MaxParts = keyspace.MaxParts

// Fingerprint returns a hash of all that Encode writes, in a fraction of the time if there are many keys. Of the keys
// outside a part it covers only the number and the size, and the view lacks them afterwards. It copies
// bytes to w in proportion to its work, so that w can slow it down or end it.
func (f *Frozen) Fingerprint(w io.Writer, p Part) (_ uint64, err error) {
	defer catchStorageFault(&err)
	f.keys.Narrow(p)
	keys, err := f.keys.Fingerprint(w)
	if err != nil {
		return 0, err
	}
	if !p.Whole() {
		keys += uint64(f.Keys())<<32 + uint64(f.keys.Bytes())
	}
	hash := xxhash.New()
	e := value.NewEncoder(io.MultiWriter(hash, w))
	f.encodeHead(e)
	e.Fixed64(keys)
	err = e.Flush()
	return hash.Sum64(), err
}

// encodeHead writes all but the keys.
func (f *Frozen) encodeHead(e *value.Encoder) {
	e.Raw([]byte(magicOf(e.Image())))
	if f.fields.Level == 0 {
		e.Byte(stateFormat)
	} else {
		e.Byte(levelFormat)
	}
	e.Fixed64(f.keys.Index)
	e.Fixed64(uint64(f.fields.Now))
	encodeOrigins(e, f.origins)
	for i := range sections {
		if sec := &sections[i]; sec.has(f) {
			e.Byte(sec.mark)
			sec.encode(e, f)
		}
	}
}

func encodeOrigins(e *value.Encoder, origins map[uint64]exec.LastBatch) {
	e.Uvarint(uint64(len(origins)))
	for _, id := range slices.Sorted(maps.Keys(origins)) {
		o := origins[id]
		e.Fixed64(id)
		e.Fixed32(o.Life)
		e.Uvarint(o.Seq)
		e.Uvarint(uint64(len(o.Replies)))
		for _, v := range o.Replies {
			e.Value(v)
		}
	}
}
