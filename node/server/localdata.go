package server

import (
	"context"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/resp"
)

// localData is a database as this node has it now. It serves guesses, so it does not ask the leader.
type localData struct {
	ctx     context.Context
	backend Backend
	db      int
}

// read returns the zero value if it fails. The arguments follow the command's name.
func (d localData) read(c *fsm.Command, args ...[]byte) resp.Value {
	v, _ := d.backend.Read(d.ctx, fsm.Request{Command: c, Args: append([][]byte{nil}, args...), DB: d.db}, false)
	return v
}

func (d localData) hasAny(keys ...[]byte) bool { return d.read(exists, keys...).Int > 0 }
