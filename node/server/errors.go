package server

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// Error replies, word for word those of Redis if it has them.
var (
	errNoAuth        = resp.Err("NOAUTH Authentication required.")
	errHelloNoAuth   = resp.Err("NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time")
	errWrongPass     = resp.Err("WRONGPASS invalid username-password pair or user is disabled.")
	errNoPassword    = resp.Err("ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?")
	errNoProto       = resp.Err("NOPROTO unsupported protocol version")
	errProtoInteger  = resp.Err("ERR Protocol version is not an integer or out of range")
	errSyntax        = resp.Err("ERR syntax error")
	errNotInteger    = resp.Err("ERR value is not an integer or out of range")
	errDBIndex       = resp.Err("ERR DB index is out of range")
	errMaxClients    = resp.Err("ERR max number of clients reached")
	errFull          = fsm.ErrDiskFull
	errRemoved       = spec.ErrorID("node-removed").Reply()
	errDiverged      = spec.ErrorID("node-diverged").Reply()
	errNoKeep        = spec.ErrorID("no-audit").Reply()
	errClientName    = resp.Err("ERR Client names cannot contain spaces, newlines or special characters.")
	errNoSuchClient  = resp.Err("ERR No such client")
	errUnblocked     = resp.Err("UNBLOCKED client unblocked via CLIENT UNBLOCK")
	errUnblockReason = resp.Err("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
	errKillID        = resp.Err("ERR client-id should be greater than 0")
	errListID        = resp.Err("ERR Invalid client ID")
	errKeysArguments = resp.Err("ERR Invalid arguments specified for command")
	errKeysCommand   = resp.Err("ERR Invalid command specified")
	errKeysCount     = resp.Err("ERR Invalid number of arguments specified for command")
	errKeysNone      = resp.Err("ERR The command has no key arguments")
)

// notDone is the reply to a command that was certainly not applied.
func (s *Server) notDone(err error) resp.Value {
	if errors.Is(err, ErrFull) {
		return errFull
	}
	return s.loading()
}

// loading is the reply to a command that had to wait too long. Clients recognize the first
// word, and try again.
func (s *Server) loading() resp.Value { return resp.Err("LOADING " + s.opts.Backend.Trouble()) }

func errLongName(what string) resp.Value {
	return spec.ErrorID("too-long").Reply(what, maxClientName)
}

func errConfigUnknown(name []byte) resp.Value {
	return resp.Err(fmt.Sprintf("ERR Unknown option or number of arguments for CONFIG SET - '%s'", shown(name, maxShown)))
}

func errConfigSet(name []byte, reason string) resp.Value {
	return resp.Err(fmt.Sprintf("ERR CONFIG SET failed (possibly related to argument '%s') - %s", shown(name, maxShown), reason))
}

// About transactions.
var (
	errOOM          = resp.Err("OOM command not allowed when used memory > 'maxmemory'.")
	errExecOOM      = errExecBecause(errOOM)
	errNestedMulti  = resp.Err("ERR MULTI calls can not be nested")
	errNoDiscard    = resp.Err("ERR DISCARD without MULTI")
	errNoExec       = resp.Err("ERR EXEC without MULTI")
	errExecAbort    = resp.Err("EXECABORT Transaction discarded because of previous errors.")
	errWatchInMulti = resp.Err("ERR WATCH inside MULTI is not allowed")
	errNotInMulti   = resp.Err("ERR Command not allowed inside a transaction")
	errNotBusy      = resp.Err("NOTBUSY No scripts in execution right now.")
)

// errExecBecause is the reply to an EXEC that is refused.
func errExecBecause(fail resp.Value) resp.Value {
	return resp.Err(fsm.ExecAbort + strings.TrimPrefix(fail.Str, "ERR "))
}

// maxShown bounds what an error text repeats of a request.
const maxShown = 128

// shown returns the part of b that an error text repeats. Like Redis it stops at a zero
// byte.
func shown(b []byte, most int) []byte {
	if i := bytes.IndexByte(b, 0); i >= 0 {
		b = b[:i]
	}
	return b[:min(len(b), most)]
}

func errUnknownCommand(args [][]byte) resp.Value {
	text := fmt.Sprintf("ERR unknown command '%s'", shown(args[0], maxShown))
	if why := whyAbsent(strings.ToLower(string(shown(args[0], maxShown)))); why != "" {
		return resp.Err(text + ": " + why)
	}
	if len(args) == 1 {
		return resp.Err(text)
	}
	var rest strings.Builder
	for _, arg := range args[1:] {
		if rest.Len() >= maxShown {
			break
		}
		fmt.Fprintf(&rest, "'%s' ", shown(arg, maxShown-rest.Len()))
	}
	return resp.Err(text + ", with args beginning with: " + rest.String())
}

func errUnknownSubcommand(container string, sub []byte) resp.Value {
	sub = shown(sub, maxShown)
	if why := whyAbsent(strings.ToLower(container + "|" + string(sub))); why != "" {
		return resp.Err(fmt.Sprintf("ERR unknown subcommand '%s': %s", sub, why))
	}
	return resp.Err(fmt.Sprintf("ERR unknown subcommand '%s'. Try %s HELP.", sub, container))
}

func errUnknownClassic(name []byte) resp.Value {
	return resp.Err("Unrecognized command: " + string(bytes.ToUpper(shown(name, maxShown))))
}

func errArity(s *spec.Row) resp.Value {
	return resp.Err(fmt.Sprintf("ERR wrong number of arguments for '%s' command", s.FullName()))
}

func errMoved(addr string) resp.Value { return resp.Err("MOVED 0 " + addr) }

func errHelloOption(option []byte) resp.Value {
	return resp.Err(fmt.Sprintf("ERR Syntax error in HELLO option '%s'", shown(option, maxShown)))
}

func errSetInfo(option []byte) resp.Value {
	return resp.Err(fmt.Sprintf("ERR Unrecognized option '%s'", shown(option, maxShown)))
}

func errSetInfoValue(option []byte) resp.Value {
	return resp.Err("ERR " + string(option) + " cannot contain spaces, newlines or special characters.")
}

func errClientType(kind []byte) resp.Value {
	return resp.Err(fmt.Sprintf("ERR Unknown client type '%s'", shown(kind, maxShown)))
}

func errNoSuchUser(name []byte) resp.Value {
	return resp.Err(fmt.Sprintf("ERR No such user '%s'", shown(name, maxShown)))
}

func errSubscriber(spec *spec.Row) resp.Value {
	return resp.Err(fmt.Sprintf("ERR Can't execute '%s': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context", spec.FullName()))
}
