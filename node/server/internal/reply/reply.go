// Package reply has the replies and the formats that the server and its packages of commands share.
package reply

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/resp"
)

// None is what a command returns that has replied itself, or has no reply.
var None = resp.Value{Kind: 0xff}

// Errors with Redis's exact text.
var (
	Syntax     = resp.Err("ERR syntax error")
	NotInteger = resp.Err("ERR value is not an integer or out of range")
)

// SubcommandSyntax is the error for wrong arguments of a subcommand.
func SubcommandSyntax(args [][]byte) resp.Value {
	return resp.Err(fmt.Sprintf("ERR unknown subcommand or wrong number of arguments for '%s'. Try %s HELP.", Shown(args[1], MaxShown), bytes.ToUpper(args[0])))
}

// Done returns OK, or err as an error reply.
func Done(err error) resp.Value {
	if err != nil {
		return resp.Err("ERR " + err.Error())
	}
	return resp.OK
}

// NotDone is the reply to a command that was certainly not applied.
func NotDone(node backend.Cluster, err error) resp.Value {
	if errors.Is(err, backend.ErrFull) {
		return fsm.ErrDiskFull
	}
	return Loading(node)
}

// Loading is the reply to a command that had to wait too long. Clients recognize the first
// word, and try again.
func Loading(node backend.Cluster) resp.Value { return resp.Err("LOADING " + node.Trouble()) }

// MaxShown bounds what an error text repeats of a request.
const MaxShown = 128

// Shown returns the part of b that an error text repeats. Like Redis it stops at a zero
// byte.
func Shown(b []byte, most int) []byte {
	if i := bytes.IndexByte(b, 0); i >= 0 {
		b = b[:i]
	}
	return b[:min(len(b), most)]
}

// Human writes a number of bytes as Redis does: 1.49M.
func Human(n uint64) string {
	f, unit := float64(n), -1
	for f >= 1024 && unit < len("KMGTPE")-1 {
		f, unit = f/1024, unit+1
	}
	if unit < 0 {
		return fmt.Sprintf("%dB", n)
	}
	return fmt.Sprintf("%.2f%c", f, "KMGTPE"[unit])
}
