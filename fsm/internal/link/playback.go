package link

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/jobs"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

var (
	errNotFollowed = spec.ErrorID("link-no-write").Reply()
	errBadNote     = spec.ErrorID("link-bad-note").Reply()
	errNoSuchJob   = spec.ErrorID("link-no-job").Reply()
)

// Archive is the address of the link by which a state replays an archive.
const Archive = "archive"

// linkApply takes the offset of some blocks, how many milliseconds ago the primary sent nothing newer, and
// the blocks. It replies with how many bytes it has applied, which may be fewer.
func linkApply(tx *exec.Tx, args [][]byte) resp.Value {
	l := tx.Store().Link
	offset, ok := num.Parse(args[0])
	age, ok2 := num.Parse(args[1])
	if !ok || !ok2 || age < 0 || l.ID == "" || offset != l.Offset {
		return ErrStaleSession
	}
	p := playback{tx: tx, link: &l}
	v := p.play(args[2])
	if v.IsError() {
		return v
	}
	if l.Offset += v.Int; !l.Standby && v.Int == int64(len(args[2])) {
		l.AsOf = max(l.AsOf, tx.Now-age)
	}
	l.State, l.Detail = replication.LinkUp, ""
	tx.Store().Link = l
	return v
}

// linkLoad is linkApply for the commands into which the leader has turned a part of a full sync.
func linkLoad(tx *exec.Tx, args [][]byte) resp.Value {
	l := tx.Store().Link
	if !l.Loading {
		return ErrStaleSession
	}
	l.Standby = false
	v := (&playback{tx: tx, link: &l}).play(args[0])
	if !v.IsError() {
		tx.Store().Link.DB = l.DB
	}
	return v
}

// LacksRoom reports whether a reply to LINK|APPLY or LINK|LOAD asks to send the same again later.
func LacksRoom(v resp.Value) bool {
	return v.IsError() && (v.Str == errs.OOM.Str || v.Str == limits.ErrPinned.Str || spec.ErrorID("disk-full").Matches(v) || limits.LacksDisk(v))
}

// A playback runs the commands of a primary. They are charged like a client's, since a hostile primary must
// not stop the nodes.
type playback struct {
	tx      *exec.Tx
	link    *replication.Link // a copy, which becomes the state's if all goes well
	args    [][]byte
	inMulti bool
	ran     bool  // a command of the present block has succeeded
	skipped int64 // commands to come that a note has replaced
}

// play applies whole blocks until the entry is full or one fails, and returns their size. A failure is
// reported when it is in the first block, or cannot be undone alone.
func (p *playback) play(b []byte) resp.Value {
	tx, s := p.tx, p.tx.Store()
	short := s.Shortage.Refusal(s.Gauges())
	if p.link.Standby && tx.Has(level.FullRestores) {
		short = s.Shortage.StopsStandby(s.Gauges())
	}
	switch {
	case short.IsError():
		return short
	case s.Full():
		return errs.OOM
	}
	db, typed, admitted := tx.DB, tx.Typed, tx.Admitted
	tx.FromPrimary, tx.NoExpiry, tx.Admitted, tx.Typed, tx.Cut = true, true, true, nil, 0
	defer func() {
		tx.FromPrimary, tx.NoExpiry, tx.DB, tx.Typed, tx.Admitted = false, false, db, typed, admitted
		why := recover()
		if o, ok := why.(limits.Exceeded); ok && p.args != nil && !LacksRoom(o.Reply) {
			why = limits.Exceeded{Reply: resp.Err("ERR " + cannotApply(p.args, o.Reply).Error())}
		}
		if why != nil {
			panic(why)
		}
	}()
	s.Keys.Undo.NoteWrite() // so that a failure rolls back functions and users, too
	done := 0
	for done < len(b) && tx.Meter.Spent() < limits.EntrySteps {
		before, selected := s.Mark(), p.link.DB
		size, err := p.block(b[done:])
		if err == nil {
			done += size
			continue
		}
		if done == 0 || p.ran || s.Wrote(before) {
			p.args = nil
			panic(limits.Exceeded{Reply: resp.Err("ERR " + err.Error())})
		}
		s.DropOutbox(before)
		p.link.DB = selected
		break
	}
	return resp.Int(int64(done))
}

// block runs the block at the start of b, and returns its size.
func (p *playback) block(b []byte) (at int, err error) {
	p.inMulti, p.ran, p.skipped = false, false, 0
	for at == 0 || p.inMulti {
		var size int
		if p.args, size, err = readCommand(p.args[:0], b[at:]); size == 0 {
			return 0, cmp.Or(err, errStreamCut)
		}
		at += size
		p.tx.Charge(cost.Times(len(p.args), cost.Element))
		if v := p.command(p.args); v.IsError() {
			return 0, cannotApply(p.args, v)
		}
	}
	return at, nil
}

func cannotApply(args [][]byte, why resp.Value) error {
	if len(args) > 3 && (string(args[1]) == replication.TryScript || string(args[1]) == replication.NoteScript) {
		args = args[3:]
	}
	return fmt.Errorf("trivet cannot apply the primary's %s: %.300s", nameOfCommand(args), strings.TrimPrefix(why.Str, "ERR "))
}

// primaryDB is syntax.DB for a database that the primary uses. It says what to do if this cluster lacks that.
func primaryDB(tx *exec.Tx, arg []byte, notInteger, tooLarge resp.Value) (int, resp.Value) {
	if db, ok := num.Parse(arg); ok && db >= int64(tx.Settings().Databases()) && db < keyspace.Databases && tx.Has(level.MoreDatabases) {
		return 0, spec.ErrorID("link-databases").Reply(db, tx.Settings().Databases(), db+1)
	}
	return syntax.DB(tx, arg, notInteger, tooLarge)
}

func (p *playback) command(args [][]byte) resp.Value {
	tx := p.tx
	tx.DB = p.link.DB
	switch name := args[0]; {
	case resp.Is(name, "MULTI"):
		p.inMulti = true
	case resp.Is(name, "EXEC"):
		p.inMulti = false
	case resp.Is(name, "SELECT") && len(args) == 2:
		db, fail := primaryDB(tx, args[1], errs.NotInteger, errs.DBIndex)
		if fail.IsError() {
			return fail
		}
		p.link.DB = db
	case p.skipped > 0:
		p.skipped--
	case resp.Is(name, "PING"), resp.Is(name, "REPLCONF"), resp.Is(name, "PFCOUNT"): // trivet caches no count
	case carries(args, replication.NoteScript):
		return p.note(args[len(replication.NoteWords):])
	case carries(args, replication.TryScript):
		return p.run(followedRow(tx, args[len(replication.TryWords):]), args[len(replication.TryWords):])
	default:
		return p.run(followedRow(tx, args), args)
	}
	return resp.OK
}

// carries reports whether a command is one of the two scripts that wrap effects.
func carries(args [][]byte, script string) bool {
	return len(args) > 3 && string(args[1]) == script && resp.Is(args[0], "EVAL")
}

// followedRow returns the command that a primary means, or nil if it may not send that.
func followedRow(tx *exec.Tx, args [][]byte) *exec.Command {
	if len(args[0]) > exec.MaxName {
		return nil
	}
	c := exec.Lookup(string(args[0]))
	if c == nil || c.Flags&spec.Container != 0 {
		row := exec.DeclaredRow(tx, args)
		if row == nil {
			return nil
		}
		c = exec.Lookup(row.Name)
	}
	if c == nil || !tx.Has(c.Feature) || c.Propagation == 0 || c.Flags&(spec.Internal|spec.ClassicOnly|spec.Admin) != 0 {
		return nil
	}
	return c
}

// run runs a command, and accounts for it as Apply does.
func (p *playback) run(c *exec.Command, args [][]byte) resp.Value {
	switch {
	case c == nil:
		return errNotFollowed
	case !c.ArityOK(len(args)):
		return errs.Arity(c.FullName())
	}
	tx, sent, allocated := p.tx, args[0], p.tx.Allocated()
	if string(sent) != c.Name {
		args[0] = []byte(c.Name)
	}
	tx.Running(c.Row)
	v := tx.Call(c, args)
	tx.Settle(c, args)
	tx.CountStored(c.Row, args, allocated)
	args[0], p.ran = sent, p.ran || !v.IsError() || c.RunsScript()
	return v
}

// note acts on what a trivet has added for a standby. Anyone else gets the commands for Redis.
func (p *playback) note(args [][]byte) resp.Value {
	if !p.link.Standby {
		return resp.OK
	}
	if string(args[0]) == replication.NoteTime && (len(args) == 2 || len(args) == 3 && p.tx.Has(level.ChainedLag)) {
		if p.link.Addr == Archive { // its moments are by the clock of the cluster that it has archived
			args = args[:2]
		}
		at, ok := noteClock(args[len(args)-1])
		if !ok {
			return errBadNote
		}
		p.link.AsOf = at
		return resp.OK
	}
	if len(args) < 5 {
		return errBadNote
	}
	tx := p.tx
	skipped, ok := num.Parse(args[1])
	at, ok2 := noteClock(args[2])
	if !ok || !ok2 {
		return errBadNote
	}
	now, random := tx.Now, tx.Rand
	defer func() { tx.Now, tx.Rand, tx.NoExpiry, tx.Typed, tx.Woken, tx.Cut = now, random, true, nil, false, 0 }()
	tx.Now, tx.NoExpiry, p.skipped = at, false, skipped
	switch string(args[0]) {
	case replication.NoteRun:
		return p.repeat(args[3:])
	case replication.NoteCut:
		if cut, err := strconv.ParseUint(string(args[3]), 10, 31); err == nil && tx.Has(level.ShortBatches) {
			tx.Cut = int(cut)
			return p.repeat(args[4:])
		}
	case replication.NoteDue:
		return p.returnJob(args[3], string(args[4]))
	}
	return errBadNote
}

func noteClock(arg []byte) (int64, bool) {
	at, ok := num.Parse(arg)
	return at, ok && at >= 0 && at <= value.MaxFieldDeadline/2
}

// repeat runs a command as the primary did; see NoteRun for the arguments.
func (p *playback) repeat(args [][]byte) resp.Value {
	if len(args) < 4 {
		return errBadNote
	}
	tx, mask, command := p.tx, args[2], args[3:]
	random, err := strconv.ParseUint(string(args[1]), 10, 64)
	c := exec.Lookup(string(command[0]))
	if err != nil || c == nil || !tx.Has(c.Feature) || c.Propagation != spec.Rewritten || len(mask) > 0 && len(mask) != len(command) {
		return errBadNote
	}
	for _, typed := range mask {
		tx.Typed = append(tx.Typed, typed == '1')
	}
	if c.Name == "SETTINGS|SET" {
		command = slices.Concat(command[:1], settings.Shared(command[1:]))
	}
	tx.NoExpiry, tx.Rand, tx.Woken = string(args[0]) == "1", exec.NewPRNG(random), true
	if strings.HasPrefix(c.Name, "ACL|") && tx.Has(level.OwnUsers) {
		return p.changeUsers(c, command)
	}
	return p.run(c, command)
}

// returnJob does what was due in a job table of the primary.
func (p *playback) returnJob(table []byte, name string) resp.Value {
	if len(table) == 0 {
		return errBadNote
	}
	t, list := jobs.Table(table[0]), table[1:]
	f, ok := jobs.Find(p.tx, t, list, name)
	if !ok {
		return errNoSuchJob
	}
	p.tx.Charge(3*jobs.Work + cost.Read(f.Len()))
	jobs.Due(p.tx, t, list, name)
	p.tx.Store().Measure()
	p.ran = true
	return resp.OK
}
