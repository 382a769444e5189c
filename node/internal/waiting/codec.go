package waiting

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/codec"
)

var errMessage = errors.New("malformed message about blocked clients")

// hasDestination is set in the kind of a wait if its destination follows.
const hasDestination = 0x80

func appendOrigin(b []byte, o fsm.Origin) []byte {
	return codec.AppendUvarints(b, o.ID, uint64(o.Life))
}

// Append writes the report behind b.
func (r *Report) Append(b []byte) []byte {
	b = codec.AppendBytes(appendOrigin(b, r.origin), []byte(r.addr))
	b = codec.AppendUvarints(b, r.epoch, r.number, r.count, r.sum, uint64(len(r.changes)))
	for i := range r.changes {
		c := &r.changes[i]
		b = codec.AppendUvarints(append(b, c.kind), c.id, c.wakeup)
		if c.kind != waiterCame {
			continue
		}
		b = codec.AppendUvarints(b, uint64(max(0, c.since)), uint64(max(0, c.age)), uint64(c.key+1))
		if b = append(b, byte(c.db), byte(c.wait.Kind)); c.wait.Destination != nil {
			b[len(b)-1] |= hasDestination
			b = codec.AppendBytes(b, c.wait.Destination)
		}
		b = binary.AppendUvarint(b, uint64(len(c.wait.Keys)))
		for _, key := range c.wait.Keys {
			b = codec.AppendBytes(b, key)
		}
		if c.wait.Kind == fsm.WaitGroup {
			b = binary.AppendUvarint(codec.AppendBytes(b, []byte(c.wait.Group)), uint64(max(0, c.wait.Count)))
		}
	}
	return b
}

// DecodeReport reads what Report.Append wrote.
func DecodeReport(b []byte) (r Report, err error) {
	d := decoder{codec.Decoder{Rest: b}}
	r.origin, r.addr = d.origin(), string(d.Bytes())
	r.epoch, r.number, r.count, r.sum = d.Uvarint(), d.Uvarint(), d.Uvarint(), d.Uvarint()
	for changes := d.Uvarint(); changes > 0 && !d.Bad; changes-- {
		c := change{kind: d.Byte(), id: d.Uvarint(), wakeup: d.Uvarint()}
		if c.kind == waiterCame {
			c.since, c.age = int64(d.Uvarint()), time.Duration(d.Uvarint())
			c.key = int(d.Uvarint()) - 1
			c.db, c.wait.Kind = int(d.Byte()), fsm.WaitKind(d.Byte())
			if c.wait.Kind&hasDestination != 0 {
				c.wait.Kind, c.wait.Destination = c.wait.Kind&^hasDestination, d.Bytes()
			}
			for keys := d.Uvarint(); keys > 0 && !d.Bad; keys-- {
				c.wait.Keys = append(c.wait.Keys, d.Bytes())
			}
			if c.wait.Kind == fsm.WaitGroup {
				c.wait.Group, c.wait.Count = string(d.Bytes()), int64(d.Uvarint())
			}
			d.Bad = d.Bad || c.db >= fsm.Databases || c.key >= len(c.wait.Keys)
		}
		r.changes = append(r.changes, c)
	}
	return r, d.err()
}

// Append writes the answer behind b.
func (a *Answer) Append(b []byte) []byte {
	b = appendWakeups(binary.AppendUvarint(append(b, byte(a.verdict)), uint64(a.at)), a.wakeups)
	b = binary.AppendUvarint(b, uint64(len(a.behind)))
	return codec.AppendUvarints(b, a.behind...)
}

// DecodeAnswer reads what Answer.Append wrote.
func DecodeAnswer(b []byte) (a Answer, err error) {
	d := decoder{codec.Decoder{Rest: b}}
	a.verdict, a.at, a.wakeups = verdict(d.Byte()), int64(d.Uvarint()), d.wakeups()
	for n := d.Uvarint(); n > 0 && !d.Bad; n-- {
		a.behind = append(a.behind, d.Uvarint())
	}
	return a, d.err()
}

// Append writes the wakeups behind b.
func (w *Wakeups) Append(b []byte) []byte {
	return appendWakeups(binary.AppendUvarint(appendOrigin(b, w.origin), w.epoch), w.wakeups)
}

func appendWakeups(b []byte, wakeups []wakeup) []byte {
	b = binary.AppendUvarint(b, uint64(len(wakeups)))
	for _, w := range wakeups {
		b = codec.AppendUvarints(b, w.id, w.number, uint64(w.key))
		if w.wrongType {
			b = append(b, 1)
		} else {
			b = append(b, 0)
		}
	}
	return b
}

// DecodeWakeups reads what Wakeups.Append wrote.
func DecodeWakeups(b []byte) (w Wakeups, err error) {
	d := decoder{codec.Decoder{Rest: b}}
	w.origin, w.epoch, w.wakeups = d.origin(), d.Uvarint(), d.wakeups()
	return w, d.err()
}

// A decoder also reads the fields that several notes have.
type decoder struct{ codec.Decoder }

func (d *decoder) origin() fsm.Origin {
	return fsm.Origin{ID: d.Uvarint(), Life: uint32(d.Uvarint())}
}

func (d *decoder) wakeups() (wakeups []wakeup) {
	for n := d.Uvarint(); n > 0 && !d.Bad; n-- {
		wakeups = append(wakeups, wakeup{d.Uvarint(), d.Uvarint(), int(d.Uvarint()), d.Byte() == 1})
	}
	return wakeups
}

// err reports a message that ended too early, or that has more than was read.
func (d *decoder) err() error {
	if d.Bad || len(d.Rest) > 0 {
		return errMessage
	}
	return nil
}
