package stream

import (
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/payload"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// Errors of consumer groups.
var (
	errGroupNoKey = resp.Err("ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically.")
	errGroupRead  = resp.Err("ERR value for ENTRIESREAD must be positive or -1")
	errGroupBusy  = resp.Err("BUSYGROUP Consumer Group name already exists")
)

func errNoGroupOf(key, group []byte) resp.Value {
	return resp.Err("NOGROUP No such consumer group '" + string(group) + "' for key name '" + string(key) + "'")
}

// xgroupOptions are the options of XGROUP CREATE and SETID after the ID.
type xgroupOptions struct {
	mkStream bool
	read     int64
}

func parseXGroup(args [][]byte, create bool) (opt xgroupOptions, fail resp.Value) {
	opt.read = value.UnknownRead
	for rest := args[5:]; len(rest) > 0 && !fail.IsError(); {
		switch {
		case create && resp.Is(rest[0], "MKSTREAM"):
			opt.mkStream = true
			rest = rest[1:]
		case len(rest) > 1 && resp.Is(rest[0], "ENTRIESREAD"):
			opt.read, fail = syntax.AtLeast(rest[1], value.UnknownRead, errGroupRead)
			rest = rest[2:]
		default:
			return opt, errs.SubcommandArgs("XGROUP", args[1])
		}
	}
	return opt, fail
}

// entriesRead returns the count that the group starts with. It cannot have read more than was added.
func (opt *xgroupOptions) entriesRead(tx *exec.Tx, s *value.Stream) int64 {
	if opt.read > 0 && uint64(opt.read) > s.Added && tx.Has(level.StreamLag) {
		return int64(s.Added)
	}
	return opt.read
}

// startOf reads the ID after which a group starts to read.
func startOf(tx *exec.Tx, s *value.Stream, arg []byte, parse func(*exec.Tx, []byte) (value.StreamID, resp.Value)) (value.StreamID, resp.Value) {
	switch {
	case string(arg) != "$":
		return parse(tx, arg)
	case s != nil:
		return s.Last, resp.Nil
	}
	return value.StreamID{}, resp.Nil
}

func strictID(tx *exec.Tx, arg []byte) (value.StreamID, resp.Value) {
	id, ok := parseID(tx, arg, 0)
	if !ok {
		return id, errStreamID
	}
	return id, resp.Nil
}

// looseID also accepts - and +.
func looseID(tx *exec.Tx, arg []byte) (value.StreamID, resp.Value) {
	switch string(arg) {
	case "-":
		return value.StreamID{}, resp.Nil
	case "+":
		return value.MaxStreamID, resp.Nil
	}
	return strictID(tx, arg)
}

func xgroupCreate(tx *exec.Tx, args [][]byte) resp.Value {
	opt, fail := parseXGroup(args, true)
	if fail.IsError() {
		return fail
	}
	tx.Charge(value.ConsumerLook + cost.Made(len(args[3])))
	s, ok, fail := streamAt(tx, args[2])
	switch {
	case fail.IsError():
		return fail
	case !ok && !opt.mkStream:
		return errGroupNoKey
	case len(args) > 8:
		return errs.SubcommandArgs("XGROUP", args[1])
	}
	id, fail := startOf(tx, s, args[4], strictID)
	switch {
	case fail.IsError():
		return fail
	case ok && s.Group(args[3]) != nil:
		return errGroupBusy
	}
	if ok {
		s = amendStream(tx, args[2])
	} else {
		s, _ = exec.Change[*value.Stream](tx, args[2], keyspace.Stream)
		payload.AdoptIdmpSettings(tx, s)
	}
	s.AddGroup(value.Name(args[3]), value.Group{Last: id, Read: opt.entriesRead(tx, s)})
	tx.Notify(notify.Stream, "xgroup-create", args[2])
	return resp.OK
}

// groupAt returns a stream and one of its groups, or an error if either is missing.
func groupAt(tx *exec.Tx, key, group []byte) (s *value.Stream, g *value.Group, fail resp.Value) {
	tx.Charge(value.ConsumerLook + cost.Read(len(group)))
	if s, fail = existingStream(tx, key, errGroupNoKey); fail.IsError() {
		return nil, nil, fail
	}
	if g = s.Group(group); g == nil {
		return nil, nil, errNoGroupOf(key, group)
	}
	return s, g, resp.Nil
}

func xgroupSetID(tx *exec.Tx, args [][]byte) resp.Value {
	opt, fail := parseXGroup(args, false)
	if fail.IsError() {
		return fail
	}
	s, _, fail := groupAt(tx, args[2], args[3])
	switch {
	case fail.IsError():
		return fail
	case len(args) > 7:
		return errs.SubcommandArgs("XGROUP", args[1])
	}
	id, fail := startOf(tx, s, args[4], looseID)
	if fail.IsError() {
		return fail
	}
	s = amendStream(tx, args[2])
	g := s.EditGroup(value.Name(args[3]))
	g.Last, g.Read = id, opt.entriesRead(tx, s)
	tx.Notify(notify.Stream, "xgroup-setid", args[2])
	return resp.OK
}

func xgroupDestroy(tx *exec.Tx, args [][]byte) resp.Value {
	tx.Charge(value.ConsumerLook + cost.Made(len(args[3])))
	s, fail := existingStream(tx, args[2], errGroupNoKey)
	switch {
	case fail.IsError():
		return fail
	case s.Group(args[3]) == nil:
		return resp.Int(0)
	}
	amendStream(tx, args[2]).RemoveGroup(value.Name(args[3]))
	tx.Notify(notify.Stream, "xgroup-destroy", args[2])
	return resp.Int(1)
}

func xgroupCreateConsumer(tx *exec.Tx, args [][]byte) resp.Value {
	_, g, fail := groupAt(tx, args[2], args[3])
	switch {
	case fail.IsError():
		return fail
	case g.Consumers.Get(value.Name(args[4])) != nil:
		return resp.Int(0)
	}
	tx.Charge(cost.Insert + cost.Made(len(args[4])))
	s, g := editGroup(tx, args[2], args[3])
	g.EditConsumer(s, value.Name(args[4]), tx.Now)
	tx.Notify(notify.Stream, "xgroup-createconsumer", args[2])
	return resp.Int(1)
}

func xgroupDelConsumer(tx *exec.Tx, args [][]byte) resp.Value {
	_, g, fail := groupAt(tx, args[2], args[3])
	switch {
	case fail.IsError():
		return fail
	case g.Consumers.Get(value.Name(args[4])) == nil:
		return resp.Int(0)
	}
	n := g.Consumers.Get(value.Name(args[4])).Pending.Len()
	tx.Charge(cost.Times(n, cost.Insert) + cost.Made(len(args[4])))
	s, g := editGroup(tx, args[2], args[3])
	tx.Notify(notify.Stream, "xgroup-delconsumer", args[2])
	return resp.Int(int64(g.RemoveConsumer(s, value.Name(args[4]))))
}

const xgroupHelpText = `XGROUP <subcommand> <key> <group> [<argument> ...]. Subcommands are:
CREATE <id|$> [MKSTREAM] [ENTRIESREAD <count>]: make a group; it has got the entries up to the ID.
SETID <id|$> [ENTRIESREAD <count>]: set the ID up to which the group has got entries.
DESTROY: remove the group.
CREATECONSUMER <consumer>: make a consumer.
DELCONSUMER <consumer>: remove a consumer, and what it has pending.
HELP: this text.`

// help returns the function of a HELP command.
func help(text string) func(*exec.Tx, [][]byte) resp.Value {
	return func(*exec.Tx, [][]byte) resp.Value {
		reply := resp.List()
		for line := range strings.SplitSeq(text, "\n") {
			reply.Elems = append(reply.Elems, resp.Status(line))
		}
		return reply
	}
}

// seeConsumer records that a consumer was active, and creates it if needed.
func seeConsumer(tx *exec.Tx, s *value.Stream, g *value.Group, name value.Name, key []byte) {
	c, made := g.EditConsumer(s, name, tx.Now)
	c.Seen = tx.Now
	if made {
		tx.Notify(notify.Stream, "xgroup-createconsumer", key)
	}
}
