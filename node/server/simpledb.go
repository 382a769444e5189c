package server

import (
	"errors"
	"strings"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/server/internal/classic"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// Commands of simpledb that need the node. Their files are on this node alone.
var simpleCode = code{
	"SIMPLEDB|INFO":     simpleInfo,
	"SIMPLEDB|SAVE":     simpleSave,
	"SIMPLEDB|RESTORE":  simpleRestore,
	"SIMPLEDB|MERGE":    simpleMerge,
	"SIMPLEDB|QUIT":     simpleQuit,
	"SIMPLEDB|SHUTDOWN": simpleShutdown,
}

var errSimpleLevel = spec.ErrorID("simpledb-level").Reply()

// nextSimple reads and handles one request of a client of simpledb.
func (s *session) nextSimple() error {
	v, err := s.Reader.ReadValue()
	if err != nil {
		return err
	}
	unknown := s.srv.table.Unknown
	request, fail := classic.ParseSimple(v)
	switch {
	case fail.IsError():
		return s.refuse(unknown, fail)
	case !backend.Reached(s.Ctx, s.srv.opts.Backend, fsm.FeatureSimpledb.Level()):
		return s.refuse(unknown, errSimpleLevel)
	}
	r := s.srv.table.FindSimple([]byte(request[0].Str))
	if r == nil || request[0].Kind != resp.Bulk {
		return s.refuse(unknown, classic.ErrUnknownSimple(request[0]))
	}
	args, ok := classic.SimpleArgs(r.Row, request)
	if !ok || !r.ArityOK(len(args)) {
		return s.refuse(r, classic.ErrSimple)
	}
	if r, fail = s.resolve(args); fail.IsError() {
		return s.refuse(r, fail)
	}
	return s.dispatch(r, args, nil)
}

// simplePatience is how long a command of simpledb is tried without a leader: no reply
// would make its client try again.
const simplePatience = 30 * time.Second

// patiently repeats do while there is no leader for it, up to simplePatience.
func (s *session) patiently(do func() error) error {
	for began := time.Now(); ; {
		err := do()
		if !errors.Is(err, ErrNoLeader) || errors.Is(err, ErrFull) || time.Since(began) > simplePatience {
			return err
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-s.Ctx.Done():
			return err
		}
	}
}

// writeSimple is Backend.Write for a client of simpledb, which is not told that there is no
// leader.
func (s *session) writeSimple(db int, group *fsm.Group) (replies []resp.Value, index uint64, err error) {
	err = s.patiently(func() (err error) {
		replies, index, err = s.srv.opts.Backend.Write(s.Ctx, db, group)
		return err
	})
	return replies, index, err
}

// readSimple is read for a client of simpledb. There a read of a missing key may create it.
func (s *session) readSimple(r *command.Row, args [][]byte) (v resp.Value, err error) {
	err = s.patiently(func() (err error) {
		v, err = s.read(r, args)
		return err
	})
	if err == nil && r.Flags&spec.Makes != 0 {
		err = s.makeMissed(r, args)
	}
	return v, err
}

var simpleMake = fsm.Lookup(spec.SimpleName("MAKE"))

// makeMissed creates the keys that a read has missed, with an empty value, as simpledb does.
// It does not for a user with limited rights, who perhaps may only read.
func (s *session) makeMissed(r *command.Row, args [][]byte) error {
	if s.reads.lookups.Misses == 0 || s.grants.Limited() {
		return nil
	}
	words := [][]byte{nil, []byte(strings.TrimPrefix(r.Name, spec.SimpleName("")))}
	for _, i := range r.KeysOf(args) {
		words = append(words, args[i])
	}
	var group fsm.Group
	group.Add(simpleMake, words, nil)
	_, index, err := s.writeSimple(s.Who.DB, &group)
	s.writes.acked = max(s.writes.acked, index)
	if err != nil && !errors.Is(err, ErrNoLeader) {
		return errors.Join(ErrUnknown, err)
	}
	return err
}

func simpleInfo(s *session, _ [][]byte) resp.Value {
	keys, err := s.ask(fsm.Request{Command: dbSize, Args: [][]byte{nil}, DB: s.Who.DB})
	if err != nil {
		s.call.fault = err
		return noReply
	}
	c := &s.srv.counts
	return resp.Dict(
		resp.Text("active_connections"), resp.Int(int64(s.srv.conns.Count(s.Port.Name))),
		resp.Text("commands_processed"), resp.Int(int64(c.Commands.Load())),
		resp.Text("command_errors"), resp.Int(int64(c.Errors.Load())),
		resp.Text("connections"), resp.Int(int64(c.Accepted.Load())),
		resp.Text("keys"), keys,
		resp.Text("timestamp"), resp.Int(time.Now().Unix()),
	)
}

var dbSize = fsm.Lookup("DBSIZE")

func simpleQuit(s *session, _ [][]byte) resp.Value {
	s.End.Quit = true
	return resp.Int(1)
}

// simpleShutdown stops the node if the user may run SHUTDOWN. In any case it closes the
// connection.
func simpleShutdown(s *session, args [][]byte) resp.Value {
	if stop := s.srv.table.FindPath([]byte("SHUTDOWN")); s.Who.Authed && !s.grants.Permit(stop, args).IsError() {
		s.local(stop, args)
	}
	return simpleQuit(s, args)
}

func simpleSave(s *session, args [][]byte) resp.Value {
	return s.srv.filed(true, s.srv.opts.Backend.SaveAs(s.Ctx, string(args[1])))
}

func simpleRestore(s *session, args [][]byte) resp.Value {
	return s.srv.filed(s.srv.opts.Backend.LoadFrom(s.Ctx, string(args[1]), false))
}

func simpleMerge(s *session, args [][]byte) resp.Value {
	return s.srv.filed(s.srv.opts.Backend.LoadFrom(s.Ctx, string(args[1]), true))
}

// filed replies whether there was such a file.
func (s *Server) filed(found bool, err error) resp.Value {
	switch {
	case errors.Is(err, ErrNoLeader):
		return s.loading()
	case err != nil:
		return reply.Done(err)
	}
	return resp.Truth(found)
}
