package list

import (
	"github.com/trivetdb/trivet/fsm/internal/commands/blocking"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/resp"
)

func popElement(front bool) func(*exec.Tx, [][]byte, []byte) resp.Value {
	return func(tx *exec.Tx, _ [][]byte, key []byte) resp.Value {
		return resp.List(resp.Str(string(key)), popList(tx, key, 1, front)[0])
	}
}

func parseBLMove(args [][]byte) (w exec.Wait, fail resp.Value) {
	for _, where := range args[3:5] {
		if !resp.Is(where, "LEFT") && !resp.Is(where, "RIGHT") {
			return w, errs.Syntax
		}
	}
	ms, fail := syntax.Timeout(args[5])
	return exec.Wait{Keys: args[1:2], Destination: args[2], Kind: exec.WaitList, Timeout: ms}, fail
}

func parseBRPopLPush(args [][]byte) (exec.Wait, resp.Value) {
	ms, fail := syntax.Timeout(args[3])
	return exec.Wait{Keys: args[1:2], Destination: args[2], Kind: exec.WaitList, Timeout: ms}, fail
}

// blockingMove returns the handler of the blocking form of LMOVE or RPOPLPUSH, whose name and function it takes.
func blockingMove(name string, parse blocking.Parser, run exec.Func) exec.Handler {
	move := func(tx *exec.Tx, args [][]byte, _ []byte) resp.Value { return run(tx, args) }
	return exec.Handler{Run: blocking.Attempt(parse, move, resp.Nil), Wait: parse, Rewrite: func(tx *exec.Tx, args [][]byte, reply resp.Value) {
		if reply.Kind != resp.Null {
			tx.Propagate(name, args[1:len(args)-1])
		}
	}}
}
