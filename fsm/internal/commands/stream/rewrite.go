package stream

import (
	"slices"

	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// storedStream returns the stream at a key, or nil.
func storedStream(tx *exec.Tx, key []byte) *value.Stream {
	if o := tx.Keys().Get(key); o != nil && o.Kind == keyspace.Stream {
		return o.Value().(*value.Stream)
	}
	return nil
}

// propagateEntry records what XADD has added.
func propagateEntry(tx *exec.Tx, key []byte, s *value.Stream, id value.StreamID, opt *xaddOptions) {
	if !tx.Propagating() {
		return
	}
	tx.Propagate("XADD", key, id.String(), opt.fields)
	if m := &opt.message; m.producer != nil {
		tx.Propagate(replication.TryWords, "XIDMPRECORD", key, m.producer, m.id, id.String())
	}
	tx.Recorder().Lossy = s.Producers.Has()
}

// propagateTrim records a trim that has removed entries. It is exact, since Redis's nodes may differ from trivet's.
func propagateTrim(tx *exec.Tx, key []byte, s *value.Stream, t *trimming) {
	if !tx.Propagating() {
		return
	}
	if t.refs == refsDropped {
		s.Groups.Each("", func(name value.Name, _ *value.Group) bool {
			tx.PropagateEach(idTexts(t.removed), "XACK", key, string(name))
			return true
		})
	}
	first := value.MaxStreamID
	if s.Size() > 0 {
		first = s.Edge(false).ID
	}
	behind := slices.IndexFunc(t.removed, first.Less)
	if behind < 0 {
		tx.Propagate("XTRIM", key, "MAXLEN", int64(s.Size()))
		return
	}
	// ACKED has skipped entries. XDEL also raises max-deleted-entry-id, so it is the second choice.
	end, _ := t.removed[len(t.removed)-1].Next()
	tx.Recorder().Lossy = true
	tx.Propagate("XTRIM", key, "MINID", first.String())
	tx.Propagate(replication.TryWords, "XTRIM", key, "MINID", end.String(), "ACKED")
	tx.PropagateEach(idTexts(t.removed[behind:]), "XDEL", key)
}

func idTexts(ids []value.StreamID) []string {
	texts := make([]string, len(ids))
	for i, id := range ids {
		texts[i] = id.String()
	}
	return texts
}

// propagateDeletions records XDELEX, or XACKDEL if there is a group.
func propagateDeletions(tx *exec.Tx, key, group []byte, args [][]byte) {
	s := storedStream(tx, key)
	refs, texts, _ := parseXDelEx(args)
	ids, fail := parseIDs(tx, texts)
	if s == nil || fail.IsError() {
		return
	}
	without := func(has func(value.StreamID) bool) []string {
		return idTexts(slices.DeleteFunc(slices.Clone(ids), has))
	}
	s.Groups.Each("", func(name value.Name, g *value.Group) bool {
		if refs == refsDropped || group != nil && string(name) == string(group) {
			tx.PropagateEach(without(func(id value.StreamID) bool { return g.Pending.Get(id) != nil }), "XACK", key, string(name))
		}
		return true
	})
	tx.PropagateEach(without(s.Has), "XDEL", key)
}

func asReleases(tx *exec.Tx, args [][]byte, _ resp.Value) {
	r, _ := parseXNack(args[3:])
	var options []any
	if r.retries >= 0 {
		options = append(options, "RETRYCOUNT", r.retries)
	}
	if r.force {
		options = append(options, "FORCE")
	}
	for ids := range slices.Chunk(r.ids, exec.MaxEffectItems) { // a script takes only so many arguments
		tx.Propagate(append([]any{replication.TryWords, "XNACK", args[1:4], "IDS", int64(len(ids)), ids}, options...)...)
	}
}

func asDeliveries(tx *exec.Tx, args [][]byte, reply resp.Value) {
	opt, _ := parseXReadAtLevel(tx, args)
	for _, key := range opt.keys {
		tx.Propagate("XGROUP", "CREATECONSUMER", key, opt.group, string(opt.consumer))
	}
	for found := range slices.Chunk(reply.Elems, 2) {
		key := []byte(found[0].Str)
		propagatePending(tx, key, opt.group, repliedIDs(found[1].Elems), false)
		propagateGroupPosition(tx, key, opt.group)
	}
}

func asClaims(tx *exec.Tx, args [][]byte, _ resp.Value) {
	_, ids, last, _ := parseXClaim(tx, args[4:], tx.Now)
	tx.Propagate("XGROUP", "CREATECONSUMER", args[1:4])
	propagatePending(tx, args[1], args[2], ids, true)
	if last != (value.StreamID{}) {
		propagateGroupPosition(tx, args[1], args[2])
	}
}

func asAutoClaims(tx *exec.Tx, args [][]byte, reply resp.Value) {
	tx.Propagate("XGROUP", "CREATECONSUMER", args[1:4])
	propagatePending(tx, args[1], args[2], append(repliedIDs(reply.Elems[1].Elems), repliedIDs(reply.Elems[2].Elems)...), true)
}

// repliedIDs returns the IDs of entries in a reply, which may be given by their IDs alone.
func repliedIDs(entries []resp.Value) []value.StreamID {
	ids := make([]value.StreamID, len(entries))
	for i, e := range entries {
		if len(e.Elems) > 0 {
			e = e.Elems[0]
		}
		ids[i], _ = value.ParseStreamID([]byte(e.Str), 0)
	}
	return ids
}

// propagatePending records with whom the IDs are pending. With drops, the command may have dropped some.
func propagatePending(tx *exec.Tx, key, group []byte, ids []value.StreamID, drops bool) {
	s := storedStream(tx, key)
	g := s.Group(group)
	var run, dropped []string
	var like value.Delivery
	flush := func() {
		for some := range slices.Chunk(run, exec.MaxEffectItems) {
			tx.Propagate("XCLAIM", key, group, string(like.To), "0", some, "TIME", like.At, "RETRYCOUNT", like.Count, "FORCE", "JUSTID")
		}
		run = run[:0]
	}
	for _, id := range ids {
		switch d := g.Pending.Get(id); {
		case d == nil && drops:
			dropped = append(dropped, id.String())
		case d == nil || d.Turn > 0 || !s.Has(id): // XCLAIM would drop a deleted entry
		case d.To != like.To || d.At != like.At || d.Count != like.Count:
			flush()
			like = *d
			fallthrough
		default:
			run = append(run, id.String())
		}
	}
	flush()
	tx.PropagateEach(dropped, "XACK", key, group)
}

func propagateGroupPosition(tx *exec.Tx, key, group []byte) {
	g := storedStream(tx, key).Group(group)
	tx.Propagate("XGROUP", "SETID", key, group, g.Last.String(), "ENTRIESREAD", g.Read)
}

func asNewConsumer(tx *exec.Tx, args [][]byte, _ resp.Value) {
	tx.Propagate("XGROUP", "CREATECONSUMER", args[2:])
}
func asDeletions(tx *exec.Tx, args [][]byte, _ resp.Value) {
	propagateDeletions(tx, args[1], nil, args[2:])
}
func asAckedDeletions(tx *exec.Tx, args [][]byte, _ resp.Value) {
	propagateDeletions(tx, args[1], args[2], args[3:])
}

// asAttempt propagates a command that the replica may not know.
func asAttempt(name string) exec.Rewriter {
	return func(tx *exec.Tx, args [][]byte, _ resp.Value) { tx.Propagate(replication.TryWords, name, args[1:]) }
}
