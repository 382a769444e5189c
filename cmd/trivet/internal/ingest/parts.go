package ingest

import (
	"fmt"
	"iter"
	"strconv"

	"github.com/trivetdb/trivet/fsm/rdb"
)

// A kind names the commands for one type of value.
type kind struct {
	name  string // as TYPE answers
	add   string // the command that adds elements
	count string // the command that counts them
	width int    // words of an element
}

var kinds = map[rdb.Kind]kind{
	rdb.String:  {"string", "APPEND", "STRLEN", 1},
	rdb.List:    {"list", "RPUSH", "LLEN", 1},
	rdb.Set:     {"set", "SADD", "SCARD", 1},
	rdb.Hash:    {"hash", "HSET", "HLEN", 2},
	rdb.ZSet:    {"zset", "ZADD", "ZCARD", 1}, // the score comes from elsewhere
	rdb.Streams: {"stream", "XADD", "XLEN", 1},
}

// tooLarge returns why a key cannot be written even in parts, or "".
func tooLarge(r *Record) string {
	longest := max(len(r.Key), len(r.Value.Str))
	for _, e := range r.Value.Elems {
		longest = max(longest, len(e))
	}
	if s := r.Value.Stream; s != nil {
		for _, e := range s.Entries {
			for _, f := range e.Fields {
				longest = max(longest, len(f))
			}
		}
	}
	if longest > maxString {
		return fmt.Sprintf("string of more than %d bytes, trivet's maximum string size", maxString)
	}
	return ""
}

// elements is what the command that counts elements answers for v.
func elements(v *rdb.Value) int {
	switch v.Kind {
	case rdb.String:
		return len(v.Str)
	case rdb.Streams:
		return len(v.Stream.Entries)
	}
	return len(v.Elems) / kinds[v.Kind].width
}

// valueBytes is the total length of the strings in v.
func valueBytes(v *rdb.Value) int {
	n := len(v.Str) + totalLength(v.Elems)
	if v.Stream != nil {
		for _, e := range v.Stream.Entries {
			n += totalLength(e.Fields)
		}
	}
	return n
}

func totalLength(list []string) (n int) {
	for _, s := range list {
		n += len(s)
	}
	return n
}

// additions yields the commands that add the elements of v to a key, in batches.
func additions(key string, v *rdb.Value) iter.Seq[[][]any] {
	return func(yield func([][]any) bool) {
		k := kinds[v.Kind]
		for rest := v.Str; rest != ""; {
			n := min(len(rest), batchBytes)
			if !yield([][]any{{k.add, key, rest[:n]}}) {
				return
			}
			rest = rest[n:]
		}
		if v.Stream != nil {
			addEntries(key, v.Stream.Entries, yield)
			return
		}
		for i := 0; i < len(v.Elems); {
			command := []any{k.add, key}
			for bytes := 0; i < len(v.Elems) && bytes < batchBytes && len(command) < batchKeys; i += k.width {
				if v.Kind == rdb.ZSet {
					command = append(command, strconv.FormatFloat(v.Scores[i], 'g', -1, 64))
				}
				for _, e := range v.Elems[i : i+k.width] {
					command = append(command, e)
					bytes += len(e)
				}
			}
			if !yield([][]any{command}) {
				return
			}
		}
	}
}

func addEntries(key string, entries []rdb.Entry, yield func([][]any) bool) {
	for len(entries) > 0 {
		var request [][]any
		for bytes := 0; len(entries) > 0 && bytes < batchBytes && len(request) < batchKeys; entries = entries[1:] {
			command := []any{"XADD", key, formatID(entries[0].ID)}
			for _, f := range entries[0].Fields {
				command = append(command, f)
			}
			request = append(request, command)
			bytes += totalLength(entries[0].Fields)
		}
		if !yield(request) {
			return
		}
	}
}

func formatID(id rdb.ID) string { return fmt.Sprintf("%d-%d", id.Ms, id.Seq) }
