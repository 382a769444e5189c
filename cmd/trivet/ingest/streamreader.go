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
	for _, v := range r.list(r.ask(ctx, "XINFO", "GROUPS", r.key)) {
		info := r.fields(v)
		g := rdb.Group{Name: as[string](r, info["name"]), Last: r.id(info["last-delivered-id"]), Read: rdb.UnknownRead}
		if read, ok := info["entries-read"].(int64); ok {
			g.Read = read
		}
		r.pending(ctx, &g)
		s.Groups = append(s.Groups, g)
	}
}

// pending reads the consumers of a group and their pending entries.
func (r *streamReader) pending(ctx context.Context, g *rdb.Group) {
	consumers := map[string]int{}
	for i, v := range r.list(r.ask(ctx, "XINFO", "CONSUMERS", r.key, g.Name)) {
		name := as[string](r, r.fields(v)["name"])
		consumers[name], g.Consumers = i, append(g.Consumers, rdb.Consumer{Name: name})
	}
	for from, more := (rdb.ID{}), true; more; {
		page := r.list(r.ask(ctx, "XPENDING", r.key, g.Name, formatID(from), "+", batchKeys))
		now := time.Now().UnixMilli()
		for _, v := range page {
			row := r.tuple(v, 4) // ID, consumer, idle time, deliveries
			p := rdb.Pending{ID: r.id(row[0]), Delivered: now - as[int64](r, row[2]), Count: uint64(as[int64](r, row[3]))}
			var known bool
			if p.Consumer, known = consumers[as[string](r, row[1])]; !known {
				g.Adopt(&p)
			}
			g.Pending = append(g.Pending, p)
			from, more = nextID(p.ID)
		}
		more = more && len(page) == batchKeys
	}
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
