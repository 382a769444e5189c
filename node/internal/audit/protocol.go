package audit

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/peer"
)

// A request goes from one Auditor to another as JSON, so its field names are the protocol
// between versions. Exactly one of the fields after Basis is set, except that Want and Whole may both be.
type request struct {
	From  string
	To    string // another node may have taken over the address
	Basis uint64 // see mark

	Span    *span   `json:",omitempty"` // send the checksum of as much of it as you have
	Round   uint64  `json:",omitempty"` // send your digest of that round
	Plan    *plan   `json:",omitempty"` // from the leader: take part in a round
	Want    bool    `json:",omitempty"` // to the leader: plan a round soon
	Whole   bool    `json:",omitempty"` // to the leader: have the next round cover all keys
	Release bool    `json:",omitempty"` // to the leader: remove me, so that I can discard my data
	Repair  *uint64 `json:",omitempty"` // to the leader: my state is damaged, so send me a snapshot at this index or later
	Keep    bool    `json:",omitempty"` // an operator chose your copy
	Trusted bool    `json:",omitempty"` // say whether you have not diverged
}

// An answer is the reply to a request. The zero answer means that the member does not know,
// which is also what an error counts as, such as that of a version without this package.
type answer struct {
	Known   bool   `json:",omitempty"` // Span and Value are set
	Span    span   `json:",omitzero"`  // of a checksum; for a digest, To is the state's index
	Value   uint64 `json:",omitempty"`
	Steps   uint64 `json:",omitempty"` // of a checksum
	Pending bool   `json:",omitempty"` // the digest is still to come
	Missed  bool   `json:",omitempty"` // the plan came too late
	Done    bool   `json:",omitempty"` // yes to Release, Repair, Keep or Trusted
	Refusal string `json:",omitempty"` // why not
}

// callTime is how long a member may take to answer a question.
const callTime = time.Second

// Serve answers another node's Auditor.
func (a *Auditor) Serve(ctx context.Context, body []byte) ([]byte, error) {
	var q request
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, err
	}
	if q.To != a.cfg.Self {
		return nil, fmt.Errorf("this node is %s, not %s", a.cfg.Self, q.To)
	}
	return json.Marshal(a.answer(ctx, q))
}

func (a *Auditor) answer(ctx context.Context, q request) answer {
	switch {
	case q.Keep:
		return outcome(a.keepOwn(ctx))
	case a.quarantined():
		return answer{} // its values are no evidence against others
	case q.Trusted:
		return answer{Done: true}
	case q.Release:
		return outcome(a.release(ctx, q.From))
	case q.Repair != nil:
		return outcome(a.reseed(q.From, *q.Repair))
	case q.Want, q.Whole:
		a.wish(q.Want, q.Whole)
	case q.Plan != nil:
		return answer{Missed: !a.accept(*q.Plan)}
	case q.Round != 0:
		return a.answerDigest(q)
	case q.Span != nil:
		return a.answerChecksum(q)
	}
	return answer{}
}

func outcome(err error) answer {
	if err != nil {
		return answer{Refusal: err.Error()}
	}
	return answer{Done: true}
}

// accept takes part in a round. An operator's choice counts only while the chosen node leads,
// so that a delayed plan cannot undo a later choice.
func (a *Auditor) accept(p plan) (ok bool) {
	if p.Keep != "" && p.Keep != a.cfg.Cluster.Leader() {
		return false
	}
	a.cfg.Replica.Locked(func(s *fsm.State) { ok = a.digester.accept(p, s) })
	return ok
}

func (a *Auditor) answerDigest(q request) answer {
	d, pending := a.digester.find(q.Round)
	if d == nil || d.mark.basis != q.Basis {
		return answer{Pending: pending}
	}
	return answer{Known: true, Span: span{To: d.index}, Value: d.value}
}

func (a *Auditor) answerChecksum(q request) answer {
	s, c, m := a.ledger.sum(*q.Span)
	if m.basis != q.Basis || a.choosing() {
		return answer{}
	}
	return answer{Known: true, Span: s, Value: c.replies, Steps: c.steps}
}

// call sends a request to one member.
func (a *Auditor) call(ctx context.Context, to peer.Member, q request) (answer, error) {
	q.From, q.To = a.cfg.Self, to.ID
	body, err := json.Marshal(q)
	if err != nil {
		return answer{}, err
	}
	reply, err := a.cfg.Cluster.Call(ctx, to, body)
	if err != nil {
		return answer{}, err
	}
	var r answer
	if err := json.Unmarshal(reply, &r); err != nil {
		return answer{}, err
	}
	return r, nil
}

// poll sends each member its request, all at once, and returns the answers in the same order.
func (a *Auditor) poll(ctx context.Context, limit time.Duration, members []peer.Member, q func(peer.Member) request) []answer {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	answers := make([]answer, len(members))
	var calls sync.WaitGroup
	for i, m := range members {
		q := q(m)
		calls.Go(func() { answers[i], _ = a.call(ctx, m, q) }) // an error counts as not knowing
	}
	calls.Wait()
	return answers
}

// same returns a function for poll that gives all members one request.
func same(q request) func(peer.Member) request { return func(peer.Member) request { return q } }
