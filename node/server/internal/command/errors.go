package command

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

var (
	errKeysArguments = resp.Err("ERR Invalid arguments specified for command")
	errKeysCommand   = resp.Err("ERR Invalid command specified")
	errKeysCount     = resp.Err("ERR Invalid number of arguments specified for command")
	errKeysNone      = resp.Err("ERR The command has no key arguments")
)

// ErrUnknown is the reply to a command that is in no row.
func ErrUnknown(args [][]byte) resp.Value {
	text := fmt.Sprintf("ERR unknown command '%s'", reply.Shown(args[0], reply.MaxShown))
	if why := whyAbsent(strings.ToLower(string(reply.Shown(args[0], reply.MaxShown)))); why != "" {
		return resp.Err(text + ": " + why)
	}
	if len(args) == 1 {
		return resp.Err(text)
	}
	var rest strings.Builder
	for _, arg := range args[1:] {
		if rest.Len() >= reply.MaxShown {
			break
		}
		fmt.Fprintf(&rest, "'%s' ", reply.Shown(arg, reply.MaxShown-rest.Len()))
	}
	return resp.Err(text + ", with args beginning with: " + rest.String())
}

// ErrUnknownSubcommand is the same for a subcommand.
func ErrUnknownSubcommand(container string, sub []byte) resp.Value {
	sub = reply.Shown(sub, reply.MaxShown)
	if why := whyAbsent(strings.ToLower(container + "|" + string(sub))); why != "" {
		return resp.Err(fmt.Sprintf("ERR unknown subcommand '%s': %s", sub, why))
	}
	return resp.Err(fmt.Sprintf("ERR unknown subcommand '%s'. Try %s HELP.", sub, container))
}

// ErrUnknownClassic is the same for a classic client.
func ErrUnknownClassic(name []byte) resp.Value {
	return resp.Err("Unrecognized command: " + string(bytes.ToUpper(reply.Shown(name, reply.MaxShown))))
}

// ErrArity is the reply to a wrong number of arguments.
func (r *Row) ErrArity() resp.Value {
	return resp.Err(fmt.Sprintf("ERR wrong number of arguments for '%s' command", r.FullName()))
}
