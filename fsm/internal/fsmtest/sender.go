package fsmtest

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/resp"
)

// A Sender has writes of an origin applied in parts, on states that must stay equal.
// One of them goes through a snapshot after each entry.
type Sender struct {
	t        *testing.T
	Machines []*Machine
	Origin   fsm.Origin
	Seq      uint64
	Now      int64
}

// NewSender returns a sender with two empty states.
func NewSender(t *testing.T) *Sender {
	return &Sender{t: t, Machines: []*Machine{New(t), New(t)}, Origin: Origin, Now: 1}
}

// Batch applies a batch, and returns its result.
func (s *Sender) Batch(body []byte) fsm.Result {
	s.t.Helper()
	s.Seq++
	var results []fsm.Result
	for i, m := range s.Machines {
		results = append(results, m.Entry(s.Now, fsm.Batch{Origin: s.Origin, Seq: s.Seq, Body: body})[0])
		if i == 1 {
			m.State = Restored(s.t, m.State)
		}
	}
	if !bytes.Equal(Encoded(s.t, s.Machines[0].State), Encoded(s.t, s.Machines[1].State)) {
		s.t.Fatal("the states differ")
	}
	return results[0]
}

// Do applies one command and returns its reply.
func (s *Sender) Do(words ...string) resp.Value {
	s.t.Helper()
	return s.Batch(GroupOf(fsm.Lookup(words[0]), Bulks(words...), nil).Append(nil, 0)).Replies[0]
}

// Parts sends bytes in parts of a size, as a write of a number.
func (s *Sender) Parts(id string, b []byte, size int) {
	s.t.Helper()
	if v := s.Do("LARGE|BEGIN", id, fmt.Sprint(len(b))); v.Int != 1 {
		s.t.Fatalf("begin: %v", v)
	}
	for at := 0; at < len(b); at += size {
		if v := s.Do("LARGE|PART", id, fmt.Sprint(at), string(b[at:min(at+size, len(b))])); v.Str != "OK" {
			s.t.Fatalf("part at %d: %v", at, v)
		}
	}
}
