package stream

import (
	"cmp"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// redisNode is the usual number of entries in a node of Redis's radix tree.
const redisNode = 100

// xinfoStream describes a stream. The radix tree in the reply is an estimate of the one in
// Redis.
func xinfoStream(tx *exec.Tx, args [][]byte) resp.Value {
	s, fail := existingStream(tx, args[2], errs.NoSuchKey)
	if fail.IsError() {
		return fail
	}
	full, count, fail := parseXInfo(args[1], args[3:])
	if fail.IsError() {
		return fail
	}
	reply := tx.NewReply(20)
	var first, last resp.Value
	var firstID value.StreamID
	if s.Size() > 0 {
		firstID, first, last = s.Edge(false).ID, entryReply(s.Edge(false), &reply), entryReply(s.Edge(true), &reply)
	}
	nodes := int64((s.Size() + redisNode - 1) / redisNode)
	info := []resp.Value{
		resp.Str("length"), resp.Int(int64(s.Size())),
		resp.Str("radix-tree-keys"), resp.Int(nodes),
		resp.Str("radix-tree-nodes"), resp.Int(nodes + 1),
		resp.Str("last-generated-id"), resp.Str(s.Last.String()),
		resp.Str("max-deleted-entry-id"), resp.Str(s.Deleted.String()),
		resp.Str("entries-added"), resp.Int(int64(s.Added)),
		resp.Str("recorded-first-entry-id"), resp.Str(firstID.String()),
	}
	if p := &s.Producers; p.Has() || tx.Has(level.StreamInfo) {
		reply.Take(12, 0)
		producers, ids := p.Tracked()
		if tx.Has(level.StreamInfo) {
			producers, ids = p.Live(tx.Now, func() { tx.Charge(cost.Lookup) })
		}
		info = append(info,
			resp.Str("idmp-duration"), resp.Int(cmp.Or(p.Duration, value.SentDuration)),
			resp.Str("idmp-maxsize"), resp.Int(int64(cmp.Or(p.MaxSize, value.SentMaxSize))),
			resp.Str("pids-tracked"), resp.Int(int64(producers)),
			resp.Str("iids-tracked"), resp.Int(int64(ids)),
			resp.Str("iids-added"), resp.Int(int64(p.Added)),
			resp.Str("iids-duplicates"), resp.Int(int64(p.Duplicates)),
		)
	}
	if full {
		entries := resp.List(entriesBetween(s, &reply, value.StreamID{}, value.MaxStreamID, count, false)...)
		info = append(info, resp.Str("entries"), entries, resp.Str("groups"), fullGroups(s, &reply, count))
	} else {
		info = append(info, resp.Str("groups"), resp.Int(int64(s.Groups.Len())), resp.Str("first-entry"), first, resp.Str("last-entry"), last)
	}
	return resp.Dict(info...)
}

// parseXInfo parses: [FULL [COUNT count]]. A negative count means all.
func parseXInfo(name []byte, args [][]byte) (full bool, count int64, fail resp.Value) {
	switch {
	case len(args) == 0:
		return false, 0, resp.Nil
	case len(args) != 1 && len(args) != 3, !resp.Is(args[0], "FULL"):
		return false, 0, errs.SubcommandArgs("XINFO", name)
	case len(args) == 1:
		return true, 10, resp.Nil
	case !resp.Is(args[1], "COUNT"):
		return false, 0, errs.SubcommandArgs("XINFO", name)
	}
	count, ok := num.Parse(args[2])
	switch {
	case !ok:
		return false, 0, errs.NotInteger
	case count == 0:
		return true, -1, resp.Nil
	case count < 0:
		count = 10
	}
	return true, count, resp.Nil
}

// lagOf returns how many entries a group has read and how many it has not. Either is null
// if unknown.
func lagOf(tx *exec.Tx, s *value.Stream, g *value.Group) (read, lag resp.Value) {
	if g.Read != value.UnknownRead {
		read = resp.Int(g.Read)
	}
	unread := g.Unread
	if !tx.Has(level.StreamLag) {
		unread = g.Lag
	}
	if n, ok := unread(s); ok {
		lag = resp.Int(n)
	}
	return read, lag
}

// fullGroups describes the groups with up to count pending entries each, or all if count
// is negative.
func fullGroups(s *value.Stream, r *exec.Reply, count int64) resp.Value {
	reply := resp.List()
	s.Groups.Each("", func(name value.Name, g *value.Group) bool {
		r.Take(15, len(name)+2*idText)
		pending := resp.List()
		g.Pending.Each(value.StreamID{}, func(id value.StreamID, d *value.Delivery) bool {
			if int64(len(pending.Elems)) == count {
				return false
			}
			r.Take(5, idText+len(d.To))
			pending.Elems = append(pending.Elems, resp.List(resp.Str(id.String()), resp.Str(string(d.To)), resp.Int(d.At), resp.Int(d.Count)))
			return true
		})
		consumers := resp.List()
		g.Consumers.Each("", func(name value.Name, c *value.Consumer) bool {
			consumers.Elems = append(consumers.Elems, fullConsumer(g, r, name, c, count))
			return true
		})
		read, lag := lagOf(r.Tx, s, g)
		info := []resp.Value{
			resp.Str("name"), resp.Str(string(name)),
			resp.Str("last-delivered-id"), resp.Str(g.Last.String()),
			resp.Str("entries-read"), read,
			resp.Str("lag"), lag,
			resp.Str("pel-count"), resp.Int(int64(g.Pending.Len())),
		}
		if n := g.Released.Len(); n > 0 || r.Tx.Has(level.StreamInfo) {
			r.Take(2, 0)
			info = append(info, resp.Str("nacked-count"), resp.Int(int64(n)))
		}
		info = append(info, resp.Str("pending"), pending, resp.Str("consumers"), consumers)
		reply.Elems = append(reply.Elems, resp.Dict(info...))
		return true
	})
	return reply
}

func fullConsumer(g *value.Group, r *exec.Reply, name value.Name, c *value.Consumer, count int64) resp.Value {
	r.Take(11, len(name))
	pending := resp.List()
	c.Pending.Each(value.StreamID{}, func(id value.StreamID, _ *struct{}) bool {
		if int64(len(pending.Elems)) == count {
			return false
		}
		r.Tx.Charge(cost.Lookup)
		r.Take(4, idText)
		d := g.Pending.Get(id)
		pending.Elems = append(pending.Elems, resp.List(resp.Str(id.String()), resp.Int(d.At), resp.Int(d.Count)))
		return true
	})
	return resp.Dict(
		resp.Str("name"), resp.Str(string(name)),
		resp.Str("seen-time"), resp.Int(c.Seen),
		resp.Str("active-time"), resp.Int(c.Active),
		resp.Str("pel-count"), resp.Int(int64(c.Pending.Len())),
		resp.Str("pending"), pending,
	)
}

func xinfoGroups(tx *exec.Tx, args [][]byte) resp.Value {
	s, fail := existingStream(tx, args[2], errs.NoSuchKey)
	if fail.IsError() {
		return fail
	}
	out := tx.NewReply(1)
	reply := resp.List()
	s.Groups.Each("", func(name value.Name, g *value.Group) bool {
		out.Take(13, len(name)+idText)
		read, lag := lagOf(tx, s, g)
		reply.Elems = append(reply.Elems, resp.Dict(
			resp.Str("name"), resp.Str(string(name)),
			resp.Str("consumers"), resp.Int(int64(g.Consumers.Len())),
			resp.Str("pending"), resp.Int(int64(g.Pending.Len())),
			resp.Str("last-delivered-id"), resp.Str(g.Last.String()),
			resp.Str("entries-read"), read,
			resp.Str("lag"), lag,
		))
		return true
	})
	return reply
}

func xinfoConsumers(tx *exec.Tx, args [][]byte) resp.Value {
	s, fail := existingStream(tx, args[2], errs.NoSuchKey)
	if fail.IsError() {
		return fail
	}
	tx.Charge(value.ConsumerLook + cost.Read(len(args[3])))
	g := s.Group(args[3])
	if g == nil {
		return errNoGroupOf(args[2], args[3])
	}
	out := tx.NewReply(1)
	reply := resp.List()
	g.Consumers.Each("", func(name value.Name, c *value.Consumer) bool {
		out.Take(9, len(name))
		inactive := int64(-1)
		if c.Active >= 0 {
			inactive = max(0, tx.Now-c.Active)
		}
		reply.Elems = append(reply.Elems, resp.Dict(
			resp.Str("name"), resp.Str(string(name)),
			resp.Str("pending"), resp.Int(int64(c.Pending.Len())),
			resp.Str("idle"), resp.Int(max(0, tx.Now-c.Seen)),
			resp.Str("inactive"), resp.Int(inactive),
		))
		return true
	})
	return reply
}

const xinfoHelpText = `XINFO <subcommand> <key>. Subcommands are:
STREAM: describe the stream; FULL [COUNT <count>] lists its first entries and its groups too.
GROUPS: describe the stream's consumer groups.
CONSUMERS <group>: describe the group's consumers.
HELP: this text.`
