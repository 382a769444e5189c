package ingest

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"github.com/trivetdb/trivet/fsm/rdb"
)

// addStreamState gives a stream what it has besides its entries.
func (d *draft) addStreamState(ctx context.Context, r *Record) error {
	if d.kind != rdb.Streams {
		return nil
	}
	s := r.Value.Stream
	var request [][]any
	if d.count == 0 { // XSETID needs a stream
		request = append(request, []any{"XADD", d.name, "MAXLEN", 0, "0-1", "", ""})
	}
	request = append(request, []any{"XSETID", d.name, formatID(s.Last), "ENTRIESADDED", s.Added, "MAXDELETEDID", formatID(s.MaxDeleted)})
	if _, err := d.extend(ctx, request); err != nil || d.settled {
		return err
	}
	for part := range stateParts(s) {
		if _, err := d.extend(ctx, [][]any{mergeCommand(d.name, part)}); err != nil || d.settled {
			return err
		}
	}
	return nil
}

func mergeCommand(key string, state *rdb.Stream) []any {
	return []any{"RESTORE", key, 0, rdb.AppendDump(nil, &rdb.Value{Kind: rdb.Streams, Stream: state}), "MERGE"}
}

// stateParts yields the groups and the IDMP state of a stream as small streams without entries.
func stateParts(s *rdb.Stream) iter.Seq[*rdb.Stream] {
	return func(yield func(*rdb.Stream) bool) {
		for i := range s.Groups {
			for part := range groupParts(&s.Groups[i]) {
				if !yield(&rdb.Stream{Groups: []rdb.Group{part}}) {
					return
				}
			}
		}
		// This comes last, because a payload with released entries also has IDMP settings.
		part, rest := s.IDMP, s.IDMP.Messages
		for more := part.Duration != 0; more; more = len(rest) > 0 {
			n := min(len(rest), batchKeys)
			if part.Messages, rest = rest[:n], rest[n:]; !yield(&rdb.Stream{IDMP: part}) {
				return
			}
		}
	}
}

// groupParts yields a group, its consumers, their pending entries, and the released ones in order.
func groupParts(g *rdb.Group) iter.Seq[rdb.Group] {
	return func(yield func(rdb.Group) bool) {
		bare := rdb.Group{Name: g.Name, Last: g.Last, Read: g.Read}
		if len(g.Consumers) == 0 && !yield(bare) {
			return
		}
		for consumers := range slices.Chunk(g.Consumers, batchKeys) {
			part := bare
			if part.Consumers = consumers; !yield(part) {
				return
			}
		}
		released := make(map[rdb.ID]rdb.Pending, len(g.Released))
		for pending := range slices.Chunk(g.Pending, batchKeys) {
			part, places := bare, map[int]int{}
			for _, p := range pending {
				if p.Consumer == rdb.NoConsumer {
					released[p.ID] = p
					continue
				}
				if _, ok := places[p.Consumer]; !ok {
					places[p.Consumer], part.Consumers = len(part.Consumers), append(part.Consumers, g.Consumers[p.Consumer])
				}
				p.Consumer = places[p.Consumer]
				part.Pending = append(part.Pending, p)
			}
			if !yield(part) {
				return
			}
		}
		for ids := range slices.Chunk(g.Released, batchKeys) {
			part := bare
			part.Released = ids
			for _, id := range slices.SortedFunc(slices.Values(ids), compareIDs) {
				part.Pending = append(part.Pending, released[id])
			}
			if !yield(part) {
				return
			}
		}
	}
}

func compareIDs(a, b rdb.ID) int { return cmp.Or(cmp.Compare(a.Ms, b.Ms), cmp.Compare(a.Seq, b.Seq)) }
