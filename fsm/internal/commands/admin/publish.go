package admin

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/resp"
)

// publish replies 0, and the node puts in the number of its subscribers. A script gets 0,
// since its result must be the same on all nodes. A read-only script cannot publish, since
// other nodes would not see the message.
func publish(tx *exec.Tx, args [][]byte) resp.Value {
	tx.Charge(cost.Lookup + cost.Made(len(args[1])+len(args[2])))
	if tx.Write {
		tx.AllocateMessages(1, len(args[1])+len(args[2]))
		tx.Publish(notify.Message{Shard: args[0][0] == 'S', Channel: string(args[1]), Text: tx.Keep(args[2])})
	}
	return resp.Int(0)
}
