package exec

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/level"
)

// Every node holds what the clients of all nodes have yet to receive: as unconfirmed pops, as the replies to each
// origin's last batch, or as both. That memory is missing for the next request.

// outstanding returns those bytes, if the running batch has so many of replies.
func (tx *Tx) outstanding(replied int) int {
	s := tx.st
	n := replied + (*txData)(tx).KeptReplies()
	for i := range s.Deliveries.List {
		p := &s.Deliveries.List[i]
		last := s.Origins[p.Origin.ID]
		if tx.Write && p.Origin.ID == tx.Origin.ID {
			last = LastBatch{Life: tx.Origin.Life, Seq: tx.Seq}
		}
		if p.Seq != last.Seq || p.Origin.Life != last.Life { // or the replies have it
			n += p.bytes()
		}
	}
	return n
}

// A Congestion ends an entry early while much is outstanding. The rest of a pipeline cannot wait, so it goes on in small
// steps. And what an entry lets go of stays in the undo log until its end, so nothing may be loaded in its place.
type Congestion struct {
	Ends bool

	weighed int // the batch's replies at the last look
	most    int // Deliveries.Bytes
}

const congestionStep = 2 << 20

// Check is called between requests, with the bytes of replies to the running batch.
func (c *Congestion) Check(tx *Tx, replied int) {
	unconfirmed := tx.st.Deliveries.Bytes
	c.most, c.weighed = max(c.most, unconfirmed), min(c.weighed, replied)
	freed := c.most-unconfirmed >= 2*congestionStep
	if (freed || replied >= c.weighed+congestionStep) && tx.Has(level.ClientShares) {
		c.weighed, c.Ends = replied, c.Ends || freed || tx.outstanding(replied) >= 2*popRoom(tx.st)
	}
}

// Replaced is called for the large replies to an origin's previous batch.
func (c *Congestion) Replaced(s *Store, old LastBatch) {
	c.Ends = c.Ends || level.ClientShares.On(s.Level) && bulkBytes(old.Replies) >= 2*congestionStep
}

func (d *txData) Outstanding() int { return (*Tx)(d).outstanding(d.Terms.earlier) }

// fewPops returns the bytes of unconfirmed pops that nobody waits for. A busy cluster always has some.
func fewPops(s *Store) int { return clientShare(s) / 6 }

// Postpone has the request wait for pops, which are sure to go. A dead node's replies stay, so only a request that does
// not fit beside replies waits for those, and its node decides for how long.
func (d *txData) Postpone(bytes int, fits bool) {
	switch {
	case !d.Terms.Waits:
	case d.Terms.before.Bytes > fewPops(d.st):
		panic(Postponement{bytes, cost.AnySize}.rejection())
	case !fits && d.Terms.earlier+d.KeptReplies() > fewPops(d.st):
		panic(Postponement{Bytes: bytes}.rejection())
	}
}

// Pending returns what those requests wait for.
func (u *Unconfirmed) Pending(s *Store) cost.ClassSet {
	if u.Bytes > 0 && u.Bytes > fewPops(s) {
		return cost.AnySize
	}
	return 0
}
