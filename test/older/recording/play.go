package recording

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"sync"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/resp"
)

// FeedLevel is the first level with a replication stream.
const FeedLevel = 4

// A Run is one way to play a case.
type Run struct {
	Case  string
	Level int
	Feed  bool // the replication stream is on
}

// String returns the run's name, like "list@3" or "list@4+feed".
func (r Run) String() string {
	if r.Feed {
		return fmt.Sprintf("%s@%d+feed", r.Case, r.Level)
	}
	return fmt.Sprintf("%s@%d", r.Case, r.Level)
}

// Runs returns the runs of the case, up to a level.
func (c *Case) Runs(newest int) (runs []Run) {
	for level := c.Levels.First; level <= min(c.Levels.Last, newest); level++ {
		runs = append(runs, Run{c.Name, level, false})
		if c.Feed && level >= FeedLevel {
			runs = append(runs, Run{c.Name, level, true})
		}
	}
	return runs
}

// errStopped ends a log at an entry that would stop a node.
var errStopped = errors.New("the node has stopped")

// Play applies the log of a run to an empty state, and calls each with the outcome of every entry, and last with that
// of the end. An error of each ends it. So does an entry that this version does not know: the error is fsm.ErrNewer.
func (c *Case) Play(r Run, each func(*Outcome) error) error {
	p := player{state: fsm.NewState(), seqs: map[origin]uint64{}, each: each, place: "the start of the log", credit: firstCredit}
	if c.Dense {
		p.credit = 1 << 30
	}
	if err := c.parse(); err != nil {
		return err
	}
	if r.Level > 0 {
		if err := p.apply(plain("TX|LEVEL", strconv.Itoa(r.Level)), 0, false); err != nil {
			return err
		}
	}
	p.feed, p.stops = r.Feed, c.Stops
	for _, l := range c.lines {
		for i := 0; i < l.times && l.levels.has(r.Level); i++ {
			p.place, p.line = c.file, &l
			if err := p.step(l.tokens, i); errors.Is(err, errStopped) {
				return nil
			} else if err != nil {
				return fmt.Errorf("%s:%d: %w", c.file, l.number, err)
			}
		}
	}
	p.place, p.line = "the end of the log", nil
	return p.snapshot()
}

func plain(words ...string) (tokens []token) {
	for _, w := range words {
		tokens = append(tokens, token{plain: w, pieces: []piece{{text: w, times: 1}}})
	}
	return tokens
}

// keepFeed is a batch of a node that has a replica.
var keepFeed = plain("from=99.1", "FEED|KEEP", "", "|")

// A player applies a log.
type player struct {
	state *fsm.State
	each  func(*Outcome) error
	feed  bool
	stops bool // see Case

	index uint64
	time  int64
	db    int
	seqs  map[origin]uint64
	place string
	line  *line

	credit, stateSize int // see firstCredit
}

// Encoding the state takes longer than most entries. So it is hashed only when the log has earned the credit, in bytes:
// after each of the first entries, and then after every 16th at most.
const (
	firstCredit  = 32 * encodingCost
	entryCredit  = 1 << 10
	encodingCost = 16 << 10 // besides the state's size
)

func (p *player) step(tokens []token, count int) error {
	keyword := tokens[0].plain
	switch keyword {
	case "tick":
		return p.apply(nil, count, false)
	case "skip":
		return p.apply(tokens[1:], count, true)
	case "snapshot":
		return p.snapshot()
	case "at", "after", "db", "members":
	default:
		return p.apply(tokens, count, false)
	}
	var numbers []uint64
	for _, t := range tokens[1:] {
		n, err := strconv.ParseUint(t.plain, 0, 63)
		if err != nil {
			return err
		}
		numbers = append(numbers, n)
	}
	switch {
	case keyword == "members":
		p.index++
		p.state.SetMembers(p.index, numbers)
	case len(numbers) != 1:
		return fmt.Errorf("%s takes one number", keyword)
	case keyword == "at":
		p.time = int64(numbers[0])
	case keyword == "after":
		p.time += int64(numbers[0])
	default:
		p.db = int(numbers[0])
	}
	return nil
}

func (p *player) apply(tokens []token, count int, skip bool) error {
	b := newBuilder(p.seqs, p.db)
	if p.feed {
		b.add(keepFeed, 0)
	}
	b.add(tokens, count)
	p.index++
	data, err := b.finish(p.time, p.index)
	if err != nil {
		return err
	}
	o := p.newOutcome()
	o.set(input, data)
	results, err := p.submit(data, skip)
	if errors.Is(err, fsm.ErrDamaged) || p.stops && errors.Is(err, fsm.ErrNewer) {
		o.set(replies, []byte(errStopped.Error()))
		return cmp.Or(p.each(o), errStopped)
	} else if err != nil {
		return err
	}
	p.observe(o, results)
	if p.credit += entryCredit; p.credit >= p.stateSize+encodingCost {
		if _, err := p.encode(o); err != nil {
			return err
		}
	}
	return p.each(o)
}

func (p *player) submit(data []byte, skip bool) ([]fsm.Result, error) {
	e, err := fsm.DecodeEntry(data)
	if err != nil {
		return nil, err
	}
	if !skip {
		return p.state.Apply(p.index, e)
	}
	skipper, ok := any(p.state).(interface {
		Skip(uint64, fsm.Entry) ([]fsm.Result, error)
	})
	if !ok {
		return nil, fsm.ErrNewer
	}
	return skipper.Skip(p.index, e)
}

// observe notes what an entry has done, as far as this version can tell.
func (p *player) observe(o *Outcome, results []fsm.Result) {
	var b []byte
	for _, r := range results {
		b = fmt.Appendf(b, "%d %d ", r.Outcome, len(r.Replies))
		for _, v := range r.Replies {
			b = v.Append(b, resp.Canonical)
		}
	}
	o.set(replies, b)
	b = nil
	for _, m := range p.state.TakeMessages() {
		b = fmt.Appendf(b, "%t %d:%s %d:%s ", m.Shard, len(m.Channel), m.Channel, len(m.Text), m.Text)
	}
	o.set(messages, b)
	if s, ok := any(p.state).(interface {
		Checksum([]fsm.Result) (uint64, int)
	}); ok {
		_, n := s.Checksum(nil)
		o.set(steps, strconv.AppendInt(nil, int64(n), 10))
	}
	if effects := effectsMethod(); effects.IsValid() {
		e := effects.Call([]reflect.Value{reflect.ValueOf(p.state)})[0]
		b = fmt.Appendf(nil, "%.8s %d %t ", e.FieldByName("ID").String(), e.FieldByName("Offset").Int(), e.FieldByName("Last").Bool())
		o.set(stream, append(b, e.FieldByName("Bytes").Bytes()...))
	}
}

// effectsMethod returns State.Effects, whose type older releases lack.
var effectsMethod = sync.OnceValue(func() reflect.Value {
	m, _ := reflect.TypeFor[*fsm.State]().MethodByName("Effects")
	return m.Func
})

// encode notes the encoded state.
func (p *player) encode(o *Outcome) ([]byte, error) {
	var b bytes.Buffer
	err := p.state.Freeze().Encode(&b)
	p.credit, p.stateSize = max(p.credit-b.Len()-encodingCost, 0), b.Len()
	o.set(state, b.Bytes())
	return b.Bytes(), err
}

// snapshot goes on from a snapshot, which must encode to the same bytes again.
func (p *player) snapshot() error {
	o := p.newOutcome()
	before, err := p.encode(o)
	if err != nil {
		return err
	}
	if err := p.each(o); err != nil {
		return err
	}
	if p.state, err = fsm.Decode(bytes.NewReader(before)); err != nil {
		return fmt.Errorf("decode the snapshot: %v", err)
	}
	after := bytes.NewBuffer(make([]byte, 0, len(before)))
	if err := p.state.Freeze().Encode(after); err != nil || bytes.Equal(before, after.Bytes()) {
		return err
	}
	return errors.New("the snapshot decodes to another state")
}

func (p *player) newOutcome() *Outcome { return &Outcome{Index: p.index, place: p.place, line: p.line} }
