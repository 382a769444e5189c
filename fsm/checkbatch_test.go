package fsm_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// What CheckBody lets pass, no state stops at; what a node can send, it lets pass.
func TestCheckBody(t *testing.T) {
	g := fsmtest.NewGenerator(t)
	nested := string(resp.List(resp.List(resp.Int(1))).Append(nil, resp.Canonical))
	for name, body := range map[string]string{
		"ff":               "\xff",
		"no count":         "\x00",
		"a database":       "\x10\x01\x01\x08PING",
		"a count":          "\x00\xff\xff\xff\xff\xff\xff\xff\xff\x7f",
		"no name":          "\x00\x01\x00",
		"unknown":          "\x00\x01\x01\x06NEW",
		"local":            "\x00\x01\x01\x08PING",
		"too few":          "\x00\x01\x01\x06SET",
		"cut off":          "\x00\x01\x03\x06SET\x02k\x04v",
		"an argument":      "\x00\x01\x03\x06SET\xfe\xff\xff\xff\xff\xff\xff\xff\x7fk",
		"a bad value":      "\x00\x01\x03\x16CLASSIC|SET\x02k\x03x",
		"two values":       "\x00\x01\x03\x16CLASSIC|SET\x02k" + string([]byte{byte(2*2*len(nested) | 1)}) + nested + nested,
		"a second of ours": "\x00\x01\x03\x06SET\x02k\x02v\xff",
	} {
		if err := fsm.CheckBody([]byte(body), fsm.NewestLevel); !errors.Is(err, fsm.ErrInvalid) {
			t.Errorf("%s: %v", name, err)
		}
	}
	atomic := (&fsm.Group{Atomic: true}).Append(nil, 3)
	if err := fsm.CheckBody(atomic, 0); !errors.Is(err, fsm.ErrInvalid) {
		t.Errorf("an atomic group at level 0: %v", err)
	}
	if err := fsm.CheckBody(atomic, fsm.LevelBounds); err != nil {
		t.Errorf("an atomic group at its level: %v", err)
	}
	n := 20_000
	m := fsmtest.New(t)
	m.Checks = false
	for i := range n {
		c := g.Row(spec.Read | spec.Write | spec.Logged)
		args, typed := g.Args(c)
		body := fsmtest.GroupOf(c, args, typed).Append(nil, g.IntN(fsm.FirstDatabases))
		if err := fsm.CheckBody(body, fsm.NewestLevel); err != nil {
			t.Fatalf("%q: %v", args, err)
		}
		// A body with a fault somewhere is refused, or stops no state.
		for range 1 + g.IntN(3) {
			switch at := g.IntN(len(body)); g.IntN(3) {
			case 0:
				body[at] ^= 1 << g.IntN(8)
			case 1:
				body = append(body[:at:at], body[at+1:]...)
			default:
				body = append(body[:at:at], append([]byte{byte(g.IntN(256))}, body[at:]...)...)
			}
			if len(body) == 0 {
				break
			}
		}
		names := fsm.Names(body)
		if fsm.CheckBody(body, fsm.NewestLevel) != nil || slices.Contains(names, "TX|LEVEL") {
			continue
		}
		m.Seq++
		m.Index++
		if _, err := m.State.Apply(m.Index, fsm.Entry{Time: int64(i), Batches: []fsm.Batch{{fsmtest.Origin, m.Seq, body}}}); err != nil {
			t.Fatalf("%q: %v", body, err)
		}
		m.State.TakePanics()
	}
}
