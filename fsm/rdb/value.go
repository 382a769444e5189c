package rdb

import (
	"errors"
)

// A Kind is a type of Redis's values.
type Kind uint8

// The kinds of values.
const (
	String Kind = iota
	List
	Set
	Hash
	ZSet
	Streams
)

// A Value is a decoded value. If the input is damaged, elements may occur twice, which the caller
// notices when it adds them to its own containers.
type Value struct {
	Kind   Kind
	Str    string    // of a String
	Elems  []string  // of a List, Set or ZSet; of a Hash, fields and values in turn
	Scores []float64 // of a ZSet, one for each element; never NaN
	Stream *Stream   // of Streams

	Deadlines []int64 // of a Hash, one for each field, milliseconds since 1970, 0 for never; nil where none expires

	ModuleData bool // modules stored metadata with the key, which was skipped
}

// Empty reports whether the value has no elements, which no key may have.
func (v *Value) Empty() bool {
	return v.Kind != String && v.Kind != Streams && len(v.Elems) == 0
}

// An ID identifies an entry of a stream.
type ID struct{ Ms, Seq uint64 }

// Less reports whether id is before other.
func (id ID) Less(other ID) bool {
	return id.Ms < other.Ms || id.Ms == other.Ms && id.Seq < other.Seq
}

// A Stream is the value of a stream. Entries are in the order of their IDs, and none is after Last.
type Stream struct {
	Entries    []Entry
	Last       ID
	MaxDeleted ID
	Added      uint64 // entries ever added
	Groups     []Group
	IDMP       IDMP
}

// IDMP is what a stream remembers to recognize duplicates in XADD. It is zero if the format has none.
type IDMP struct {
	Duration   uint64 // seconds
	MaxSize    uint64 // messages for each producer
	Added      uint64 // messages ever recorded
	Duplicates uint64
	Messages   []Message // grouped by producer, each in the order in which they were recorded
}

// A Message is an idempotent ID of a producer, with the entry that it became.
type Message struct {
	Producer, ID string
	Entry        ID
}

// An Entry is an entry of a stream. Fields has alternating names and values.
type Entry struct {
	ID     ID
	Fields []string
}

// UnknownRead is Group.Read if Redis does not know the number.
const UnknownRead = -1

// A Group is a consumer group of a stream.
type Group struct {
	Name      string
	Last      ID        // delivered
	Read      int64     // entries read, or UnknownRead
	Pending   []Pending // of all consumers, in the order of IDs
	Consumers []Consumer
	Released  []ID // the pending entries with NoConsumer, in the order in which XNACK released them
}

// NoConsumer is Pending.Consumer of a released entry.
const NoConsumer = -1

// A Pending is an entry that was delivered and not acknowledged. Consumer is an index into the
// group's Consumers, or NoConsumer.
type Pending struct {
	ID        ID
	Delivered int64 // milliseconds since 1970
	Count     uint64
	Consumer  int
}

// A Consumer of a group. Times are milliseconds since 1970.
type Consumer struct {
	Name   string
	Seen   int64
	Active int64 // -1 for never
}

// Errors of this package wrap these.
var (
	ErrFormat   = errors.New("bad RDB data")
	ErrChecksum = errors.New("version or checksum of RDB data are wrong")
	ErrOpcode   = errors.New("RDB data of another kind than expected")
	ErrTooLarge = errors.New("RDB data that is too large once it is decompressed")
	ErrLong     = errors.New("more than trivet can hold")
	ErrNewer    = errors.New("RDB data of a newer version or another product")
	ErrForeign  = errors.New("trivet has no such type")
)

// The types of values in RDB data.
const (
	typeString       = 0
	typeList         = 1
	typeSet          = 2
	typeZSet         = 3
	typeHash         = 4
	typeZSet2        = 5
	typeModule       = 6
	typeModule2      = 7
	typeHashZipmap   = 9
	typeListZiplist  = 10
	typeSetIntset    = 11
	typeZSetZiplist  = 12
	typeHashZiplist  = 13
	typeQuicklist    = 14
	typeStreams      = 15
	typeHashListpack = 16
	typeZSetListpack = 17
	typeQuicklist2   = 18
	typeStreams2     = 19
	typeSetListpack  = 20
	typeStreams3     = 21
	typesEnd         = 26 // the end of the types that ParseDump accepts
)

// The versions of the format.
const (
	writtenVersion = 10 // of Redis 7.0
	// maxVersion is the version of Redis 7.4. Only hashes with fields that expire are new in it.
	maxVersion = 12

	activeVersion   = 11 // of Redis 7.2: typeStreams3
	idmpVersion     = 13 // of Redis 8.6: typeStreams4
	releasedVersion = 14 // of Redis 8.8: typeStreams5

	// The last versions whose types are known: those of Redis 8.10 and Valkey 9.2.
	newestVersion, newestValkeyVersion = 15, 81
)
