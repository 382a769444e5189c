package replication

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/trivetdb/trivet/fsm/rdb"
	"github.com/trivetdb/trivet/resp"
)

// A loader turns the keys of an RDB file into commands.
type loader struct {
	commands []byte
	db       int // that they have selected; -1 for none
}

func (l *loader) command(words ...string) { l.commands = appendCommand(l.commands, words...) }

// add restores a small value at once, and builds a large one from its pieces.
func (l *loader) add(k *rdb.Key, p piece) {
	if k.DB != l.db {
		l.db = k.DB
		l.command("SELECT", strconv.Itoa(k.DB))
	}
	for i, at := range k.Value.Deadlines {
		k.Value.Deadlines[i] = min(at, rdb.MaxFieldDeadline) // as RESTORE does for Valkey, which has no limit
	}
	switch v := &k.Value; {
	case v.Kind == rdb.String && k.ExpireAt == 0:
		l.command("SET", k.Name, v.Str)
	case v.Kind == rdb.String:
		l.command("SET", k.Name, v.Str, "PXAT", itoa(k.ExpireAt))
	case p.first && p.last:
		l.command("RESTORE", k.Name, itoa(k.ExpireAt), dump(v), "ABSTTL")
	default:
		l.extend(k.Name, v)
		if p.last && v.Stream != nil {
			l.finishStream(k.Name, *v.Stream)
		}
		if p.last && k.ExpireAt != 0 {
			l.command("PEXPIREAT", k.Name, itoa(k.ExpireAt))
		}
	}
}

func dump(v *rdb.Value) string {
	if !slices.ContainsFunc(v.Deadlines, func(at int64) bool { return at != 0 }) {
		v.Deadlines = nil
	}
	return resp.Shared(rdb.AppendDump(nil, v))
}

// maxElements is how many elements one command adds.
const maxElements = 10_000

func (l *loader) extend(key string, v *rdb.Value) {
	name, words := map[rdb.Kind]string{rdb.List: "RPUSH", rdb.Set: "SADD", rdb.Hash: "HSET", rdb.ZSet: "ZADD"}[v.Kind], v.Elems
	if v.Kind == rdb.ZSet {
		words = make([]string, 0, 2*len(v.Elems))
		for i, member := range v.Elems {
			words = append(words, string(resp.AppendFloat(nil, v.Scores[i])), member)
		}
	}
	for some := range slices.Chunk(words, 2*maxElements) {
		l.command(append([]string{name, key}, some...)...)
	}
	for i, at := range v.Deadlines {
		if at != 0 {
			l.command("HPEXPIREAT", key, itoa(at), "FIELDS", "1", v.Elems[2*i])
		}
	}
	if v.Stream != nil {
		for _, e := range v.Stream.Entries {
			l.command(append([]string{"XADD", key, formatID(e.ID)}, e.Fields...)...)
		}
	}
}

// finishStream adds what a stream has besides its entries.
func (l *loader) finishStream(key string, s rdb.Stream) {
	l.command("XGROUP", "CREATE", key, "", "0", "MKSTREAM") // its parts may have had only deleted entries
	l.command("XGROUP", "DESTROY", key, "")
	l.command("XSETID", key, formatID(s.Last), "ENTRIESADDED", strconv.FormatUint(s.Added, 10), "MAXDELETEDID", formatID(s.MaxDeleted))
	s.Entries = nil
	l.command("RESTORE", key, "0", dump(&rdb.Value{Kind: rdb.Streams, Stream: &s}), "MERGE")
}

func formatID(id rdb.ID) string { return fmt.Sprintf("%d-%d", id.Ms, id.Seq) }
