package throttle

import (
	"encoding/binary"
	"hash/maphash"
)

// A scope is a set of requests that resemble one another.
type scope int

// The scopes, the narrower first.
const (
	sameKey     scope = iota // the same command or script on the same first key
	sameCommand              // the same command or script on any key
	scopes
)

// strikesToSuspect is how many overruns in a row make a scope suspect. The wider one needs more,
// since it is more likely to include good requests.
var strikesToSuspect = [scopes]int{sameKey: 3, sameCommand: 16}

// A Request identifies a command or a transaction, by a hash for each scope.
type Request struct {
	hashes [scopes]uint64
	name   nameSet
}

// A nameSet is a Bloom filter of command names.
type nameSet = uint64

func setOf(name string) nameSet { return 1 << (maphash.String(seed, name) % 64) }

// A Command is a request, or a part of a transaction.
type Command struct {
	Name        string
	Script, Key []byte // the script's text, SHA or function name, and the first key; nil for none
}

var seed = maphash.MakeSeed()

// maxHashed is how many bytes of a script or key count.
const maxHashed = 16 << 10

// NewRequest identifies a request by its commands. Name is that of the only one, or EXEC. Users may have different
// limits, so no scope includes two.
func NewRequest(user string, db int, name string, commands ...Command) (r Request) {
	r.name = setOf(name)
	for s := range scopes {
		var h hasher
		h.SetSeed(seed)
		h.number(int64(s))
		h.number(int64(db))
		h.text(user)
		h.text(name)
		for _, c := range commands {
			h.text(c.Name)
			h.bytes(c.Script)
			if s == sameKey {
				h.bytes(c.Key)
			}
		}
		r.hashes[s] = h.Sum64()
	}
	return r
}

// A hasher writes lengths before contents. Writes to a maphash.Hash never fail.
type hasher struct{ maphash.Hash }

func (h *hasher) number(n int64) {
	var b [8]byte
	_, _ = h.Write(binary.LittleEndian.AppendUint64(b[:0], uint64(n)))
}

func (h *hasher) text(s string) {
	h.number(int64(len(s)))
	_, _ = h.WriteString(s)
}

func (h *hasher) bytes(b []byte) {
	h.number(int64(len(b)))
	_, _ = h.Write(b[:min(len(b), maxHashed)])
}
