package payload

import (
	"math"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/rdb"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// RDBID converts an ID for package rdb.
func RDBID(id value.StreamID) rdb.ID { return rdb.ID{Ms: id.Ms, Seq: id.Seq} }

func idOf(id rdb.ID) value.StreamID { return value.StreamID{Ms: id.Ms, Seq: id.Seq} }

// describeStream converts a stream for DUMP. Below level 4 it keeps to the format of Redis 7.0,
// even in a read, so that the cluster can restore its own payloads.
func describeStream(tx *exec.Tx, s *value.Stream) *rdb.Stream {
	d := DescribeStreamState(tx, s)
	s.Each(value.StreamID{}, value.MaxStreamID, false, func(e *value.StreamEntry) bool {
		d.Entries = append(d.Entries, rdb.Entry{ID: RDBID(e.ID), Fields: e.Fields})
		return true
	})
	return d
}

// DescribeStreamState is describeStream without the entries.
func DescribeStreamState(tx *exec.Tx, s *value.Stream) *rdb.Stream {
	d := &rdb.Stream{Last: RDBID(s.Last), MaxDeleted: RDBID(s.Deleted), Added: s.Added}
	s.Groups.Each("", func(name value.Name, g *value.Group) bool {
		d.Groups = append(d.Groups, describeGroup(name, g))
		return true
	})
	if tx.Has(level.StreamDumps) {
		d.IDMP = describeIDMP(tx, &s.Producers)
		return d
	}
	d.Downgrade()
	for _, g := range d.Groups {
		for i := range g.Consumers {
			g.Consumers[i].Active = g.Consumers[i].Seen
		}
	}
	return d
}

func describeGroup(name value.Name, g *value.Group) rdb.Group {
	d := rdb.Group{Name: string(name), Last: RDBID(g.Last), Read: g.Read}
	places := make(map[value.Name]int, g.Consumers.Len())
	g.Consumers.Each("", func(name value.Name, c *value.Consumer) bool {
		places[name] = len(places)
		d.Consumers = append(d.Consumers, rdb.Consumer{Name: string(name), Seen: c.Seen, Active: c.Active})
		return true
	})
	g.Pending.Each(value.StreamID{}, func(id value.StreamID, p *value.Delivery) bool {
		pending := rdb.Pending{ID: RDBID(id), Delivered: p.At, Count: uint64(p.Count), Consumer: places[p.To]}
		if p.Turn > 0 {
			pending.Consumer = rdb.NoConsumer
		}
		d.Pending = append(d.Pending, pending)
		return true
	})
	g.Released.Each(0, func(_ value.Turn, id *value.StreamID) bool {
		d.Released = append(d.Released, RDBID(*id))
		return true
	})
	return d
}

// describeIDMP returns nothing if RESTORE would give the stream the same state anyway. Its payload
// then needs no new format.
func describeIDMP(tx *exec.Tx, p *value.Producers) rdb.IDMP {
	d := rdb.IDMP{Duration: value.SentDuration, MaxSize: value.SentMaxSize, Added: p.Added, Duplicates: p.Duplicates}
	if p.Has() {
		d.Duration, d.MaxSize = uint64(p.Duration), uint64(p.MaxSize)
	}
	p.Each(tx.Now, func(by, id value.Name, entry value.StreamID) {
		d.Messages = append(d.Messages, rdb.Message{Producer: string(by), ID: string(id), Entry: RDBID(entry)})
	})
	var fresh value.Stream
	if AdoptIdmpSettings(tx, &fresh); !d.Used() && !fresh.Producers.Has() {
		return rdb.IDMP{}
	}
	return d
}

// streamSteps returns the steps of building a stream.
func streamSteps(d *rdb.Stream) int {
	steps := cost.Times(len(d.Entries), cost.Lookup)
	for i := range d.Groups {
		g := &d.Groups[i]
		steps += cost.Times(1+len(g.Consumers)+len(g.Pending)+len(g.Released), 2*cost.Insert)
	}
	for _, m := range d.IDMP.Messages {
		steps += IdmpWork + cost.Read(len(m.Producer)+len(m.ID))
	}
	return steps
}

func buildStream(tx *exec.Tx, d *rdb.Stream) (*keyspace.Object, resp.Value) {
	if !ValidStream(d) {
		return nil, ErrFormat
	}
	s := value.NewStream(tx.Epoch())
	for _, e := range d.Entries {
		s.Put(value.StreamEntry{ID: idOf(e.ID), Fields: e.Fields})
	}
	s.Last, s.Deleted, s.Added = idOf(d.Last), idOf(d.MaxDeleted), d.Added
	if d.IDMP.Duration == 0 {
		AdoptIdmpSettings(tx, s)
	}
	AddStreamState(tx, s, d)
	return keyspace.New(keyspace.Stream, s), resp.Nil
}

// ValidStream checks what package rdb leaves to its caller.
func ValidStream(d *rdb.Stream) bool {
	groups := map[string]bool{}
	for _, g := range d.Groups {
		consumers := map[string]bool{}
		for _, c := range g.Consumers {
			consumers[c.Name] = true
		}
		if groups[g.Name] || g.Read < value.UnknownRead || len(consumers) < len(g.Consumers) {
			return false
		}
		groups[g.Name] = true
	}
	for _, m := range d.IDMP.Messages {
		if m.Producer == "" || m.ID == "" || m.Entry == (rdb.ID{}) {
			return false
		}
	}
	return d.IDMP.Duration <= settings.MaxIdmpDuration && d.IDMP.MaxSize <= settings.MaxIdmpSize
}

// AddStreamState gives s the groups and the IDMP state of a valid description, on top of its own.
func AddStreamState(tx *exec.Tx, s *value.Stream, d *rdb.Stream) {
	for i := range d.Groups {
		addGroup(s, &d.Groups[i])
	}
	m, p := &d.IDMP, &s.Producers
	if m.Duration == 0 || !m.Used() && !p.Has() {
		return
	}
	p.Configure(int64(m.Duration), int(m.MaxSize))
	p.Added, p.Duplicates = m.Added, m.Duplicates
	for _, sent := range m.Messages {
		if expired := tx.Now - p.Duration*1000; expired < 0 || sent.Entry.Ms > uint64(expired) {
			p.Record(s, value.Name(sent.Producer), value.Name(sent.ID), idOf(sent.Entry), tx.Now)
		}
	}
}

func addGroup(s *value.Stream, d *rdb.Group) {
	name := value.Name(d.Name)
	if s.Groups.Get(name) == nil {
		s.AddGroup(name, value.Group{})
	}
	g := s.EditGroup(name)
	g.Last, g.Read = idOf(d.Last), d.Read
	for _, c := range d.Consumers {
		consumer, _ := g.EditConsumer(s, value.Name(c.Name), c.Seen)
		consumer.Seen, consumer.Active = c.Seen, c.Active
	}
	counts := make(map[rdb.ID]int64, len(d.Released))
	for _, p := range d.Pending {
		count := int64(min(p.Count, math.MaxInt64))
		if p.Consumer == rdb.NoConsumer {
			counts[p.ID] = count
		} else {
			g.Assign(s, idOf(p.ID), value.Delivery{To: value.Name(d.Consumers[p.Consumer].Name), At: p.Delivered, Count: count})
		}
	}
	for _, id := range d.Released {
		g.Release(s, idOf(id), counts[id])
	}
}

// AdoptIdmpSettings gives a new stream the limits of the settings, which it keeps if they change.
func AdoptIdmpSettings(tx *exec.Tx, s *value.Stream) {
	duration := tx.Settings().Int(settings.IdmpDuration, value.SentDuration)
	size := tx.Settings().Int(settings.IdmpSize, value.SentMaxSize)
	if tx.Has(level.IdempotenceRecords) && (duration != value.SentDuration || size != value.SentMaxSize) {
		// A restored backup may have any values.
		s.Producers.Configure(min(max(duration, 1), settings.MaxIdmpDuration), int(min(max(size, 1), settings.MaxIdmpSize)))
	}
}

// IdmpWork is the steps of finding or remembering a message, or of forgetting one.
const IdmpWork = 4 * cost.Insert
