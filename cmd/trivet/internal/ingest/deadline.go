package ingest

import (
	"context"
	"strings"

	"github.com/trivetdb/trivet/fsm/rdb"
)

// A deadline is when a field of a hash expires, in milliseconds since 1970.
type deadline struct {
	field string
	at    int64
}

// command returns what gives the field of a key its deadline.
func (d deadline) command(key string) []any {
	return []any{"HPEXPIREAT", key, d.at, "FIELDS", 1, d.field}
}

// takeDeadlines takes the deadlines out of a hash, and the fields that have expired. They are
// set by HPEXPIREAT afterwards, which also works for a hash that is written in parts.
func takeDeadlines(v *rdb.Value) (list []deadline) {
	if v.Deadlines == nil {
		return nil
	}
	elems := v.Elems[:0]
	for i, at := range v.Deadlines {
		field, value := v.Elems[2*i], v.Elems[2*i+1]
		if late(at) {
			continue
		}
		elems = append(elems, field, value)
		if at != 0 {
			list = append(list, deadline{field, at})
		}
	}
	v.Elems, v.Deadlines = elems, nil
	return list
}

func unknownCommand(err error) bool { return strings.HasPrefix(replyText(err), "ERR unknown command") }

// expireFields sends the commands for fields of hashes that are there, and notes of which
// record a node refused one.
func (w *Writer) expireFields(ctx context.Context, commands [][]any, of []*Record) error {
	var noted *Record
	for len(commands) > 0 {
		n := min(len(commands), batchKeys)
		replies, err := w.do(ctx, of[0].DB, commands[:n])
		for i, r := range of[:n] {
			fault := replies[i].Err()
			if !final(fault) || r == noted {
				continue
			}
			noted = r
			w.report.last(r, reason(fault))
		}
		if err != nil {
			return err
		}
		commands, of = commands[n:], of[n:]
	}
	return nil
}
