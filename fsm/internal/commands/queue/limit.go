package queue

import (
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/resp"
)

func queueLimit(tx *exec.Tx, args [][]byte) resp.Value {
	gauge := tx.Queues()
	if gauge.Rules == nil {
		return resp.Nil
	}
	u, limited := gauge.Measure(string(args[2]))
	if !limited {
		return resp.Dict()
	}
	return resp.Dict(resp.Str("pattern"), resp.Str(u.Limit.Pattern),
		resp.Str("max-jobs"), resp.Int(int64(u.Limit.Jobs)), resp.Str("max-bytes"), resp.Int(int64(u.Limit.Bytes)),
		resp.Str("jobs"), resp.Int(int64(u.Jobs)), resp.Str("bytes"), resp.Int(int64(u.Bytes)))
}
