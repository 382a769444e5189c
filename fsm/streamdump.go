package fsm

import (
	"math"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/rdb"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

var errMergePayload = spec.ErrorID("merge-payload").Reply()

func rdbID(id value.StreamID) rdb.ID { return rdb.ID{Ms: id.Ms, Seq: id.Seq} }

func idOf(id rdb.ID) value.StreamID { return value.StreamID{Ms: id.Ms, Seq: id.Seq} }

// describeStream converts a stream for DUMP. Below level 4 it keeps to the format of Redis 7.0,
// even in a read, so that the cluster can restore its own payloads.
func describeStream(tx *exec.Tx, s *value.Stream) *rdb.Stream {
	d := describeStreamState(tx, s)
	s.Each(value.StreamID{}, value.MaxStreamID, false, func(e *value.StreamEntry) bool {
		d.Entries = append(d.Entries, rdb.Entry{ID: rdbID(e.ID), Fields: e.Fields})
		return true
	})
	return d
}

// describeStreamState is describeStream without the entries.
func describeStreamState(tx *exec.Tx, s *value.Stream) *rdb.Stream {
	d := &rdb.Stream{Last: rdbID(s.Last), MaxDeleted: rdbID(s.Deleted), Added: s.Added}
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
	d := rdb.Group{Name: string(name), Last: rdbID(g.Last), Read: g.Read}
	places := make(map[value.Name]int, g.Consumers.Len())
	g.Consumers.Each("", func(name value.Name, c *value.Consumer) bool {
		places[name] = len(places)
		d.Consumers = append(d.Consumers, rdb.Consumer{Name: string(name), Seen: c.Seen, Active: c.Active})
		return true
	})
	g.Pending.Each(value.StreamID{}, func(id value.StreamID, p *value.Delivery) bool {
		pending := rdb.Pending{ID: rdbID(id), Delivered: p.At, Count: uint64(p.Count), Consumer: places[p.To]}
		if p.Turn > 0 {
			pending.Consumer = rdb.NoConsumer
		}
		d.Pending = append(d.Pending, pending)
		return true
	})
	g.Released.Each(0, func(_ value.Turn, id *value.StreamID) bool {
		d.Released = append(d.Released, rdbID(*id))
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
		d.Messages = append(d.Messages, rdb.Message{Producer: string(by), ID: string(id), Entry: rdbID(entry)})
	})
	var fresh value.Stream
	if adoptIdmpSettings(tx, &fresh); !d.Used() && !fresh.Producers.Has() {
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
		steps += idmpWork + cost.Read(len(m.Producer)+len(m.ID))
	}
	return steps
}

func buildStream(tx *exec.Tx, d *rdb.Stream) (*keyspace.Object, resp.Value) {
	if !validStream(d) {
		return nil, errDumpFormat
	}
	s := value.NewStream(tx.Epoch())
	for _, e := range d.Entries {
		s.Put(value.StreamEntry{ID: idOf(e.ID), Fields: e.Fields})
	}
	s.Last, s.Deleted, s.Added = idOf(d.Last), idOf(d.MaxDeleted), d.Added
	if d.IDMP.Duration == 0 {
		adoptIdmpSettings(tx, s)
	}
	addStreamState(tx, s, d)
	return keyspace.New(keyspace.Stream, s), resp.Nil
}

// mergeStream is RESTORE with MERGE, which lets an import complete a stream that is too large for
// one payload. No Redis command sets a consumer's times or makes a deleted entry pending.
func mergeStream(tx *exec.Tx, key, payload []byte) resp.Value {
	v, fail := parseDump(tx, payload)
	switch {
	case fail.IsError():
		return fail
	case v.Kind != rdb.Streams || len(v.Stream.Entries) > 0:
		return errMergePayload
	case !validStream(v.Stream):
		return errDumpFormat
	}
	switch _, ok, fail := streamAt(tx, key); {
	case fail.IsError():
		return fail
	case !ok:
		return errs.NoSuchKey
	}
	s, _ := exec.Change[*value.Stream](tx, key, keyspace.Stream)
	addStreamState(tx, s, v.Stream)
	tx.Notify(notify.Generic, "restore", key)
	return resp.OK
}

// validStream checks what package rdb leaves to its caller.
func validStream(d *rdb.Stream) bool {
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

// addStreamState gives s the groups and the IDMP state of a valid description, on top of its own.
func addStreamState(tx *exec.Tx, s *value.Stream, d *rdb.Stream) {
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
