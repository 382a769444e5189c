package rdb

import (
	"bufio"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// A Key is a key of a file.
type Key struct {
	DB       int
	Name     string
	ExpireAt int64 // milliseconds since 1970, 0 for never
	Value    Value
}

// A Reader reads a file of Redis or Valkey key by key.
type Reader struct {
	d         decoder
	version   int
	db        int
	libraries []string
	streamDB  int
	keys      uint64 // read so far
	announced uint64 // keys, by the headers of the databases
	err       error  // ended the reading
}

// NewReader returns a Reader of the file r.
func NewReader(r io.Reader) *Reader {
	return &Reader{d: decoder{r: bufio.NewReaderSize(r, 256<<10), allTypes: true, lenient: true}}
}

// A KeyError says why a key cannot be read. The next ones can.
type KeyError struct {
	DB   int
	Name string
	Err  error
}

func (e *KeyError) Error() string {
	return fmt.Sprintf("key %q of database %d: %v", e.Name, e.DB, e.Err)
}

func (e *KeyError) Unwrap() error { return e.Err }

// Libraries returns the code of the function libraries. In the file they precede all keys.
func (r *Reader) Libraries() []string { return r.libraries }

// StreamDB returns the database that is selected in the replication stream that follows the file.
func (r *Reader) StreamDB() int { return r.streamDB }

// Limit makes it an error, which wraps ErrLong, if a string has more than so many bytes, or if more than so
// many elements would have to be held at once. Call it before Next.
func (r *Reader) Limit(bytes, elements int) { r.d.longest, r.d.mostHeld = uint64(bytes), elements }

// Offset returns how many bytes of the file Next has read.
func (r *Reader) Offset() int64 { return int64(r.d.pos) }

// Opcodes, which occur in the place of a type.
const (
	opFirst       = 200 // no type has such a number
	opNoEvict     = 241
	opTemplate    = 242
	opKeyMeta     = 243
	opSlotImport  = 243 // of Valkey
	opSlotInfo    = 244
	opFunction    = 245
	opFunctionOld = 246
	opModuleAux   = 247
	opIdle        = 248
	opFreq        = 249
	opAux         = 250
	opResizeDB    = 251
	opExpireMs    = 252
	opExpire      = 253
	opSelectDB    = 254
	opEOF         = 255
)

// Next returns the next key, or io.EOF at the end if the checksum is right. After a *KeyError the next
// call returns the next key. Any other error is final and says where it occurred.
func (r *Reader) Next() (*Key, error) {
	if r.err != nil {
		return nil, r.err
	}
	if r.d.pos == 0 {
		r.header()
	}
	k, err := r.next()
	if r.d.err != nil {
		r.err = r.d.err
		if err = r.err; err != io.EOF && r.announced > r.keys {
			r.err = fmt.Errorf("after %d of %d keys: %w", r.keys, r.announced, err)
		}
		return nil, r.err
	}
	return k, err
}

func (r *Reader) next() (*Key, error) {
	k := &Key{}
	for r.d.err == nil {
		at := r.d.pos
		switch op := r.d.byte(); {
		case r.d.err != nil:
		case op == opEOF:
			r.end()
		case op == opExpire:
			k.ExpireAt = int64(int32(r.d.fixed32())) * 1000
		case op == opExpireMs:
			k.ExpireAt = int64(r.d.fixed64())
		case op == opKeyMeta && !r.d.valkey:
			k.Value.ModuleData = r.d.skipMeta()
		case op >= opFirst:
			r.special(op)
		default:
			return r.key(k, op, at)
		}
		if r.d.err != nil && r.d.err != io.EOF {
			r.d.err = fmt.Errorf("at byte %d: %w", at, r.d.err)
		}
	}
	return nil, r.d.err
}

// key reads a key after its type. The key began at a byte of the file.
func (r *Reader) key(k *Key, typ byte, at uint64) (*Key, error) {
	k.DB, k.Name = r.db, r.d.string()
	r.d.split.begin(k, r.d.consumed())
	r.d.held = 0
	moduleData := k.Value.ModuleData
	k.Value = r.d.value(typ)
	k.Value.ModuleData = moduleData
	if r.d.err != nil {
		r.d.err = fmt.Errorf("key %q of database %d, at byte %d: %w", k.Name, k.DB, at, r.d.err)
		return nil, r.d.err
	}
	r.keys++
	if flaw := r.d.flaw; flaw != nil {
		r.d.flaw = nil
		return nil, &KeyError{k.DB, k.Name, flaw}
	}
	return k, nil
}

// special reads an opcode that is not about a key, or that trivet does not need.
func (r *Reader) special(op byte) {
	switch op {
	case opSelectDB:
		n := r.d.length()
		if n > 1<<20 {
			r.d.fail("database %d", n)
		}
		r.db = int(n)
	case opResizeDB:
		r.announced += r.d.length()
		r.d.length() // those that expire
	case opSlotInfo:
		r.d.length()
		r.d.length()
		r.d.length()
	case opAux:
		if name, text := r.d.string(), r.d.string(); name == "repl-stream-db" {
			r.streamDB, _ = strconv.Atoi(text)
		}
	case opIdle:
		r.d.length()
	case opFreq:
		r.d.byte()
	case opModuleAux:
		r.d.length() // the module
		r.d.length() // always moduleUnsigned, then when it was written
		r.d.length()
		r.d.skipModule()
	case opFunction:
		r.libraries = append(r.libraries, r.d.string())
	case opFunctionOld:
		r.d.err = fmt.Errorf("functions in the format of Redis 7.0's early release candidates: %w", ErrNewer)
	default:
		r.newer(op)
	}
	if r.d.err == nil {
		r.d.err = r.d.flaw
	}
}

// newer is special for the opcodes of Redis 8.6, Valkey 9.0 and later.
func (r *Reader) newer(op byte) {
	switch {
	case r.d.valkey && op == opSlotImport: // slots that were being moved from another node
		r.d.blob()
		r.d.each(func() { r.d.length(); r.d.length() })
	case !r.d.valkey && op == opTemplate:
		r.d.template()
	case !r.d.valkey && op == opNoEvict:
	case r.d.err == nil:
		r.d.err = fmt.Errorf("opcode %d: %w", op, ErrNewer)
	}
}

// A file begins with a magic word, followed by the digits of its version.
const headerSize = len("REDIS0011")

func (r *Reader) header() {
	var head [headerSize]byte
	b := string(r.d.full(head[:]))
	digits, redis := strings.CutPrefix(b, "REDIS")
	if !redis {
		digits, r.d.valkey = strings.CutPrefix(b, "VALKEY")
	}
	version, err := strconv.ParseUint(digits, 10, 16)
	if err != nil || version == 0 {
		r.d.fail("a file that begins with %q is not an RDB file", b)
	}
	r.version = int(version)
}

// checksumVersion is the first version with a checksum at the end of files.
const checksumVersion = 5

// end verifies the checksum. 0 means that there is none.
func (r *Reader) end() {
	if r.version >= checksumVersion {
		sum := r.d.sum
		if want := r.d.fixed64(); r.d.err == nil && want != 0 && want != sum {
			r.d.err = fmt.Errorf("the file is damaged, and keys that were read from it may be too: %w", ErrChecksum)
		}
	}
	if r.d.err == nil {
		r.d.err = io.EOF
	}
}
