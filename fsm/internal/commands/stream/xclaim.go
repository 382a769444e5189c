package stream

import (
	"math"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

var errAutoClaimCount = resp.Err("ERR COUNT must be > 0")

const (
	claimAttempts = 10              // pending entries that XAUTOCLAIM checks per entry of COUNT
	claimWork     = 3 * cost.Insert // steps of checking and claiming an entry
)

func errClaimNumber(what, name string) resp.Value {
	return resp.Err("ERR Invalid " + what + " argument for " + name)
}

// A claiming has the options and state of an XCLAIM or XAUTOCLAIM. Times are in
// milliseconds.
type claiming struct {
	s       *value.Stream
	g       *value.Group
	to      value.Name
	now, at int64 // at is the new delivery time
	minIdle int64
	retries int64 // the new delivery count; negative to add one
	justID  bool
	force   bool
	found   []resp.Value
	reply   exec.Reply
}

// begin looks up the group and the consumer for changing.
func (c *claiming) begin(tx *exec.Tx, args [][]byte) {
	tx.Charge(value.ConsumerLook + cost.Made(len(args[2])+len(args[3])))
	c.s, c.g = editGroup(tx, args[1], args[2])
	c.to = value.Name(args[3])
	seeConsumer(tx, c.s, c.g, c.to, args[1])
	c.found, c.reply = []resp.Value{}, tx.NewReply(3)
}

// claim gives an entry to the consumer if it has been idle long enough. Gone means that
// the entry was pending but is deleted from the stream; claim then drops it from the
// pending entries.
func (c *claiming) claim(id value.StreamID) (gone bool) {
	c.reply.Tx.Charge(claimWork)
	e := c.s.Load(id, c.reply.Tx.Loading)
	if e == nil {
		return c.g.Forget(c.s, id)
	}
	d := value.Delivery{At: c.now, Count: 1}
	if old := c.g.Pending.Get(id); old != nil {
		if d = *old; c.minIdle > 0 && d.Idle(c.now) < c.minIdle {
			return false
		}
	} else if !c.force {
		return false
	}
	d.To, d.At = c.to, c.at
	switch {
	case c.retries >= 0:
		d.Count = c.retries
	case !c.justID:
		d.Again()
	}
	assignEntry(c.reply.Tx, c.s, c.g, id, d)
	to, _ := c.g.EditConsumer(c.s, c.to, c.now)
	to.Active = c.now
	if c.justID {
		c.reply.Take(1, idText)
		c.found = append(c.found, resp.Str(id.String()))
	} else {
		c.found = append(c.found, entryReply(e, &c.reply))
	}
	return false
}

// parseXClaim parses what follows XCLAIM's consumer: min-idle id ... options.
func parseXClaim(tx *exec.Tx, args [][]byte, now int64) (c claiming, ids []value.StreamID, last value.StreamID, fail resp.Value) {
	var ok bool
	if c.minIdle, ok = num.Parse(args[0]); !ok {
		return c, nil, last, errClaimNumber("min-idle-time", "XCLAIM")
	}
	rest := args[1:]
	for ; len(rest) > 0; rest = rest[1:] {
		id, ok := parseID(tx, rest[0], 0)
		if !ok {
			break
		}
		ids = append(ids, id)
	}
	c.at, c.now, c.retries = now, now, -1
	for len(rest) > 0 {
		n, fail := c.option(tx, rest, &last)
		if fail.IsError() {
			return c, nil, last, fail
		}
		rest = rest[n:]
	}
	if c.at < 0 || c.at > now {
		c.at = now
	}
	return c, ids, last, resp.Nil
}

// option reads an option of XCLAIM and returns how many arguments it has.
func (c *claiming) option(tx *exec.Tx, args [][]byte, last *value.StreamID) (n int, fail resp.Value) {
	more, ok := len(args) > 1, true
	switch {
	case resp.Is(args[0], "FORCE"):
		c.force = true
		return 1, resp.Nil
	case resp.Is(args[0], "JUSTID"):
		c.justID = true
		return 1, resp.Nil
	case more && resp.Is(args[0], "IDLE"):
		if n, ok := num.Parse(args[1]); !ok {
			return 0, errClaimNumber("IDLE option", "XCLAIM")
		} else {
			c.at = c.now - n
		}
	case more && resp.Is(args[0], "TIME"):
		if c.at, ok = num.Parse(args[1]); !ok {
			return 0, errClaimNumber("TIME option", "XCLAIM")
		}
	case more && resp.Is(args[0], "RETRYCOUNT"):
		if c.retries, ok = num.Parse(args[1]); !ok {
			return 0, errClaimNumber("RETRYCOUNT option", "XCLAIM")
		}
	case more && resp.Is(args[0], "LASTID"):
		*last, fail = strictID(tx, args[1])
	default:
		return 0, resp.Err("ERR Unrecognized XCLAIM option '" + string(args[0]) + "'")
	}
	return 2, fail
}

// xclaim skips IDs that are not pending, unless FORCE makes them so.
func xclaim(tx *exec.Tx, args [][]byte) resp.Value {
	tx.Missing(args[1])
	if _, _, fail := pendingAt(tx, args[1], args[2]); fail.IsError() {
		return fail
	}
	tx.ChargeEach(args[4:], cost.Element)
	c, ids, last, fail := parseXClaim(tx, args[4:], tx.Now)
	if fail.IsError() {
		return fail
	}
	c.begin(tx, args)
	if c.g.Last.Less(last) {
		c.g.Last = last
	}
	for _, id := range ids {
		if c.claim(id); c.reply.Full(limits.Recovery) {
			break
		}
	}
	if c.at < c.now && len(c.found) > 0 {
		exec.SignalClaimable(tx, args[1])
	}
	return resp.List(c.found...)
}

// xautoClaimOptions are the arguments of XAUTOCLAIM after the consumer. MinIdle is in
// milliseconds.
type xautoClaimOptions struct {
	minIdle, count int64
	from           value.StreamID
	justID         bool
}

// parseXAutoClaim parses: min-idle start [COUNT count] [JUSTID].
func parseXAutoClaim(tx *exec.Tx, args [][]byte) (opt xautoClaimOptions, fail resp.Value) {
	var ok bool
	opt.count = 100
	if opt.minIdle, ok = num.Parse(args[0]); !ok {
		return opt, errClaimNumber("min-idle-time", "XAUTOCLAIM")
	}
	if opt.from, fail = parseIDEnd(tx, args[1], false); fail.IsError() {
		return opt, fail
	}
	for rest := args[2:]; len(rest) > 0; {
		switch {
		case len(rest) > 1 && resp.Is(rest[0], "COUNT"):
			if opt.count, ok = num.Parse(rest[1]); !ok || opt.count < 1 || opt.count > math.MaxInt64/16 {
				return opt, errAutoClaimCount
			}
			rest = rest[2:]
		case resp.Is(rest[0], "JUSTID"):
			opt.justID = true
			rest = rest[1:]
		default:
			return opt, errs.Syntax
		}
	}
	return opt, resp.Nil
}

// xautoClaim replies with a cursor, the claimed entries, and the IDs of those that were
// deleted from the stream. The cursor is the next pending ID, or 0-0 when all were seen.
func xautoClaim(tx *exec.Tx, args [][]byte) resp.Value {
	tx.Missing(args[1])
	opt, fail := parseXAutoClaim(tx, args[4:])
	if fail.IsError() {
		return fail
	}
	if _, _, fail := pendingAt(tx, args[1], args[2]); fail.IsError() {
		return fail
	}
	c := claiming{now: tx.Now, at: tx.Now, minIdle: opt.minIdle, retries: -1, justID: opt.justID}
	c.begin(tx, args)
	deleted := []resp.Value{}
	next, left := opt.from, true
	for tries := opt.count * claimAttempts; tries > 0 && int64(len(c.found)+len(deleted)) < opt.count; tries-- {
		tx.Charge(cost.Lookup)
		id, _, ok := c.g.Pending.Seek(next)
		if !ok {
			left = false
			break
		}
		if c.claim(id) {
			c.reply.Take(1, idText)
			deleted = append(deleted, resp.Str(id.String()))
		}
		if next, left = id.Next(); !left || c.reply.Full(limits.Poll) {
			break
		}
	}
	cursor := value.StreamID{}
	if left {
		cursor, _, _ = c.g.Pending.Seek(next)
	}
	return resp.List(resp.Str(cursor.String()), resp.List(c.found...), resp.List(deleted...))
}
