package stream

import (
	"cmp"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/payload"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// Errors of IDMP, IDMPAUTO, XCFGSET and XIDMPRECORD.
var (
	errIdmpTwice    = resp.Err("ERR syntax error, IDMP/IDMPAUTO specified multiple times")
	errIdmpProducer = resp.Err("ERR syntax error, IDMP requires a non-empty producer ID")
	errIdmpID       = resp.Err("ERR syntax error, IDMP requires a non-empty idempotent ID")
	errIdmpAuto     = resp.Err("ERR syntax error, IDMPAUTO requires a non-empty producer ID")
	errIdmpEntryID  = resp.Err("ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs")

	errCfgNone     = resp.Err("ERR At least one parameter must be specified")
	errCfgDuration = resp.Err("ERR IDMP-DURATION must be between 1 and 86400 seconds")
	errCfgMaxSize  = resp.Err("ERR IDMP-MAXSIZE must be between 1 and 10000 entries")

	errRecordProducer = resp.Err("ERR producer ID must be non-empty")
	errRecordID       = resp.Err("ERR idempotent ID must be non-empty")
	errRecordEntry    = resp.Err("ERR No such message in stream")
	errRecordTaken    = resp.Err("ERR IID already exists for this producer with a different stream ID")
)

// A message is what IDMP or IDMPAUTO says of an entry. Its producer is empty without these.
type message struct {
	producer, id []byte
	auto         bool     // the ID follows from the fields
	fields       [][]byte // if auto
}

// option parses IDMP or IDMPAUTO at the start of args and returns how many arguments it
// has, 0 if args starts with something else.
func (m *message) option(args [][]byte) (n int, fail resp.Value) {
	switch {
	case len(args) > 1 && resp.Is(args[0], "IDMPAUTO"):
		n = 2
	case len(args) > 2 && resp.Is(args[0], "IDMP"):
		n = 3
	default:
		return 0, resp.Nil
	}
	switch {
	case m.producer != nil:
		return 0, errIdmpTwice
	case n == 2 && len(args[1]) == 0:
		return 0, errIdmpAuto
	case len(args[1]) == 0:
		return 0, errIdmpProducer
	case n == 3 && len(args[2]) == 0:
		return 0, errIdmpID
	}
	m.producer, m.auto = args[1], n == 2
	if !m.auto {
		m.id = args[2]
	}
	return n, resp.Nil
}

// identify completes the message, if there is one, of an entry with these fields.
func (m *message) identify(tx *exec.Tx, fields [][]byte) {
	if m.producer == nil {
		return
	}
	if m.auto {
		m.id, m.fields = contentID(tx, fields), fields
	}
	tx.Charge(payload.IdmpWork + cost.Made(len(m.producer)+len(m.id)))
}

// sentBefore returns the entry that a message became when it was sent before, and counts
// the duplicate. The entry may have been deleted since.
func sentBefore(tx *exec.Tx, key []byte, s *value.Stream, opt *xaddOptions) (id value.StreamID, ok bool) {
	m := &opt.message
	if m.producer == nil {
		return id, false
	}
	by := value.Name(m.producer)
	id, ok = s.Producers.Entry(by, value.Name(m.id), tx.Now)
	if tx.NoExpiry { // the primary has decided: Redis sends a new entry with its ID, and a duplicate with *
		ok = opt.auto
	} else if !ok && m.auto && tx.Has(level.ContentIDs) && len(s.Producers.Oldest(by)) == oldContentIDSize {
		// The first attempt may have come before the level rose.
		id, ok = s.Producers.Entry(by, value.Name(oldContentID(tx, m.fields)), tx.Now)
	}
	if ok {
		ownStream(tx, key).Producers.Duplicates++
	}
	return id, ok
}

// maxForgotten is how many old messages an entry removes at most. It is more than one, so
// that they become fewer.
const maxForgotten = 10

// remember notes the message that became an entry of s, and forgets old ones. An
// entry without a message only does the latter.
func (m *message) remember(tx *exec.Tx, s *value.Stream, entry value.StreamID) {
	for n := 0; n < maxForgotten && s.Producers.Due(tx.Now); n++ {
		tx.Charge(payload.IdmpWork)
		s.Producers.Forget(s)
	}
	switch {
	case m.producer == nil:
	case tx.Has(level.IdempotenceRecords):
		s.Producers.Record(s, value.Name(m.producer), value.Name(m.id), entry, tx.Now)
		s.Producers.Added++
	default:
		s.Producers.Note(s, value.Name(m.producer), value.Name(m.id), tx.Now)
	}
}

// xidmpRecord remembers a message for an entry that exists. Redis writes it into its append-only file.
func xidmpRecord(tx *exec.Tx, args [][]byte) resp.Value {
	m := message{producer: args[2], id: args[3]}
	entry, fail := strictID(tx, args[4])
	switch {
	case fail.IsError():
		return fail
	case len(m.producer) == 0:
		return errRecordProducer
	case len(m.id) == 0:
		return errRecordID
	}
	m.identify(tx, nil)
	s, fail := existingStream(tx, args[1], errs.NoSuchKey)
	switch {
	case fail.IsError():
		return fail
	case !s.Has(entry):
		return errRecordEntry
	}
	switch known, ok := s.Producers.Entry(value.Name(m.producer), value.Name(m.id), tx.Now); {
	case !ok:
		m.remember(tx, ownStream(tx, args[1]), entry)
	case known != entry:
		return errRecordTaken
	}
	return resp.OK
}

// parseXCfgSet parses: [IDMP-DURATION seconds] [IDMP-MAXSIZE count]. What is not given
// stays 0.
func parseXCfgSet(args [][]byte) (duration, maxSize int64, fail resp.Value) {
	if len(args) == 0 {
		return 0, 0, errCfgNone
	}
	for ; len(args) > 0; args = args[2:] {
		to, most, out := &duration, int64(settings.MaxIdmpDuration), errCfgDuration
		if resp.Is(args[0], "IDMP-MAXSIZE") {
			to, most, out = &maxSize, settings.MaxIdmpSize, errCfgMaxSize
		} else if !resp.Is(args[0], "IDMP-DURATION") {
			return 0, 0, errs.Syntax
		}
		if len(args) == 1 {
			return 0, 0, errs.Syntax
		}
		if *to != 0 {
			return 0, 0, resp.Err("ERR " + strings.ToUpper(string(args[0])) + " specified multiple times")
		}
		if *to, fail = syntax.Between(args[1], 1, most, out); fail.IsError() {
			return 0, 0, fail
		}
	}
	return duration, maxSize, resp.Nil
}

// xcfgset changes how long and how many messages a stream remembers. A change forgets
// those that it has.
func xcfgset(tx *exec.Tx, args [][]byte) resp.Value {
	duration, maxSize, fail := parseXCfgSet(args[2:])
	if fail.IsError() && !tx.Has(level.StreamArguments) {
		return fail
	}
	switch _, noStream := existingStream(tx, args[1], errs.NoSuchKey); {
	case noStream.IsError():
		return noStream
	case fail.IsError():
		return fail
	}
	p := &ownStream(tx, args[1]).Producers
	p.Configure(cmp.Or(duration, p.Duration, value.SentDuration), int(cmp.Or(maxSize, int64(p.MaxSize), value.SentMaxSize)))
	return resp.OK
}
