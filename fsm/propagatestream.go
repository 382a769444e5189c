package fsm

import (
	"slices"

	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// streamRewriter is rewriterOf for the commands of streams.
func streamRewriter(name string) rewriter {
	switch name {
	case "XADD", "XTRIM":
		return recordedAlready
	case "XGROUP|CREATECONSUMER":
		return inexact(func(tx *Tx, args [][]byte, _ resp.Value) { tx.emit("XGROUP", "CREATECONSUMER", args[2:]) })
	case "XCFGSET", "XIDMPRECORD":
		return inexact(func(tx *Tx, args [][]byte, _ resp.Value) { tx.emit(replication.TryWords, name, args[1:]) })
	case "XNACK":
		return inexact(asReleases)
	case "XREADGROUP":
		return inexact(asDeliveries)
	case "XCLAIM":
		return inexact(asClaims)
	case "XAUTOCLAIM":
		return inexact(asAutoClaims)
	case "XDELEX":
		return inexact(func(tx *Tx, args [][]byte, _ resp.Value) { tx.emitDeletions(args[1], nil, args[2:]) })
	case "XACKDEL":
		return inexact(func(tx *Tx, args [][]byte, _ resp.Value) { tx.emitDeletions(args[1], args[2], args[3:]) })
	}
	return nil
}

// storedStream returns the stream at a key, or nil.
func (tx *Tx) storedStream(key []byte) *value.Stream {
	if o := tx.keys().Get(key); o != nil && o.Kind == keyspace.Stream {
		return o.Value().(*value.Stream)
	}
	return nil
}

// emitEntry records what XADD has added.
func (tx *Tx) emitEntry(key []byte, s *value.Stream, id value.StreamID, opt *xaddOptions) {
	if !tx.st.feed.On() {
		return
	}
	tx.emit("XADD", key, id.String(), opt.fields)
	if m := &opt.message; m.producer != nil {
		tx.emit(replication.TryWords, "XIDMPRECORD", key, m.producer, m.id, id.String())
	}
	tx.st.effects.Lossy = s.Producers.Has()
}

// emitTrim records a trim that has removed entries. It is exact, since Redis's nodes may differ from trivet's.
func (tx *Tx) emitTrim(key []byte, s *value.Stream, t *trimming) {
	if !tx.st.feed.On() {
		return
	}
	if t.refs == refsDropped {
		s.Groups.Each("", func(name value.Name, _ *value.Group) bool {
			tx.emitEach(idTexts(t.removed), "XACK", key, string(name))
			return true
		})
	}
	first := value.MaxStreamID
	if s.Size() > 0 {
		first = s.Edge(false).ID
	}
	behind := slices.IndexFunc(t.removed, first.Less)
	if behind < 0 {
		tx.emit("XTRIM", key, "MAXLEN", int64(s.Size()))
		return
	}
	// ACKED has skipped entries. XDEL also raises max-deleted-entry-id, so it is the second choice.
	end, _ := t.removed[len(t.removed)-1].Next()
	tx.st.effects.Lossy = true
	tx.emit("XTRIM", key, "MINID", first.String())
	tx.emit(replication.TryWords, "XTRIM", key, "MINID", end.String(), "ACKED")
	tx.emitEach(idTexts(t.removed[behind:]), "XDEL", key)
}

func idTexts(ids []value.StreamID) []string {
	texts := make([]string, len(ids))
	for i, id := range ids {
		texts[i] = id.String()
	}
	return texts
}

// emitDeletions records XDELEX, or XACKDEL if there is a group.
func (tx *Tx) emitDeletions(key, group []byte, args [][]byte) {
	s := tx.storedStream(key)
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
			tx.emitEach(without(func(id value.StreamID) bool { return g.Pending.Get(id) != nil }), "XACK", key, string(name))
		}
		return true
	})
	tx.emitEach(without(s.Has), "XDEL", key)
}

func asReleases(tx *Tx, args [][]byte, _ resp.Value) {
	r, _ := parseXNack(args[3:])
	var options []any
	if r.retries >= 0 {
		options = append(options, "RETRYCOUNT", r.retries)
	}
	if r.force {
		options = append(options, "FORCE")
	}
	for ids := range slices.Chunk(r.ids, maxEffectItems) { // a script takes only so many arguments
		tx.emit(append([]any{replication.TryWords, "XNACK", args[1:4], "IDS", int64(len(ids)), ids}, options...)...)
	}
}

func asDeliveries(tx *Tx, args [][]byte, reply resp.Value) {
	opt, _ := tx.parseXRead(args)
	for _, key := range opt.keys {
		tx.emit("XGROUP", "CREATECONSUMER", key, opt.group, string(opt.consumer))
	}
	for found := range slices.Chunk(reply.Elems, 2) {
		key := []byte(found[0].Str)
		tx.emitPending(key, opt.group, repliedIDs(found[1].Elems), false)
		tx.emitGroupPosition(key, opt.group)
	}
}

func asClaims(tx *Tx, args [][]byte, _ resp.Value) {
	_, ids, last, _ := parseXClaim(tx, args[4:], tx.now)
	tx.emit("XGROUP", "CREATECONSUMER", args[1:4])
	tx.emitPending(args[1], args[2], ids, true)
	if last != (value.StreamID{}) {
		tx.emitGroupPosition(args[1], args[2])
	}
}

func asAutoClaims(tx *Tx, args [][]byte, reply resp.Value) {
	tx.emit("XGROUP", "CREATECONSUMER", args[1:4])
	tx.emitPending(args[1], args[2], append(repliedIDs(reply.Elems[1].Elems), repliedIDs(reply.Elems[2].Elems)...), true)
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

// emitPending records with whom the IDs are pending. With drops, the command may have dropped some.
func (tx *Tx) emitPending(key, group []byte, ids []value.StreamID, drops bool) {
	s := tx.storedStream(key)
	g := s.Group(group)
	var run, dropped []string
	var like value.Delivery
	flush := func() {
		for some := range slices.Chunk(run, maxEffectItems) {
			tx.emit("XCLAIM", key, group, string(like.To), "0", some, "TIME", like.At, "RETRYCOUNT", like.Count, "FORCE", "JUSTID")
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
	tx.emitEach(dropped, "XACK", key, group)
}

func (tx *Tx) emitGroupPosition(key, group []byte) {
	g := tx.storedStream(key).Group(group)
	tx.emit("XGROUP", "SETID", key, group, g.Last.String(), "ENTRIESREAD", g.Read)
}
