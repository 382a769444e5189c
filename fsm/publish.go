package fsm

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/resp"
)

var pubsubCode = code{
	"PUBLISH":  publish,
	"SPUBLISH": publish,
}

// TakeMessages returns the messages since the last call.
func (s *State) TakeMessages() []notify.Message {
	m := s.messages
	s.messages = nil
	return m
}

// publish replies 0, and the node puts in the number of its subscribers. A script gets 0,
// since its result must be the same on all nodes. A read-only script cannot publish, since
// other nodes would not see the message.
func publish(tx *Tx, args [][]byte) resp.Value {
	tx.Charge(cost.Lookup + cost.Made(len(args[1])+len(args[2])))
	if tx.Write {
		tx.AllocateMessages(1, len(args[1])+len(args[2]))
		tx.st.messages = append(tx.st.messages, notify.Message{Shard: args[0][0] == 'S', Channel: string(args[1]), Text: tx.keep(args[2])})
	}
	return resp.Int(0)
}
