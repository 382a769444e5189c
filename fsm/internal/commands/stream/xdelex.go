package stream

import (
	"slices"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// Errors of XDELEX and XACKDEL.
var (
	errIDsNumber = resp.Err("ERR Number of IDs must be a positive integer")
	errIDsCount  = resp.Err("ERR The `numids` parameter must match the number of arguments")
)

// references say what the deletion of an entry means for the groups that refer to it.
type references uint8

const (
	refsDefault references = iota // none was given: refsKept
	refsKept                      // it stays pending
	refsDropped                   // it is pending no longer
	refsAcked                     // it is only deleted if there are none
)

// parse reads one of KEEPREF, DELREF and ACKED and reports whether it was one. A second one is not.
func (r *references) parse(arg []byte) bool {
	if *r != refsDefault {
		return false
	}
	*r = references(1 + syntax.Index(arg, "KEEPREF", "DELREF", "ACKED")) // in the order of the constants
	return *r != refsDefault
}

// remove deletes an entry unless a reference keeps it, and reports whether there was one. Kept says
// that there is such a reference, be there an entry or not.
func (r references) remove(s *value.Stream, id value.StreamID) (removed, kept bool) {
	switch {
	case r == refsAcked && s.Referenced(id):
		return false, true
	case r == refsDropped:
		s.Unreference(id)
	}
	return s.Remove(id), false
}

// steps returns the steps of remove.
func (r references) steps(s *value.Stream) int {
	of := cost.Lookup
	if r == refsDropped {
		of += cost.Insert
	}
	return 2*cost.Lookup + cost.Times(s.Groups.Len(), of)
}

// parseXDelEx parses: [KEEPREF|DELREF|ACKED] IDS count id [id ...]. Of several IDS the last counts.
// The arity leaves no room for none.
func parseXDelEx(args [][]byte) (refs references, ids [][]byte, fail resp.Value) {
	for len(args) > 0 {
		switch {
		case refs.parse(args[0]):
			args = args[1:]
		case len(args) > 1 && resp.Is(args[0], "IDS"):
			n, ok := num.Parse(args[1])
			switch args = args[2:]; {
			case !ok || n < 1:
				return refs, nil, errIDsNumber
			case n > int64(len(args)):
				return refs, nil, errIDsCount
			}
			ids, args = args[:n], args[n:]
		default:
			return refs, nil, errs.Syntax
		}
	}
	return refs, ids, resp.Nil
}

func parseIDs(tx *exec.Tx, args [][]byte) ([]value.StreamID, resp.Value) {
	ids := make([]value.StreamID, 0, len(args))
	for _, arg := range args {
		id, ok := parseID(tx, arg, 0)
		if !ok {
			return nil, errStreamID
		}
		ids = append(ids, id)
	}
	return ids, resp.Nil
}

func xdelex(tx *exec.Tx, args [][]byte) resp.Value { return deleteEntries(tx, args[1], nil, args[2:]) }

func xackdel(tx *exec.Tx, args [][]byte) resp.Value {
	tx.Missing(args[1])
	return deleteEntries(tx, args[1], args[2:3], args[3:])
}

// deleteEntries deletes entries, of XACKDEL's group only those that it has pending, and first
// acknowledges them. For each ID it replies 1 if the entry was deleted, 2 if references keep it, and
// -1 if there was none.
func deleteEntries(tx *exec.Tx, key []byte, group, args [][]byte) resp.Value {
	s, ok, fail := streamAt(tx, key)
	if fail.IsError() {
		return fail
	}
	refs, texts, fail := parseXDelEx(args)
	if fail.IsError() {
		return fail
	}
	tx.ChargeReply(len(texts), 0)
	reply := slices.Repeat([]resp.Value{resp.Int(-1)}, len(texts))
	if !ok || group != nil && s.Group(group[0]) == nil {
		return resp.List(reply...)
	}
	tx.ChargeEach(texts, cost.Insert+2*refs.steps(s))
	ids, fail := parseIDs(tx, texts)
	if fail.IsError() {
		return fail
	}
	if !slices.ContainsFunc(ids, func(id value.StreamID) bool { return s.Has(id) || s.Referenced(id) }) {
		return resp.List(reply...)
	}
	s = amendStream(tx, key)
	deleted := false
	for i, id := range ids {
		if group != nil && !s.EditGroup(value.Name(group[0])).Forget(s, id) {
			continue
		}
		removed, kept := refs.remove(s, id)
		deleted = deleted || removed
		switch {
		case kept:
			reply[i] = resp.Int(2)
		case removed || group != nil:
			reply[i] = resp.Int(1)
		}
	}
	if deleted {
		if tx.Has(level.StreamRevisions) { // the key has changed after all
			tx.Edit(key, tx.Keys().Get(key))
		}
		tx.Notify(notify.Stream, "xdel", key)
	}
	return resp.List(reply...)
}

// heeds reports whether it is a trim that looks at the references of each entry.
func (t *trimming) heeds() bool {
	return t.by != trimNone && (t.refs == refsDropped || t.refs == refsAcked)
}

// deletable returns the entries to remove of a trim that heeds references, up to most. Below
// level 4 it looks at no more entries than the limit.
func (t *trimming) deletable(tx *exec.Tx, s *value.Stream, most int) (ids []value.StreamID) {
	end := value.MaxStreamID
	if t.refs == refsAcked {
		end = s.Given()
	}
	kept, steps, byNodes := int64(0), t.refs.steps(s), tx.Has(level.ReferenceTrim)
	s.Each(value.StreamID{}, end, false, func(e *value.StreamEntry) bool {
		short := t.by == trimMaxLen && int64(s.Size()-len(ids)) <= t.maxLen
		spent := int64(len(ids))+kept == t.limit
		if byNodes { // Redis looks at any number of entries, which would make a producer wait
			spent = int64(len(ids)) == t.limit || t.limit >= 0 && kept == value.MaxTrimmed
		}
		if short || t.by == trimMinID && !e.ID.Less(t.minID) || spent || len(ids) == most {
			return false
		}
		tx.Charge(steps)
		if t.refs == refsDropped || !s.Referenced(e.ID) {
			ids = append(ids, e.ID)
		} else {
			kept++
		}
		return true
	})
	if byNodes && (kept > 0 || t.exceeds(len(ids)+redisNode)) {
		return t.withinNodes(tx, s, ids)
	}
	return ids
}

// exceeds reports whether an approximate trim may not remove n entries.
func (t *trimming) exceeds(n int) bool { return t.approx && t.limit >= 0 && int64(n) > t.limit }

// withinNodes returns the first of ids, as far as Redis gets node by node. It stops before a node
// whose entries could exceed the limit, and after one that MAXLEN does not cover as a whole.
func (t *trimming) withinNodes(tx *exec.Tx, s *value.Stream, ids []value.StreamID) []value.StreamID {
	taken := 0
	for from, covered := (value.StreamID{}), true; covered && taken < len(ids); {
		n, last := s.NodeFrom(from, tx.Charge)
		if t.exceeds(taken + n) {
			break
		}
		covered = t.by == trimMinID || int64(s.Size()-taken-n) >= t.maxLen
		for taken < len(ids) && !last.Less(ids[taken]) {
			taken++
		}
		from, _ = last.Next()
	}
	return ids[:taken]
}

// runRefs is run for a trim that heeds references. As with other trims, s.Deleted stays as it is.
func (t *trimming) runRefs(tx *exec.Tx, s *value.Stream) int64 {
	ids, deleted := t.deletable(tx, s, -1), s.Deleted
	for _, id := range ids {
		t.refs.remove(s, id)
	}
	s.Deleted, t.removed = deleted, ids
	return int64(len(ids))
}
