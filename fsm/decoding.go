package fsm

import (
	"bufio"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/jobs"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/value"
)

// Decode reads what Frozen.Encode wrote, into memory. Its errors wrap ErrDamaged, ErrNewer or an error
// of r.
func Decode(r io.Reader) (*State, error) { return Eviction{}.Decode(r, nil) }

// Decode returns a state with this Eviction, and evicts while it reads, so the data may be larger than
// the memory. With segments it reads what Frozen.EncodeImage wrote, and otherwise what Frozen.Encode
// did, or an image that needs none. An error may also be a value.StorageFault.
//
// If r has a method Loaded(bytes int), that is told of the blocks of keys which come from the segments instead.
func (e Eviction) Decode(r io.Reader, segments []*value.Segment) (_ *State, err error) {
	defer catchStorageFault(&err)
	buffered := bufio.NewReader(r)
	magic, _ := buffered.Peek(len(imageMagic)) // the decoder meets the same error
	d := value.NewDecoder(buffered, ErrDamaged)
	if segments != nil || e.Store != nil && string(magic) == imageMagic {
		d.ReadImage(segments)
	}
	var space keyspace.Space
	if meter, ok := r.(interface{ Loaded(bytes int) }); ok {
		space.Loaded = meter.Loaded
	}
	return decodeState(d, e, space)
}

// catchStorageFault is deferred, and turns a value.StorageFault into an error.
func catchStorageFault(err *error) {
	switch p := recover().(type) {
	case nil:
	case value.StorageFault:
		*err = p
	default:
		panic(p)
	}
}

// Inspect checks what Frozen.Encode wrote, and returns its level. Unless thorough, a right checksum is
// enough for it. Otherwise it decodes everything, and fails if more bytes would be pinned than the limit.
func (e Eviction) Inspect(r io.ReadSeeker, thorough bool, limit int) (level uint64, err error) {
	defer catchStorageFault(&err)
	start, err := r.Seek(0, io.SeekCurrent)
	if err != nil {
		return 0, err
	}
	if !thorough {
		if level, ok := Skim(r); ok {
			return level, nil
		}
		if _, err := r.Seek(start, io.SeekStart); err != nil { // the decoder names the cause
			return 0, err
		}
	}
	s, err := decodeState(value.NewDecoder(r, ErrDamaged), e, keyspace.Space{Limit: limit})
	if !thorough && errors.Is(err, keyspace.ErrTooMuchPinned) {
		err = fmt.Errorf("state with a wrong checksum: %w", ErrDamaged)
	}
	if err != nil {
		return 0, err
	}
	return s.store.Level, nil
}

// ErrTruncated is in the error for an encoded state that ends too early.
var ErrTruncated = value.ErrMissingEnd

// Skim reads an encoded state up to its level, and reports whether the checksum of all of it is right.
func Skim(r io.Reader) (level uint64, ok bool) {
	const residue = 0x48674bc7 // the CRC-32C of any bytes that end with their own
	sum := crc32.New(crc32.MakeTable(crc32.Castagnoli))
	r = io.TeeReader(r, sum)
	d, s := value.NewDecoder(r, ErrDamaged), NewState()
	if decodeHeader(d) != nil {
		return 0, false
	}
	s.store.Keys.Index, s.store.Now = d.Fixed64(), int64(d.Fixed64())
	if decodeOrigins(d, s); d.Byte() == markLevel {
		decodeLevel(d, s)
	}
	_, err := io.Copy(io.Discard, r)
	return s.store.Level, d.Err == nil && err == nil && sum.Sum32() == residue
}

// decodeState reads a state.
func decodeState(d *value.Decoder, e Eviction, space keyspace.Space) (*State, error) {
	s := NewState()
	s.SetEviction(e)
	loader := s.store.Keys.NewLoader(d, space)
	if err := decodeHeader(d); err != nil {
		return nil, err
	}
	s.store.Keys.Index = d.Fixed64()
	if s.store.Now = int64(d.Fixed64()); s.store.Now < 0 {
		d.Fail("time before 1970")
	}
	decodeOrigins(d, s)
	for mark := d.Byte(); mark != 0 && d.Err == nil; mark = d.Byte() {
		if sec := sectionOf(mark); sec != nil {
			sec.decode(d, s)
			continue
		}
		s.store.Keys.Level = s.store.Level
		s.store.UpdateJobKeys()
		loader.Database(mark, s.misplaced)
	}
	d.Finish()
	if d.Err != nil {
		return nil, d.Err
	}
	s.store.EndEntry()
	return s, nil
}

// misplaced says why a decoded object cannot be at a key, or returns "".
func (s *State) misplaced(db int, key string, o *keyspace.Object) string {
	switch {
	case db == keyspace.ScheduleDB && (key != string(keyspace.ScheduleKey) || o.Kind != keyspace.ZSet):
		return "schedule that is none"
	case db >= keyspace.JobsDB && !jobs.IsTable(key, o):
		return "jobs that are none"
	case !level.NewerValues.On(s.store.Level) && o.HasNewerValue():
		return "value of a later level"
	}
	return ""
}

func decodeHeader(d *value.Decoder) error {
	magic := d.Bytes(uint64(len(stateMagic)))
	format := d.Byte()
	switch {
	case d.Err != nil:
		return d.Err
	case string(magic) != magicOf(d.Image()):
		d.Fail("wrong start")
	case format > levelFormat:
		d.Err = fmt.Errorf("state of format %d: %w", format, ErrNewer)
	case format < stateFormat:
		d.Fail("format %d", format)
	}
	return d.Err
}

func decodeOrigins(d *value.Decoder, s *State) {
	for n := d.Uvarint(); n > 0 && d.Err == nil; n-- {
		id := d.Fixed64()
		o := exec.LastBatch{Life: d.Fixed32(), Seq: d.Uvarint()}
		for n := d.Uvarint(); n > 0 && d.Err == nil; n-- {
			o.Replies = append(o.Replies, d.Value())
		}
		if _, twice := s.store.Origins[id]; twice {
			d.Fail("origin that comes twice")
		}
		s.store.Origins[id] = o
	}
}
