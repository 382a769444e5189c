package stream

import (
	"bytes"
	"math"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// A trimming says which of the oldest entries to remove. Approx is the ~ of Redis, see
// byNodes.
type trimming struct {
	by      trimBy
	approx  bool
	maxLen  int64
	minID   value.StreamID
	limit   int64 // the most entries to remove; negative for no limit
	limited bool  // LIMIT was given
	refs    references

	removed []value.StreamID // by a run that heeds references
}

type trimBy uint8

const (
	trimNone trimBy = iota
	trimMaxLen
	trimMinID
)

// excess returns how many of the first n entries of s to remove. N is at most the size of
// the first chunk.
func (t *trimming) excess(s *value.Stream) int {
	switch {
	case t.by == trimMaxLen && t.maxLen < int64(s.Size()):
		return int(min(int64(s.Size())-t.maxLen, int64(len(s.Front()))))
	case t.by == trimMinID:
		return s.Ahead(t.minID)
	}
	return 0
}

// due reports whether there is an entry of s to remove.
func (t *trimming) due(tx *exec.Tx, s *value.Stream) bool {
	if t.heeds() {
		return len(t.deletable(tx, s, 1)) > 0
	}
	if t.byNodes(tx) {
		return t.freed(tx, s, false, 0) > 0
	}
	return t.limit != 0 && s.Size() > 0 && t.excess(s) > 0
}

// run trims s and returns the number of removed entries, at most the limit.
func (t *trimming) run(tx *exec.Tx, s *value.Stream) int64 {
	if t.heeds() {
		return t.runRefs(tx, s)
	}
	if t.byNodes(tx) {
		return t.runNodes(tx, s)
	}
	if t.by != trimNone && tx.Loads() {
		return t.runUnread(tx, s)
	}
	gone := int64(0)
	for s.Size() > 0 && gone != t.limit {
		n := t.excess(s)
		if t.limit > 0 {
			n = int(min(int64(n), t.limit-gone))
		}
		if n == 0 {
			break
		}
		cutStream(tx, s, n)
		gone += int64(n)
	}
	return gone
}

// runUnread is run for a stream that may be cold. It charges by the number of entries alone, so that it
// need not read them.
func (t *trimming) runUnread(tx *exec.Tx, s *value.Stream) int64 {
	n := max(int64(s.Size())-t.maxLen, 0)
	if t.by == trimMinID {
		n = int64(s.CountAhead(t.minID))
	}
	if t.limit >= 0 {
		n = min(n, t.limit)
	}
	if n > 0 {
		tx.Charge(cost.Times(int(n), cost.Element))
		s.DropFront(int(n))
	}
	return n
}

// byNodes reports whether to remove whole nodes only. That is what ~ means in Redis;
// below level 3 it means the same as =.
func (t *trimming) byNodes(tx *exec.Tx) bool { return t.approx && tx.Has(level.ApproximateTrim) }

// freed returns the size of the first node of s if it may be removed after gone entries,
// else 0. Own says that s may be changed.
func (t *trimming) freed(tx *exec.Tx, s *value.Stream, own bool, gone int64) int {
	if s.Size() == 0 || t.by == trimMaxLen && int64(s.Size()) <= t.maxLen {
		return 0
	}
	limit := t.limit
	if !t.limited {
		limit = value.MaxTrimmed
	}
	n, last := s.FirstNode(own, tx.Charge)
	switch {
	case limit >= 0 && gone+int64(n) > limit:
		return 0
	case t.by == trimMaxLen && int64(s.Size()-n) < t.maxLen, t.by != trimMaxLen && !last.Less(t.minID):
		return 0
	}
	return n
}

// runNodes removes whole nodes and returns the number of entries.
func (t *trimming) runNodes(tx *exec.Tx, s *value.Stream) (gone int64) {
	for {
		left := t.freed(tx, s, true, gone)
		if left == 0 {
			if gone > 0 { // or each XTRIM that finds nothing to remove would go through the next node
				s.FirstNode(true, func(int) {})
			}
			return gone
		}
		for gone += int64(left); left > 0; {
			n := min(left, len(s.Front()))
			cutStream(tx, s, n)
			left -= n
		}
	}
}

// cutStream removes the first n entries, at most those of the first chunk, and charges for
// it.
func cutStream(tx *exec.Tx, s *value.Stream, n int) {
	for _, e := range s.Front()[:n] {
		tx.Charge(cost.Element + len(e.Fields)/4)
	}
	s.DropFront(n)
}

// A trimParser reads the trimming options of XADD and XTRIM.
type trimParser struct {
	trimming
	newer bool // reads KEEPREF, DELREF and ACKED, too
	obeys bool // the command is a primary's, which has made it exact and left LIMIT in it
}

// option parses an option at the start of args and returns how many arguments it has, 0 if
// args starts with something else.
func (p *trimParser) option(tx *exec.Tx, args [][]byte) (n int, fail resp.Value) {
	switch {
	case p.newer && p.refs.parse(args[0]):
		return 1, resp.Nil
	case len(args) < 2:
	case resp.Is(args[0], "MAXLEN"), resp.Is(args[0], "MINID"):
		return p.strategy(tx, args)
	case resp.Is(args[0], "LIMIT"):
		p.limit, fail = syntax.AtLeast(args[1], 0, errTrimLimit)
		p.limited = true
		return 2, fail
	}
	return 0, resp.Nil
}

func (p *trimParser) strategy(tx *exec.Tx, args [][]byte) (n int, fail resp.Value) {
	if p.by != trimNone {
		return 0, errTrimTwice
	}
	at := 1
	if sign := string(args[1]); len(args) > 2 && (sign == "~" || sign == "=") {
		p.approx = sign == "~"
		at = 2
	}
	if resp.Is(args[0], "MAXLEN") {
		p.by = trimMaxLen
		p.maxLen, fail = syntax.AtLeast(args[at], 0, errTrimMaxLen)
	} else {
		p.by = trimMinID
		p.minID, fail = strictID(tx, args[at])
	}
	return at + 1, fail
}

// done returns the options. No LIMIT and LIMIT 0 both mean no limit, but XADD with DELREF or ACKED
// has one, so that no backlog makes it fail.
func (p *trimParser) done(wanted bool) (trimming, resp.Value) {
	switch {
	case p.obeys && p.by != trimNone:
		p.limit = -1
	case p.limit > 0 && p.by == trimNone:
		return p.trimming, errTrimLimitAlone
	case wanted && p.by == trimNone:
		return p.trimming, errTrimNone
	case p.limited && !p.approx:
		return p.trimming, errTrimLimitExact
	case p.heeds() && !p.limited && (p.approx || !wanted):
		p.limit = value.MaxTrimmed
	case p.limit == 0:
		p.limit = -1
	}
	return p.trimming, resp.Nil
}

// parseXTrim parses: XTRIM key MAXLEN|MINID [=|~] threshold [LIMIT count] [KEEPREF|DELREF|ACKED].
func parseXTrim(tx *exec.Tx, args [][]byte) (trimming, resp.Value) {
	p := trimParser{newer: tx.Has(level.StreamReferences), obeys: tx.NoExpiry}
	for rest := args[2:]; len(rest) > 0; {
		n, fail := p.option(tx, rest)
		switch {
		case fail.IsError():
			return p.trimming, fail
		case n == 0:
			return p.trimming, errs.Syntax
		}
		rest = rest[n:]
	}
	return p.done(true)
}

// xaddOptions are the options of XADD and its ID.
type xaddOptions struct {
	existing bool // NOMKSTREAM
	trim     trimming
	auto     bool // the ID is *
	autoSeq  bool // the ID is ms-*
	id       value.StreamID
	fields   [][]byte
	message  message // IDMP, IDMPAUTO
}

// parseXAdd parses: XADD key [NOMKSTREAM] [IDMP producer-id idempotent-id |
// IDMPAUTO producer-id] [trimming] id field value ... Below level 3 there is no IDMP.
func parseXAdd(tx *exec.Tx, args [][]byte) (opt xaddOptions, fail resp.Value) {
	p := trimParser{newer: tx.Has(level.StreamReferences), obeys: tx.NoExpiry}
	rest := args[2:]
	for len(rest) > 0 && string(rest[0]) != "*" {
		n, fail := p.option(tx, rest)
		switch {
		case fail.IsError():
			return opt, fail
		case n == 0 && resp.Is(rest[0], "NOMKSTREAM"):
			opt.existing = true
			n = 1
		case n == 0 && tx.Has(level.Idempotence):
			if n, fail = opt.message.option(rest); fail.IsError() {
				return opt, fail
			}
		}
		if n == 0 {
			break
		}
		rest = rest[n:]
	}
	if len(rest) > 0 {
		if fail := opt.parseID(tx, rest[0]); fail.IsError() {
			return opt, fail
		}
		if opt.message.producer != nil && !opt.auto && !tx.NoExpiry {
			return opt, errIdmpEntryID
		}
	}
	if opt.trim, fail = p.done(false); fail.IsError() {
		return opt, fail
	}
	if len(rest) < 3 || len(rest)%2 == 0 {
		return opt, errs.Arity("xadd")
	}
	if !opt.auto && !opt.autoSeq && opt.id == (value.StreamID{}) {
		return opt, errStreamZero
	}
	opt.fields = rest[1:]
	return opt, resp.Nil
}

func (opt *xaddOptions) parseID(tx *exec.Tx, arg []byte) (fail resp.Value) {
	if opt.auto = string(arg) == "*"; opt.auto {
		return resp.Nil
	}
	if opt.id, opt.autoSeq = value.ParseOpenID(arg); opt.autoSeq {
		return resp.Nil
	}
	if ms, open := bytes.CutSuffix(arg, []byte("-*")); open && tx.Has(level.StreamArguments) && len(arg) <= maxIDText && !bytes.Contains(ms, []byte("-")) {
		if opt.id, opt.autoSeq = parseID(tx, ms, 0); opt.autoSeq {
			return resp.Nil
		}
	}
	opt.id, fail = strictID(tx, arg)
	return fail
}

// maxIDText is how many bytes of an ID Redis reads.
const maxIDText = 127

// parseID reads ms-seq, or ms alone with the given seq. From level 4 on both numbers may be
// written as loosely as a cursor, as in Redis.
func parseID(tx *exec.Tx, arg []byte, seq uint64) (id value.StreamID, ok bool) {
	if id, ok = value.ParseStreamID(arg, seq); ok || !tx.Has(level.StreamArguments) || len(arg) > maxIDText {
		return id, ok
	}
	ms, rest, both := bytes.Cut(arg, []byte("-"))
	id.Ms, ok = syntax.Cursor(tx, ms)
	if id.Seq = seq; ok && both {
		id.Seq, ok = syntax.Cursor(tx, rest)
	}
	return id, ok
}

// parseIDEnd reads an end of a range of XRANGE. An ID without a sequence number means its
// first ID, or the last one.
func parseIDEnd(tx *exec.Tx, arg []byte, last bool) (id value.StreamID, fail resp.Value) {
	seq, otherwise, step := uint64(0), errStreamStart, value.StreamID.Next
	if last {
		seq, otherwise, step = math.MaxUint64, errStreamEnd, value.StreamID.Before
	}
	if string(arg) == "-" || string(arg) == "+" {
		return looseID(tx, arg)
	}
	arg, open := bytes.CutPrefix(arg, []byte("("))
	id, ok := parseID(tx, arg, seq)
	if !ok {
		return id, errStreamID
	}
	if open {
		if id, ok = step(id); !ok {
			return id, otherwise
		}
	}
	return id, resp.Nil
}
