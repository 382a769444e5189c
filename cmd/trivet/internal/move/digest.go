package move

import (
	"context"
	"fmt"
	"hash/maphash"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"
)

// A digest sums up a key.
type digest struct {
	kind     string // as TYPE has it
	deadline int64  // negative for none
	value    uint64
}

// differs says in what two digests differ, and returns "" if they are equal.
func (d digest) differs(other digest, here, there *Side) string {
	switch {
	case d == other:
		return ""
	case d.kind == "none":
		return fmt.Sprintf("missing in %v", here)
	case other.kind == "none":
		return fmt.Sprintf("missing in %v", there)
	case d.kind != other.kind:
		return fmt.Sprintf("a %s in %v, and a %s in %v", d.kind, here, other.kind, there)
	case d.value != other.value:
		return "the values differ"
	}
	return "the expiry times differ"
}

// pageSize is how many elements are read at once.
const pageSize = 500

var seed = maphash.MakeSeed()

// A digester reads the keys of one database of one side.
type digester struct {
	side                      *Side
	client                    *redis.Client
	deadlines, fieldDeadlines bool // both sides can tell them exactly
}

// digests sums up keys. One that changes meanwhile gets some other digest.
func (d digester) digests(ctx context.Context, keys []string) ([]digest, error) {
	all := make([]digest, len(keys))
	var readers []func(ask asker)
	for i, key := range keys {
		readers = append(readers, func(ask asker) { all[i] = d.read(ask, key) })
	}
	return all, d.side.fail("read keys", inLockstep(ctx, d.client, readers))
}

func (d digester) read(ask asker, key string) (sum digest) {
	sum.kind, _ = ask("TYPE", key).(string)
	if sum.kind == "none" {
		return sum
	}
	if d.deadlines {
		sum.deadline, _ = ask("PEXPIRETIME", key).(int64)
	} else { // only whether there is one
		left, _ := ask("PTTL", key).(int64)
		sum.deadline = min(left, 0)
	}
	h := new(maphash.Hash)
	h.SetSeed(seed)
	switch sum.kind {
	case "string":
		text, _ := ask("GET", key).(string)
		if strings.HasPrefix(text, "HYLL") && len(text) >= 16 { // Redis caches the count in it
			text = text[:8] + text[16:]
		}
		write(h, text)
	case "list":
		readRange(ask, h, func(v any, _ int) any { return v }, "LRANGE", key)
	case "zset":
		readRange(ask, h, plainScore, "ZRANGE", key, "WITHSCORES")
	case "set":
		write(h, d.readScan(ask, "SSCAN", key, 1))
	case "hash":
		write(h, d.readScan(ask, "HSCAN", key, 2))
	case "stream":
		readStream(ask, h, key)
	}
	sum.value = h.Sum64()
	return sum
}

// write adds a reply to a hash.
func write(h *maphash.Hash, v any) {
	switch v := v.(type) {
	case []any:
		maphash.WriteComparable(h, len(v))
		for _, elem := range v {
			write(h, elem)
		}
	case string:
		maphash.WriteComparable(h, len(v))
		h.WriteString(v)
	default:
		fmt.Fprint(h, v, ";")
	}
}

func readRange(ask asker, h *maphash.Hash, plain func(v any, i int) any, name, key string, options ...any) {
	for from, more := 0, true; more; from += pageSize {
		page, _ := ask(append([]any{name, key, from, from + pageSize - 1}, options...)...).([]any)
		for i, v := range page {
			write(h, plain(v, i))
		}
		more = len(page) == pageSize*(1+len(options))
	}
}

// plainScore parses each second element, since versions print the same score with different digits.
func plainScore(v any, i int) any {
	text, _ := v.(string)
	if score, err := strconv.ParseFloat(text, 64); i%2 == 1 && err == nil {
		return max(score, 0) + min(score, 0) // without the sign of a zero
	}
	return v
}

// readScan returns a sum that depends neither on the order of the elements nor on repetitions.
func (d digester) readScan(ask asker, name, key string, width int) (sum uint64) {
	seen := map[uint64]bool{}
	for cursor := any("0"); ; {
		reply, _ := ask(name, key, cursor, "COUNT", pageSize).([]any)
		if len(reply) != 2 {
			return sum
		}
		page, _ := reply[1].([]any)
		var deadlines []any
		if width == 2 && d.fieldDeadlines && len(page) > 0 {
			args := []any{"HPEXPIRETIME", key, "FIELDS", len(page) / 2}
			for i := 0; i < len(page); i += 2 {
				args = append(args, page[i])
			}
			deadlines, _ = ask(args...).([]any)
		}
		for i := 0; i+width <= len(page); i += width {
			var h maphash.Hash
			h.SetSeed(seed)
			if write(&h, page[i:i+width]); i/2 < len(deadlines) {
				write(&h, deadlines[i/2])
			}
			if element := h.Sum64(); !seen[element] {
				seen[element], sum = true, sum+element
			}
		}
		if cursor = reply[0]; cursor == "0" {
			return sum
		}
	}
}

// readStream covers the entries, the last ID, and each group's position and pending entries.
func readStream(ask asker, h *maphash.Hash, key string) {
	readByID(h, func(from string) any { return ask("XRANGE", key, from, "+", "COUNT", pageSize) }, func(e []any) any { return e })
	write(h, field(ask("XINFO", "STREAM", key), "last-generated-id"))
	groups, _ := ask("XINFO", "GROUPS", key).([]any)
	for _, g := range groups {
		name := field(g, "name")
		write(h, []any{name, field(g, "last-delivered-id")})
		readByID(h, func(from string) any { return ask("XPENDING", key, name, from, "+", pageSize) }, func(e []any) any {
			return []any{e[0], e[1], e[len(e)-1]} // without the idle time
		})
	}
}

// readByID reads pages of items that begin with a stream ID.
func readByID(h *maphash.Hash, next func(from string) any, plain func([]any) any) {
	for from := "-"; from != ""; {
		page, _ := next(from).([]any)
		from = ""
		for _, v := range page {
			if item, _ := v.([]any); len(item) >= 2 {
				if write(h, plain(item)); len(page) == pageSize {
					from = fmt.Sprint("(", item[0])
				}
			}
		}
	}
}

// field returns the value after a name in a flat list.
func field(v any, name string) any {
	list, _ := v.([]any)
	for i := 0; i+1 < len(list); i += 2 {
		if list[i] == name {
			return list[i+1]
		}
	}
	return nil
}
