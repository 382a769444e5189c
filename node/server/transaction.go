package server

import (
	"strconv"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/queues/workarounds"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/clientmem"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/resp"
)

// A session queues the commands of a transaction, and EXEC sends them as one request; see exec.go. Nothing
// is locked meanwhile.
var transactionCode = code{
	"MULTI":   multi,
	"DISCARD": discard,
	"EXEC":    func(*session, [][]byte) resp.Value { return errNoExec },
	"WATCH":   watch,
	"UNWATCH": unwatch,
}

// The rows of package fsm that transactions are made of.
var (
	txAdmit    = fsm.Lookup("TX|ADMIT")
	txWatch    = fsm.Lookup("TX|WATCH")
	txSelect   = fsm.Lookup("TX|SELECT")
	txRevision = fsm.Lookup("TX|REVISION")
)

// A transaction is what a session has queued and watches. Nothing of it is in the log before
// EXEC. EXEC and DISCARD replace it by an empty one.
type transaction struct {
	clientmem.Transaction
	open        bool
	failed      bool // a command was refused, so EXEC refuses all
	errorInside bool // see workarounds.ErrorInside
	watched     []client.Watched
	known       map[client.Key]bool // those in watched
	selected    *int                // by the last queued SELECT; nil for none
}

// nextDB returns the database in which the next command will run, given the connection's.
func (tx *transaction) nextDB(current int) int {
	if tx.selected == nil {
		return current
	}
	return *tx.selected
}

// noteSelect is called for a queued SELECT. One that will fail leaves the database as it is, and EXEC checks each
// command again anyway.
func (tx *transaction) noteSelect(index []byte) {
	if db, ok := num.Parse(index); ok && db >= 0 && db < fsm.Databases {
		tx.selected = new(int(db))
	}
}

// end replaces the transaction by an empty one.
func (tx *transaction) end() {
	tx.End()
	*tx = transaction{}
}

func multi(s *session, _ [][]byte) resp.Value {
	if s.tx.open {
		return errNestedMulti
	}
	s.tx.open = true
	return resp.OK
}

func discard(s *session, _ [][]byte) resp.Value {
	if !s.tx.open {
		return errNoDiscard
	}
	s.tx.end()
	return resp.OK
}

func unwatch(s *session, _ [][]byte) resp.Value {
	for _, w := range s.tx.watched {
		s.tx.Unwatch(w.Name)
	}
	s.tx.watched, s.tx.known = nil, nil
	return resp.OK
}

// watch notes the keys' revisions as this node knows them. If the node is behind, the
// transaction fails, and the client tries again, as it must be ready to. EXEC sends the
// revisions along, and the state compares them when it applies the group. So a change by any
// node's client is found.
func watch(s *session, args [][]byte) resp.Value {
	if s.tx.open {
		return errWatchInMulti
	}
	if fail := s.memory.CannotKeep(args); fail.IsError() {
		return fail
	}
	for _, key := range args[1:] {
		w := client.Watched{Key: client.Key{DB: s.Who.DB, Name: string(key)}}
		if s.tx.known[w.Key] {
			continue
		}
		if s.tx.known == nil {
			s.tx.known = map[client.Key]bool{}
		}
		req := fsm.Request{Command: txRevision, Args: [][]byte{nil, key}, DB: w.DB}
		v, err := s.ask(req)
		if err != nil {
			return s.srv.loading()
		}
		w.Revision = v.Int
		s.tx.known[w.Key] = true
		s.tx.watched = append(s.tx.watched, w)
		s.tx.Watch(w.Name)
	}
	return resp.OK
}

// enqueue adds a command to the open transaction.
func (s *session) enqueue(r *command.Row, args [][]byte, typed []bool) error {
	v := resp.Status("QUEUED")
	switch {
	case r.Flags&spec.NoMulti != 0, r.BeginsSubscription(): // no subscription can begin in the middle of a log entry
		v = errNotInMulti
	case r.Flags&spec.DenyOOM != 0 && s.srv.limited() && s.srv.full(s.Ctx):
		v = errOOM
	case routeOf(r.Flags, s.redirected()) == toOther:
		addr, err := s.leader()
		switch {
		case err != nil:
			v = s.srv.loading()
		case addr != "":
			v = errMoved(addr)
		}
	}
	if fail := s.memory.CannotKeep(args); fail.IsError() {
		s.tx.end()
		s.tx.open, v = true, fail
	}
	if s.tx.failed = s.tx.failed || v.IsError(); s.tx.failed {
		return s.replyInOrder(v)
	}
	if s.tx.Len() == 0 {
		s.tx.errorInside = r.Command != nil && workarounds.IgnoresFailedExec(r.Command, args)
	}
	if r.Name == "SELECT" {
		s.tx.noteSelect(args[1])
	}
	s.memory.Enqueue(r, args, typed)
	return s.replyInOrder(v)
}

func (tx *transaction) watchArgs() [][]byte {
	args := [][]byte{nil}
	for _, w := range tx.watched {
		args = append(args, strconv.AppendInt(nil, int64(w.DB), 10), []byte(w.Name), strconv.AppendInt(nil, w.Revision, 10))
	}
	return args
}
