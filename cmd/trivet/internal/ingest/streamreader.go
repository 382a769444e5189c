package ingest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/fsm/rdb"
)

var errReply = errors.New("the server's reply has an unexpected form")

// A streamReader reads a stream from a server without DUMP, and keeps the first error. It parses
// replies itself, because go-redis loses the order of an entry's fields.
type streamReader struct {
	client *redis.Client
	key    string
	losses []string // what the server does not show
	err    error
}

// entries returns up to count entries, starting at an ID.
func (r *streamReader) entries(ctx context.Context, from rdb.ID, count int) (entries []rdb.Entry) {
	for _, v := range r.list(r.ask(ctx, "XRANGE", r.key, formatID(from), "+", "COUNT", count)) {
		pair := r.tuple(v, 2)
		e := rdb.Entry{ID: r.id(pair[0])}
		for _, f := range r.list(pair[1]) {
			e.Fields = append(e.Fields, as[string](r, f))
		}
		entries = append(entries, e)
	}
	return entries
}

// state reads all but the entries into s. Redis before 7.0 lacks the counters.
func (r *streamReader) state(ctx context.Context, s *rdb.Stream) {
	info := r.fields(r.ask(ctx, "XINFO", "STREAM", r.key))
	s.Last = r.id(info["last-generated-id"])
	s.MaxDeleted = r.id(cmp.Or(info["max-deleted-entry-id"], "0-0"))
	s.Added = uint64(as[int64](r, cmp.Or(info["entries-added"], info["length"])))
	if info["idmp-duration"] != nil { // from Redis 8.6 on
		number := func(name string) uint64 { return uint64(as[int64](r, info[name])) }
		s.IDMP = rdb.IDMP{Duration: number("idmp-duration"), MaxSize: number("idmp-maxsize"), Added: number("iids-added"), Duplicates: number("iids-duplicates")}
		if number("iids-tracked") > 0 {
			r.losses = append(r.losses, lostMessages)
		}
	}
	for _, v := range r.list(r.ask(ctx, "XINFO", "GROUPS", r.key)) {
		info := r.fields(v)
		g := rdb.Group{Name: as[string](r, info["name"]), Last: r.id(info["last-delivered-id"]), Read: rdb.UnknownRead}
		if read, ok := info["entries-read"].(int64); ok {
			g.Read = read
		}
		r.pending(ctx, &g)
		s.Groups = append(s.Groups, g)
	}
	if slices.ContainsFunc(s.Groups, func(g rdb.Group) bool { return len(g.Released) > 1 }) {
		r.losses = append(r.losses, lostOrder)
	}
}

// pending reads the consumers of a group and their pending entries.
func (r *streamReader) pending(ctx context.Context, g *rdb.Group) {
	consumers := map[string]int{}
	list := r.list(r.ask(ctx, "XINFO", "CONSUMERS", r.key, g.Name))
	now := time.Now().UnixMilli()
	for i, v := range list {
		c := r.consumer(r.fields(v), now)
		consumers[c.Name], g.Consumers = i, append(g.Consumers, c)
	}
	for from, more := (rdb.ID{}), true; more; {
		page := r.list(r.ask(ctx, "XPENDING", r.key, g.Name, formatID(from), "+", batchKeys))
		now := time.Now().UnixMilli()
		for _, v := range page {
			row := r.tuple(v, 4) // ID, consumer, idle time, deliveries
			name, idle := as[string](r, row[1]), as[int64](r, row[2])
			p := rdb.Pending{ID: r.id(row[0]), Delivered: now - idle, Count: uint64(as[int64](r, row[3]))}
			switch at, known := consumers[name]; {
			case name == "" && idle < 0:
				p.Consumer, p.Delivered, g.Released = rdb.NoConsumer, 0, append(g.Released, p.ID)
			case known:
				p.Consumer = at
			default: // it has joined since the consumers were listed
				p.Consumer, consumers[name] = len(g.Consumers), len(g.Consumers)
				g.Consumers = append(g.Consumers, rdb.Consumer{Name: name, Seen: p.Delivered, Active: p.Delivered})
			}
			g.Pending = append(g.Pending, p)
			from, more = nextID(p.ID)
		}
		more = more && len(page) == batchKeys
	}
}

// consumer converts a row of XINFO CONSUMERS. Redis before 7.2 has only one time.
func (r *streamReader) consumer(info map[any]any, now int64) rdb.Consumer {
	c := rdb.Consumer{Name: as[string](r, info["name"]), Seen: now - as[int64](r, info["idle"])}
	switch inactive, ok := info["inactive"].(int64); {
	case !ok:
		c.Active = c.Seen
	case inactive < 0:
		c.Active = -1
	default:
		c.Active = now - inactive
	}
	return c
}

func (r *streamReader) ask(ctx context.Context, command ...any) (reply any) {
	if r.err == nil {
		reply, r.err = r.client.Do(ctx, command...).Result()
	}
	return reply
}

// as returns v if it is a T. Otherwise it notes the error.
func as[T any](r *streamReader, v any) T {
	t, ok := v.(T)
	if !ok {
		r.err = cmp.Or(r.err, errReply)
	}
	return t
}

func (r *streamReader) list(v any) []any { return as[[]any](r, v) }

// tuple returns a list of exactly n values.
func (r *streamReader) tuple(v any, n int) []any {
	if list := r.list(v); len(list) == n {
		return list
	}
	r.err = cmp.Or(r.err, errReply)
	return make([]any, n)
}

// fields returns a map of RESP3, or converts the names and values of RESP2 to one.
func (r *streamReader) fields(v any) map[any]any {
	if m, ok := v.(map[any]any); ok {
		return m
	}
	m := map[any]any{}
	for pair := range slices.Chunk(r.list(v), 2) {
		m[as[string](r, pair[0])] = r.tuple(pair, 2)[1]
	}
	return m
}

func (r *streamReader) id(v any) (id rdb.ID) {
	if _, err := fmt.Sscanf(as[string](r, v), "%d-%d", &id.Ms, &id.Seq); err != nil {
		r.err = cmp.Or(r.err, errReply)
	}
	return id
}

// nextID returns the ID after id, and false if there is none.
func nextID(id rdb.ID) (rdb.ID, bool) {
	if id.Seq++; id.Seq == 0 {
		id.Ms++
	}
	return id, id != rdb.ID{}
}
