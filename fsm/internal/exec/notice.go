package exec

import (
	"github.com/trivetdb/trivet/resp"
)

// A Notice tells a node what has become of one of its waiters. Unless it was served, the waiter should send its command again.
type Notice struct {
	Number   uint64
	Served   bool
	Reply    resp.Value
	Returned bool // what it was served has gone back to its key
}

// Tell puts a notice into the outbox, if the waiter is this node's.
func (s *Store) Tell(w *Waiter, n Notice) {
	if w.Origin == s.Self {
		n.Number = w.Number
		s.Notices = append(s.Notices, n)
	}
}

// MayHandOver reports whether the state may pop for a waiter. Its node has reserved no memory for the reply, so the
// elements at the key must be small, and few pops unconfirmed. Otherwise the waiter gets a turn, and pops like any client.
func (s *Store) MayHandOver(elements, bytes int) bool {
	few := len(s.Deliveries.List) < maxDeliveries/2 && s.Deliveries.Bytes < fewPops(s)
	return few && bytes/elements <= briefReplies/2 && !s.Follows()
}
