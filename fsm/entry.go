package fsm

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/transaction"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/resp"
)

// An Entry is the content of one log entry: batches, and the time and seed that their
// commands use.
type Entry struct {
	Time    int64  // the leader's clock, milliseconds since 1970
	Seed    uint64 // of the random numbers
	Batches []Batch
}

// A Batch is a numbered group of writes from one origin. An origin has at most one batch
// in flight, so a new one says that the origin has the replies to all before it, or has
// given them up.
type Batch struct {
	Origin Origin
	Seq    uint64 // counts up from 1 within a life
	Body   []byte // groups, see Group
}

// ErrDamaged is wrapped by the errors of corrupt entries and snapshots.
var ErrDamaged = errors.New("damaged data")

// ErrNewer is wrapped by the errors of entries and snapshots that only a newer
// version of trivet can read.
var ErrNewer = level.ErrNewer

// An entry is encoded as
//
//	entry    format(1) crc32c(4) time(8) seed(8) n(v) { batch }
//	batch    id(8) life(4) seq(v) size(v) { group }
//	group    db(1) [ work-limit(v) ] [ flags(1) [ db(1) ] ] n(v) { command }    see atomicGroup
//	command  n(v) { size<<1 + typed(v) argument }                the name first
//
// in the notation of stateMagic. Logs of older versions are read again after an upgrade, so
// what is written once must stay readable.

// entryFormat is the first byte of an entry. It changes when older versions would misread
// the rest.
const entryFormat = 1

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// entryHeader is the size of the format byte and the checksum of everything after it.
const entryHeader = 5

// Append encodes e after dst.
func (e *Entry) Append(dst []byte) []byte {
	start, size := len(dst), entryHeader+16+binary.MaxVarintLen64
	for i := range e.Batches {
		size += len(e.Batches[i].Body) + maxBatchHeader
	}
	dst = e.appendHeader(slices.Grow(dst, size))
	for i := range e.Batches {
		dst = e.Batches[i].Append(dst)
	}
	seal(dst[start:])
	return dst
}

func (e *Entry) appendHeader(dst []byte) []byte {
	dst = append(dst, entryFormat, 0, 0, 0, 0)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(e.Time))
	dst = binary.LittleEndian.AppendUint64(dst, e.Seed)
	return binary.AppendUvarint(dst, uint64(len(e.Batches)))
}

// seal fills in the checksum of an encoded entry.
func seal(entry []byte) {
	binary.LittleEndian.PutUint32(entry[1:], crc32.Checksum(entry[entryHeader:], castagnoli))
}

// maxBatchHeader is the most bytes that a batch takes besides its body.
const maxBatchHeader = 12 + 2*binary.MaxVarintLen64

// CheckEntry verifies the format and checksum of an encoded entry.
func CheckEntry(data []byte) error {
	switch {
	case len(data) < entryHeader:
		return fmt.Errorf("entry of %d bytes: %w", len(data), ErrDamaged)
	case data[0] > entryFormat:
		return fmt.Errorf("entry of format %d: %w", data[0], ErrNewer)
	case data[0] != entryFormat:
		return fmt.Errorf("entry of format %d: %w", data[0], ErrDamaged)
	case binary.LittleEndian.Uint32(data[1:]) != crc32.Checksum(data[entryHeader:], castagnoli):
		return fmt.Errorf("entry with a wrong checksum: %w", ErrDamaged)
	}
	return nil
}

// DecodeEntry reads what Append wrote. The batches' bodies share data's bytes.
func DecodeEntry(data []byte) (Entry, error) {
	if err := CheckEntry(data); err != nil {
		return Entry{}, err
	}
	d := decoder{b: data[entryHeader:]}
	e := Entry{Time: int64(d.fixed64()), Seed: d.fixed64()}
	for n := d.uvarint(); n > 0 && d.err == nil; n-- {
		e.Batches = append(e.Batches, d.batch())
	}
	if d.err == nil && len(d.b) > 0 {
		d.fail()
	}
	return e, d.err
}

// Append encodes b after dst.
func (b *Batch) Append(dst []byte) []byte { return append(b.appendHeader(dst), b.Body...) }

func (b *Batch) appendHeader(dst []byte) []byte {
	dst = binary.LittleEndian.AppendUint64(dst, b.Origin.ID)
	dst = binary.LittleEndian.AppendUint32(dst, b.Origin.Life)
	dst = binary.AppendUvarint(dst, b.Seq)
	return binary.AppendUvarint(dst, uint64(len(b.Body)))
}

// DecodeBatch reads what Append wrote. The body shares data's bytes.
func DecodeBatch(data []byte) (Batch, error) {
	d := decoder{b: data}
	b := d.batch()
	if d.err == nil && len(d.b) > 0 {
		d.fail()
	}
	return b, d.err
}

// A Group is a run of commands of one session, applied with nothing in between. A batch's
// body is a sequence of encoded groups.
type Group struct {
	// Atomic groups are rolled back as a whole if a command exceeds a limit. It needs
	// level 1.
	Atomic bool
	// WorkLimit is that of the client's user, see Settings.WorkLimit. Unless it is 0 it needs
	// level 4.
	WorkLimit int
	// Worker lets the group add jobs and other data to a full cluster, and exceed the limits of queues. It needs level 4.
	Worker bool
	// Reserve lets it add anything but jobs to a full cluster. It needs level 5, where it covers some jobs, too.
	Reserve bool
	// Holds has the group end at its first Refusal, which then says what was refused. It needs level 6.
	Holds bool
	// Starts and Neighbour are in logs of level 5; see limits.Permit.
	Starts, Neighbour bool
	// Waits has a request postponed while too many pops are unconfirmed for its own to be kept. Brief has one
	// postponed if the group's replies would exceed 64 KiB. See Postponed. They need level 5.
	Waits, Brief bool
	// NoPops has a request postponed if it would make a numbered pop. It needs level 6.
	NoPops bool
	// MayRead lets the node answer the group as a read if it would change nothing. It is not encoded.
	MayRead bool
	// Rides says that the group is in no hurry, and may wait a moment for a batch that others
	// begin. It is not encoded.
	Rides bool
	// Yields says that if a command in its batch ends at a limit, or the batch has large replies, the commands
	// that the entry had no room for go back to the sender instead of into the next batch. It is not encoded.
	Yields bool

	buf []byte // the commands
	n   int
}

// Flags in the first byte of a group, whose other bits are the database.
const (
	atomicGroup    = 0x80
	limitedGroup   = 0x40 // a work limit follows
	workerGroup    = 0x20
	moreFlags      = 0x10 // a byte with these follows:
	reserveGroup   = 0x01
	startGroup     = 0x02
	waitGroup      = 0x04
	briefGroup     = 0x08
	neighbourGroup = 0x10
	holdGroup      = 0x20
	noPopsGroup    = 0x40
	wideGroup      = 0x80 // a byte with the database follows, and the first byte has none
)

// Len returns the number of commands.
func (g *Group) Len() int { return g.n }

// Size returns the size of the encoded commands in bytes.
func (g *Group) Size() int { return len(g.buf) }

// Bytes returns the encoding of the commands, which must not be changed.
func (g *Group) Bytes() []byte { return g.buf }

// Reset empties the group and keeps its memory.
func (g *Group) Reset() { *g = Group{buf: g.buf[:0]} }

// Grow reserves memory for so many more bytes, so that a large group is not copied as it grows.
func (g *Group) Grow(bytes int) {
	if bytes > cap(g.buf)-len(g.buf) {
		g.buf = resp.AppendLong(make([]byte, 0, len(g.buf)+bytes), g.buf)
	}
}

// Add appends a command under its row's name and ignores args[0]. Typed marks the
// arguments that are values in canonical encoding; nil means none.
func (g *Group) Add(c *Command, args [][]byte, typed []bool) {
	g.buf = binary.AppendUvarint(g.buf, uint64(len(args)))
	g.addWord(c.Name)
	g.addArguments(args, typed)
}

func (g *Group) addWord(word string) {
	g.buf = append(binary.AppendUvarint(g.buf, uint64(len(word))<<1), word...)
}

// addArguments ends a command with all args but the first.
func (g *Group) addArguments(args [][]byte, typed []bool) {
	for i := 1; i < len(args); i++ {
		head := uint64(len(args[i])) << 1
		if typed != nil && typed[i] {
			head |= 1
		}
		g.buf = binary.AppendUvarint(g.buf, head)
		g.buf = resp.AppendLong(g.buf, args[i])
	}
	g.n++
}

// From returns a group with the commands from index n on. It shares g's memory.
func (g *Group) From(n int) *Group {
	d := decoder{b: g.buf}
	for range n {
		d.skip()
	}
	return g.part(d.b, g.n-n)
}

// Until returns a group with the first n commands. It shares g's memory.
func (g *Group) Until(n int) *Group {
	end := len(g.buf) - g.From(n).Size()
	return g.part(g.buf[:end:end], n)
}

func (g *Group) part(buf []byte, n int) *Group {
	part := *g
	part.Rides, part.buf, part.n = false, buf, n
	return &part
}

// MaxGroupHeader is the most bytes that Append adds to the Size of a group without a WorkLimit.
const MaxGroupHeader = 3 + binary.MaxVarintLen64

// Append encodes the group after dst, for a session in the given database. One beyond FirstDatabases needs level 6.
func (g *Group) Append(dst []byte, db int) []byte {
	wide := db >= FirstDatabases
	head := flag(!wide, byte(db)) | flag(g.Atomic, atomicGroup) | flag(g.Worker, workerGroup)
	more := flag(g.Reserve, reserveGroup) | flag(g.Starts, startGroup) | flag(g.Waits, waitGroup) | flag(g.Brief, briefGroup) |
		flag(g.Neighbour, neighbourGroup) | flag(g.Holds, holdGroup) | flag(g.NoPops, noPopsGroup) | flag(wide, wideGroup)
	head |= flag(more != 0, moreFlags)
	if g.WorkLimit > 0 {
		dst = binary.AppendUvarint(append(dst, head|limitedGroup), uint64(g.WorkLimit))
	} else {
		dst = append(dst, head)
	}
	if more != 0 {
		dst = append(dst, more)
	}
	if wide {
		dst = append(dst, byte(db))
	}
	dst = binary.AppendUvarint(dst, uint64(g.n))
	return append(dst, g.buf...)
}

func flag(set bool, bit byte) byte {
	if set {
		return bit
	}
	return 0
}

// A groupHeader is what applies to all commands of a group.
type groupHeader struct {
	limits.Permit
	db        int
	atomic    bool
	waits     bool
	brief     bool
	noPops    bool
	workLimit int
}

// group reads the header of a group, and the number of its commands.
func (d *decoder) group(at uint64) (h groupHeader, commands uint64) {
	head := d.byte()
	if level.Bounds.On(at) {
		h.atomic, head = head&atomicGroup != 0, head&^atomicGroup
	}
	if level.Shortages.On(at) {
		h.Worker, head = head&workerGroup != 0, head&^workerGroup
	}
	if level.WorkLimits.On(at) && head&limitedGroup != 0 {
		h.workLimit, head = int(min(max(d.uvarint(), cost.Limit), settings.MaxWorkLimit)), head&^limitedGroup
	}
	if head&moreFlags != 0 && level.WaitingPushes.On(at) {
		more := d.byte()
		h.Reserve, h.Starts, head = more&reserveGroup != 0, more&startGroup != 0, head&^moreFlags
		h.waits, h.brief, h.Neighbour = more&waitGroup != 0, more&briefGroup != 0, more&neighbourGroup != 0
		h.Holds = more&holdGroup != 0 && level.Permits.On(at)
		h.noPops = more&noPopsGroup != 0 && level.Drains.On(at)
		if more&wideGroup != 0 && level.MoreDatabases.On(at) {
			h.db = int(d.byte())
		}
	}
	if commands = d.uvarint(); head >= FirstDatabases || head > 0 && h.db > 0 {
		d.fail()
	}
	h.db += int(head)
	return h, commands
}

// A decoder reads values one after another and keeps the first error. What it returns
// shares the memory of b. Snapshots, which come from a file, have value.Decoder.
type decoder struct {
	b   []byte
	err error
}

// fail notes the error and drops the rest, which ends the loops over d.b.
func (d *decoder) fail() {
	if d.err == nil {
		d.err = fmt.Errorf("entry ends too early or too late: %w", ErrDamaged)
	}
	d.b = nil
}

func (d *decoder) uvarint() uint64 {
	if b := d.b; len(b) > 0 && b[0] < 0x80 {
		d.b = b[1:]
		return uint64(b[0])
	}
	n, size := binary.Uvarint(d.b)
	if size <= 0 {
		d.fail()
		return 0
	}
	d.b = d.b[size:]
	return n
}

// bytes returns the next n bytes. Their capacity ends there, too, so that append cannot
// overwrite what follows.
func (d *decoder) bytes(n uint64) []byte {
	if n > uint64(len(d.b)) {
		d.fail()
		return nil
	}
	b := d.b[:n:n]
	d.b = d.b[n:]
	return b
}

func (d *decoder) fixed64() uint64 {
	if b := d.bytes(8); b != nil {
		return binary.LittleEndian.Uint64(b)
	}
	return 0
}

func (d *decoder) fixed32() uint32 {
	if b := d.bytes(4); b != nil {
		return binary.LittleEndian.Uint32(b)
	}
	return 0
}

func (d *decoder) byte() byte {
	if b := d.bytes(1); b != nil {
		return b[0]
	}
	return 0
}

// argument reads one argument of a command. Typed means that it is a value in canonical
// encoding.
func (d *decoder) argument() (arg []byte, typed bool) {
	head := d.uvarint()
	return d.bytes(head >> 1), head&1 == 1
}

// arguments reads a command, and appends its arguments and whether each is typed.
func (d *decoder) arguments(argv [][]byte, types []bool) ([][]byte, []bool) {
	for argc := d.uvarint(); argc > 0 && d.err == nil; argc-- {
		if b := d.b; len(b) > 0 && b[0] < 0x80 && int(b[0]>>1) < len(b) { // most are short, and d.argument cannot be inlined
			end := 1 + b[0]>>1
			argv, types, d.b = append(argv, b[1:end:end]), append(types, b[0]&1 == 1), b[end:]
			continue
		}
		arg, typed := d.argument()
		argv, types = append(argv, arg), append(types, typed)
	}
	return argv, types
}

// skip reads a command and ignores it.
func (d *decoder) skip() {
	for argc := d.uvarint(); argc > 0 && d.err == nil; argc-- {
		d.argument()
	}
}

func (d *decoder) batch() Batch {
	b := Batch{Origin: Origin{ID: d.fixed64(), Life: d.fixed32()}, Seq: d.uvarint()}
	b.Body = d.bytes(d.uvarint())
	return b
}

// AddPop is Add for a command that Delivers: what it pops is kept under a number, unless that is 0.
// The origin must not use a number again in the same life. For the reply of a script see OfScript.
func (g *Group) AddPop(number uint64, c *Command, args [][]byte, typed []bool) {
	if number == 0 {
		g.Add(c, args, typed)
		return
	}
	var digits [20]byte
	g.buf = binary.AppendUvarint(g.buf, uint64(PopArgs+len(args)))
	g.addWord("TX|POP")
	g.addWord(string(strconv.AppendUint(digits[:0], number, 10)))
	g.addWord(c.Name)
	g.addArguments(args, nil)
}

// Untracked is the number for a script of which nothing is to be kept, so that ScriptTakes still tells. It needs level 6.
const Untracked = transaction.Untracked

// PopArgs is how many arguments AddPop puts before those of a command.
const PopArgs = 2

// OfScript returns the reply of a script that AddPop wrapped, and whether what it has popped is
// kept. Only a script that does nothing but remove elements, and replies with them, is like a
// pop. Others keep books of their own.
func OfScript(v resp.Value) (reply resp.Value, kept bool) {
	if len(v.Elems) != 2 {
		return v, false
	}
	return v.Elems[1], v.Elems[0].Int == 1
}

// ScriptTakes reports whether a script that AddPop wrapped has taken jobs, although nothing of that is kept.
// Below level 6 it is enough that it has tried.
func ScriptTakes(v resp.Value) bool {
	return len(v.Elems) == 2 && v.Elems[0].Int == transaction.ScriptTakes
}
