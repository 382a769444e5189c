package server

import (
	"context"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/resp"
)

var isMember = fsm.Lookup("SISMEMBER")

// proofTimeout ends the reads of redundant. A node that has fallen behind can forward a write sooner.
const proofTimeout = 20 * time.Millisecond

// redundant reports whether a transaction only adds a member that its set has already. RQ registers its queue that way
// before each job, which costs Redis no sync. A linearizable read proves as much as a log entry would.
func (tx *transaction) redundant(s *session) bool {
	if len(tx.Queue) != 1 || len(tx.watched) > 0 || tx.Queue[0].Row.Name != "SADD" || len(tx.Queue[0].Args) != 3 {
		return false
	}
	ctx, cancel := context.WithTimeout(s.Ctx, proofTimeout)
	defer cancel()
	if s.Classic || s.srv.admission.Scarce() || s.srv.limited() && s.srv.full(ctx) { // the state may refuse it
		return false
	}
	has := func(linearizable bool) bool {
		v, err := s.srv.opts.Backend.Read(ctx, fsm.Request{Command: isMember, Args: tx.Queue[0].Args, DB: s.Who.DB}, linearizable)
		return err == nil && v.Kind == resp.Integer && v.Int == 1
	}
	return has(false) && has(true) // the first saves a new member the round trip
}
