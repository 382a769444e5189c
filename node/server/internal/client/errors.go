package client

import (
	"fmt"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

var (
	errDBIndex       = resp.Err("ERR DB index is out of range")
	errClientName    = resp.Err("ERR Client names cannot contain spaces, newlines or special characters.")
	errNoSuchClient  = resp.Err("ERR No such client")
	errUnblockReason = resp.Err("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
	errKillID        = resp.Err("ERR client-id should be greater than 0")
	errListID        = resp.Err("ERR Invalid client ID")
)

func errLongName(what string) resp.Value {
	return spec.ErrorID("too-long").Reply(what, MaxName)
}

func errSetInfo(option []byte) resp.Value {
	return resp.Err(fmt.Sprintf("ERR Unrecognized option '%s'", reply.Shown(option, reply.MaxShown)))
}

func errSetInfoValue(option []byte) resp.Value {
	return resp.Err("ERR " + string(option) + " cannot contain spaces, newlines or special characters.")
}

func errClientType(kind []byte) resp.Value {
	return resp.Err(fmt.Sprintf("ERR Unknown client type '%s'", reply.Shown(kind, reply.MaxShown)))
}

func errNoSuchUser(name []byte) resp.Value {
	return resp.Err(fmt.Sprintf("ERR No such user '%s'", reply.Shown(name, reply.MaxShown)))
}
