package stream

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// Errors of XREAD and XREADGROUP.
var (
	errReadGroup       = resp.Err("ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead.")
	errReadNoAck       = resp.Err("ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead.")
	errReadNew         = resp.Err("ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.")
	errReadUnbalanced  = resp.Err("ERR Unbalanced 'xread' list of streams: for each stream key an ID, '+', or '$' must be specified.")
	errUnbalanced72    = resp.Err("ERR Unbalanced 'xread' list of streams: for each stream key an ID or '$' must be specified.") // below level 4
	errGroupUnbalanced = resp.Err("ERR Unbalanced 'xreadgroup' list of streams: for each stream key an ID or '>' must be specified.")
	errUnbalanced70    = resp.Err("ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified.") // below level 3
	errReadGroupless   = resp.Err("ERR Missing GROUP option for XREADGROUP")
)

// errMeaninglessID is XREADGROUP's error for $ and +.
func errMeaninglessID(id string) resp.Value {
	return resp.Err("ERR The " + id + " ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer " +
		"by specifying a proper ID, or use the > ID to get new messages. The " + id + " ID would just return an empty result set.")
}

func errReadNoGroup(key, group []byte) resp.Value {
	return resp.Err("NOGROUP No such key '" + string(key) + "' or consumer group '" + string(group) + "' in XREADGROUP with GROUP option")
}

// xreadOptions are the arguments of XREAD and XREADGROUP.
type xreadOptions struct {
	count     int64 // negative for all
	block     int64 // milliseconds, 0 for ever, negative without BLOCK
	ofGroup   bool  // XREADGROUP
	noAck     bool
	claims    bool  // CLAIM was given
	minIdle   int64 // milliseconds, of CLAIM
	group     []byte
	consumer  value.Name
	keys, ids [][]byte
}

// parseXRead parses: XREAD|XREADGROUP [GROUP group consumer] [COUNT count]
// [BLOCK milliseconds] [CLAIM min-idle-time] [NOACK] STREAMS key ... id ... Below
// level 3 there is no CLAIM. The time plus BLOCK must not overflow.
func parseXRead(args [][]byte, claim bool, now int64) (opt xreadOptions, fail resp.Value) {
	grouped := false
	opt.ofGroup = resp.Is(args[0], "XREADGROUP")
	opt.count, opt.block = -1, -1
	for rest := args[1:]; len(rest) > 0; {
		n := 2
		switch more := len(rest) > 1; {
		case more && resp.Is(rest[0], "BLOCK"):
			opt.block, fail = syntax.Milliseconds(rest[1], now)
		case more && claim && resp.Is(rest[0], "CLAIM"):
			fail = opt.parseClaim(rest[1])
		case more && resp.Is(rest[0], "COUNT"):
			count, ok := num.Parse(rest[1])
			if !ok {
				return opt, errs.NotInteger
			}
			if opt.count = count; count <= 0 {
				opt.count = -1
			}
		case more && resp.Is(rest[0], "STREAMS"):
			n := len(rest) / 2
			switch {
			case len(rest)%2 == 0 && opt.ofGroup:
				return opt, errGroupUnbalanced
			case len(rest)%2 == 0:
				return opt, errReadUnbalanced
			case opt.ofGroup && !grouped:
				return opt, errReadGroupless
			}
			opt.keys, opt.ids = rest[1:1+n], rest[1+n:]
			return opt, resp.Nil
		case len(rest) > 2 && resp.Is(rest[0], "GROUP"):
			if !opt.ofGroup {
				return opt, errReadGroup
			}
			opt.group, opt.consumer = rest[1], value.Name(rest[2])
			grouped, n = true, 3
		case resp.Is(rest[0], "NOACK"):
			if !opt.ofGroup {
				return opt, errReadNoAck
			}
			opt.noAck = true
			n = 1
		default:
			return opt, errs.Syntax
		}
		if fail.IsError() {
			return opt, fail
		}
		rest = rest[n:]
	}
	return opt, errs.Syntax
}

// parseXReadAtLevel parses XREAD or XREADGROUP as the cluster's level has them.
func parseXReadAtLevel(tx *exec.Tx, args [][]byte) (opt xreadOptions, fail resp.Value) {
	if tx.Has(level.StreamArguments) {
		return parseXRead(args, true, max(0, tx.Now))
	}
	opt, fail = parseXRead(args, tx.Has(level.StreamClaims), 0)
	switch {
	case !tx.Has(level.Redis72Errors) && (fail.Str == errReadUnbalanced.Str || fail.Str == errGroupUnbalanced.Str):
		fail = errUnbalanced70
	case fail.Str == errReadUnbalanced.Str:
		fail = errUnbalanced72
	}
	return opt, fail
}

// A reading is one of the streams of an XREAD or XREADGROUP. After is the ID behind which
// it begins.
type reading struct {
	key   []byte
	s     *value.Stream // nil if the key is missing
	after value.StreamID
	fresh bool // XREADGROUP's >
}

// parseReadings parses XREAD or XREADGROUP, looks up the streams and parses the IDs.
func parseReadings(tx *exec.Tx, args [][]byte) (opt xreadOptions, rs []reading, fail resp.Value) {
	if opt, fail = parseXReadAtLevel(tx, args); fail.IsError() {
		return opt, nil, fail
	}
	for i, key := range opt.keys {
		tx.Missing(key)
		s, ok, fail := streamAt(tx, key)
		r := reading{key: key, s: s}
		if ok {
			tx.HoldContainer(s)
		}
		switch id := string(opt.ids[i]); {
		case fail.IsError():
			return opt, nil, fail
		case opt.ofGroup && (!ok || s.Group(opt.group) == nil):
			return opt, nil, errReadNoGroup(key, opt.group)
		case opt.ofGroup && (id == "$" || id == "+" && tx.Has(level.StreamArguments)):
			return opt, nil, errMeaninglessID(id)
		case id == "$":
			r.after = value.MaxStreamID
		case id == "+" && tx.Has(level.StreamArguments):
			if ok && s.Size() > 0 {
				r.after, _ = s.Edge(true).ID.Before()
			}
		case id == ">" && !opt.ofGroup:
			return opt, nil, errReadNew
		case id == ">":
			r.fresh = true
		default:
			if r.after, ok = parseID(tx, opt.ids[i], 0); !ok {
				return opt, nil, errStreamID
			}
			r.fresh = opt.ofGroup && r.after == value.MaxStreamID
		}
		rs = append(rs, r)
	}
	return opt, rs, resp.Nil
}

func xread(tx *exec.Tx, args [][]byte) resp.Value {
	opt, streams, fail := parseReadings(tx, args)
	if fail.IsError() {
		return fail
	}
	reply := tx.NewReply(1)
	var found []resp.Value
	for _, r := range streams {
		if r.s == nil && tx.Has(level.Redis8Events) {
			tx.Miss(r.key) // Redis looks each key up twice
		}
		from, ok := r.after.Next()
		if r.s == nil || !ok {
			continue
		}
		if entries := entriesBetween(r.s, &reply, from, value.MaxStreamID, opt.count, false); len(entries) > 0 {
			reply.Take(2, len(r.key))
			found = append(found, resp.Str(string(r.key)), resp.List(entries...))
		}
	}
	return tableOrNull(found)
}

// tableOrNull replies with the entries found in each stream.
func tableOrNull(found []resp.Value) resp.Value {
	if found == nil {
		return resp.Value{Kind: resp.NullArray}
	}
	return resp.Table(found...)
}

// txLast tells the node the last ID of a stream, for the $ of a client that begins to
// wait.
func txLast(tx *exec.Tx, args [][]byte) resp.Value {
	id := value.StreamID{}
	if s, ok, _ := streamAt(tx, args[1]); ok {
		id = s.Last
	}
	return resp.Str(id.String())
}

// xreadGroup changes the state even if it finds nothing: the consumer is created, and was
// seen.
func xreadGroup(tx *exec.Tx, args [][]byte) resp.Value {
	tx.Woken = false // a client that was blocked gets errors, too
	opt, streams, fail := parseReadings(tx, args)
	if fail.IsError() {
		return fail
	}
	reply := tx.NewReply(1)
	var found []resp.Value
	for _, r := range streams {
		tx.Charge(value.ConsumerLook + cost.Read(len(opt.group)+len(opt.consumer)))
		reply.Take(2, len(r.key))
		s, g := editGroup(tx, r.key, opt.group)
		seeConsumer(tx, s, g, opt.consumer, r.key)
		var entries []resp.Value
		if r.fresh {
			if entries = giveNew(s, g, &opt, tx.Paused(r.key), tx.Now, &reply); entries == nil {
				continue
			}
		} else {
			entries = giveHistory(s, g, &opt, r.after, tx.Now, &reply)
		}
		found = append(found, resp.Str(string(r.key)), resp.List(entries...))
	}
	return tableOrNull(found)
}

// editGroup returns a group, which must exist, for changing. It signals nothing, since no
// blocked client waits for that.
func editGroup(tx *exec.Tx, key, group []byte) (*value.Stream, *value.Group) {
	s := ownStream(tx, key)
	return s, s.EditGroup(value.Name(group))
}

// pendingBytes is the memory of a pending entry, or of the copy that a change makes. Another number needs a new level.
const pendingBytes = 224

// assignEntry makes an entry pending with a consumer. From level 4 on CLAIM takes the deliveries of
// one millisecond in the order in which they were made, and below that by ID.
func assignEntry(tx *exec.Tx, s *value.Stream, g *value.Group, id value.StreamID, d value.Delivery) {
	if tx.Has(level.ClaimOrder) {
		d.Order = g.Pending.NextOrder(id, d.At)
	}
	tx.Pinning(pendingBytes)
	g.Assign(s, id, d)
}

// giveNew delivers the group's new entries to a consumer, behind those that it claims.
func giveNew(s *value.Stream, g *value.Group, opt *xreadOptions, paused bool, now int64, r *exec.Reply) []resp.Value {
	var found []resp.Value
	if opt.claims {
		found = giveIdle(s, g, opt, now, r)
	}
	from, ok := g.Last.Next()
	if !ok || paused || found != nil && (int64(len(found)) == opt.count || r.Full(limits.Poll)) {
		return found
	}
	s.Walk(from, value.MaxStreamID, false, r.Tx.Loading, func(e *value.StreamEntry) bool {
		if r.Tx.Has(level.StreamLag) {
			g.Advance(s, e.ID)
		} else {
			g.Pass(s, e.ID)
		}
		if !opt.noAck {
			r.Tx.Charge(2 * cost.Insert)
			assignEntry(r.Tx, s, g, e.ID, value.Delivery{To: opt.consumer, At: now, Count: 1})
		}
		if opt.claims {
			found = append(found, claimedReply(e, r, 0, 0))
		} else {
			found = append(found, entryReply(e, r))
		}
		return int64(len(found)) != opt.count && !r.Full(limits.Poll)
	})
	if found != nil && !opt.noAck {
		c, _ := g.EditConsumer(s, opt.consumer, now)
		c.Active = now
	}
	return found
}

// giveHistory returns a consumer's pending entries after an ID again. A deleted entry is
// only an ID.
func giveHistory(s *value.Stream, g *value.Group, opt *xreadOptions, after value.StreamID, now int64, r *exec.Reply) []resp.Value {
	found := []resp.Value{}
	from, ok := after.Next()
	if !ok {
		return found
	}
	g.Consumers.Get(opt.consumer).Pending.Each(from, func(id value.StreamID, _ *struct{}) bool {
		r.Tx.Charge(3 * cost.Lookup)
		if e := s.Load(id, r.Tx.Loading); e != nil {
			d := *g.Pending.Get(id)
			d.At = now
			d.Again()
			assignEntry(r.Tx, s, g, id, d)
			found = append(found, entryReply(e, r))
		} else {
			r.Take(3, idText)
			found = append(found, resp.List(resp.Str(id.String()), resp.Value{Kind: resp.NullArray}))
		}
		return int64(len(found)) != opt.count && !r.Full(limits.Recovery)
	})
	return found
}
