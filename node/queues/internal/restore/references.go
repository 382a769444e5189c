package restore

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A referenceCheck finds out whether a list of no known library holds only the IDs of its jobs. Workers would drop IDs
// that come back without their data.
type referenceCheck struct {
	list    string
	ids     map[string]bool // a sample of the elements to add
	lengths map[int]bool    // of those
}

const (
	sampledIDs = 1000
	longestID  = 256
	// An ID of uniqueID bytes is not part of a key by chance. Shorter ones count only if most of them have such a key.
	uniqueID = 16
	// separators divide a key into parts.
	separators = ":._-/|#{}"
)

func newReferenceCheck(list string) *referenceCheck {
	return &referenceCheck{list: list, ids: map[string]bool{}, lengths: map[int]bool{}}
}

// note is given each element that the plan adds.
func (r *referenceCheck) note(element string) {
	if element != "" && len(element) <= longestID && len(r.ids) < sampledIDs {
		r.ids[strings.Clone(element)] = true
		r.lengths[len(element)] = true
	}
}

// A reference is a key that has an ID in its name, or as a field.
type reference struct {
	id, key string
	isField bool
}

// check returns an error if the elements refer to data that the earlier state has, and the present one lacks.
func (r *referenceCheck) check(p *model.Pass) error {
	if r == nil || len(r.ids) == 0 {
		return nil
	}
	byPattern := map[string][]reference{}
	err := p.Then.EachKey("*", func(key string) error {
		if key == r.list {
			return nil
		}
		r.findInName(key, byPattern)
		return r.findInFields(p.Then, key, byPattern)
	})
	if err != nil {
		return err
	}
	for _, pattern := range slices.Sorted(maps.Keys(byPattern)) {
		found := byPattern[pattern]
		for _, ref := range found {
			if 2*len(found) <= len(r.ids) && len(ref.id) < uniqueID {
				continue
			}
			lost, err := ref.isLost(p)
			if err != nil {
				return err
			}
			if lost {
				return r.refusal(p.DB, ref)
			}
		}
	}
	return nil
}

// findInName adds a key that has an ID between separators, by the rest of its name.
func (r *referenceCheck) findInName(key string, byPattern map[string][]reference) {
	for start := range len(key) {
		if start > 0 && !isSeparator(key[start-1]) {
			continue
		}
		for length := range r.lengths {
			end := start + length
			if end > len(key) || end < len(key) && !isSeparator(key[end]) || !r.ids[key[start:end]] {
				continue
			}
			pattern := key[:start] + "*" + key[end:]
			byPattern[pattern] = append(byPattern[pattern], reference{id: key[start:end], key: key})
		}
	}
}

func isSeparator(b byte) bool { return strings.IndexByte(separators, b) >= 0 }

// findInFields looks only at the hashes beside the list, such as mail:jobs for mail or mail:waiting.
func (r *referenceCheck) findInFields(then *wire.Client, key string, byPattern map[string][]reference) error {
	parent := parentOf(key)
	if parent == "" || parent != r.list && parent != parentOf(r.list) {
		return nil
	}
	if isHash, err := then.Has("hash", key); !isHash {
		return err
	}
	return then.Pages([]any{"HSCAN", key, 0, "COUNT", 1000, "NOVALUES"}, func(field string) error {
		if r.ids[field] {
			byPattern[key] = append(byPattern[key], reference{id: field, key: key, isField: true})
		}
		return nil
	})
}

// parentOf returns a key without its last part, or "" if it has only one.
func parentOf(key string) string { return key[:max(strings.LastIndexAny(key, separators), 0)] }

// isLost is false for data that would have expired anyway.
func (ref reference) isLost(p *model.Pass) (bool, error) {
	deadline, err := p.Then.Integer("PEXPIRETIME", ref.key)
	if err != nil || model.HasPassed(deadline) {
		return false, err
	}
	exists := []any{"EXISTS", ref.key}
	if ref.isField {
		exists = []any{"HEXISTS", ref.key, ref.id}
	}
	n, err := p.Now.Integer(exists...)
	if err != nil && wire.WrongType(err) {
		return true, nil
	}
	return n == 0, err
}

func (r *referenceCheck) refusal(db int, ref reference) error {
	shared := 0
	for shared < min(len(r.list), len(ref.key)) && r.list[shared] == ref.key[shared] {
		shared++
	}
	advice := fmt.Sprint("--db ", db)
	if prefix := r.list[:shared]; prefix != "" {
		advice += fmt.Sprintf(" --match %q", wire.GlobEscapes.Replace(prefix)+"*")
	}
	return message.Errorf(message.ErrUnsupported, "%s seems to hold only the IDs of its jobs, in a layout that trivet does not know: the data of %s were in %s, and are gone. "+
		"Restore the list with its data by using %s instead of --queue, or the list alone with --db %d --match %q",
		message.Printable(r.list), message.Printable(ref.id), message.Printable(ref.key), advice, db, wire.GlobEscapes.Replace(r.list))
}
