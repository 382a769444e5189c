//go:build redis

package server

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/usage"
	"github.com/trivetdb/trivet/resp"
)

// ofValkey are the commands that Redis lacks.
var ofValkey = []string{"CLIENT|CAPA", "DELIFEQ", "SCRIPT|SHOW"}

// sharedRows are those that both servers know.
func sharedRows(t *testing.T, real *wire) (rows []*command.Row) {
	for _, r := range command.NewTable().All {
		if r.Flags&(spec.Alias|spec.ClassicOnly) != 0 {
			continue
		}
		if info := real.value("COMMAND INFO " + r.Full).Elems[0]; len(info.Elems) > 0 {
			rows = append(rows, r)
		} else if !slices.Contains(ofValkey, r.Name) {
			t.Errorf("%s: Redis has no such command", r.Name)
		}
	}
	return rows
}

// facts returns what an element of the reply to COMMAND INFO says, as words.
func facts(info resp.Value) (words []string) {
	e := info.Elems
	words = append(words, fmt.Sprint("arity:", e[1].Int), fmt.Sprint("keys:", e[3].Int, e[4].Int, e[5].Int))
	for _, list := range [][]resp.Value{e[2].Elems, e[6].Elems, e[7].Elems} {
		for _, word := range list {
			words = append(words, word.Str)
		}
	}
	for i, spec := range e[8].Elems {
		if spec.Elems[0].Str == "notes" {
			spec.Elems = spec.Elems[2:]
		}
		words = append(words, fmt.Sprintf("key%d:%q", i, resp.List(spec.Elems...).Append(nil, resp.Canonical)))
	}
	return words
}

func TestCommandInfoAgreesWithRedis(t *testing.T) {
	real, ours := realRedis(t), dial(t, start(t, Options{}).redis)
	for _, r := range sharedRows(t, real) {
		want, got := facts(real.value("COMMAND INFO " + r.Full).Elems[0]), facts(ours.value("COMMAND INFO " + r.Full).Elems[0])
		var differ []string
		for _, word := range got {
			if !slices.Contains(want, word) {
				differ = append(differ, "+"+word)
			}
		}
		for _, word := range want {
			if !slices.Contains(got, word) {
				differ = append(differ, "-"+word)
			}
		}
		if (differ != nil) != (r.Name == "DELEX") { // comparing a value needs permission to read it
			t.Errorf("%s: differs by %q", r.Name, differ)
		}
	}
}

// fields returns a map that came as a list.
func fields(v resp.Value) map[string]resp.Value {
	m := map[string]resp.Value{}
	for i := 0; i+1 < len(v.Elems); i += 2 {
		m[v.Elems[i].Str] = v.Elems[i+1]
	}
	return m
}

// readArguments reads what COMMAND DOCS says of arguments.
func readArguments(v resp.Value) (args []usage.Argument) {
	for _, e := range v.Elems {
		f := fields(e)
		a := usage.Argument{Name: f["name"].Str, Kind: f["type"].Str, Token: f["token"].Str, Parts: readArguments(f["arguments"])}
		if value := f["value"].Str; value != "" {
			a.Name = value
		}
		for _, flag := range f["flags"].Elems {
			a.Optional = a.Optional || flag.Str == "optional"
			a.Multiple = a.Multiple || flag.Str == "multiple"
			a.TokenRepeats = a.TokenRepeats || flag.Str == "multiple_token"
		}
		args = append(args, a)
	}
	return args
}

// keySpecIndexes returns which key specification COMMAND DOCS gives for each key among the arguments.
func keySpecIndexes(args resp.Value) (indexes []int64) {
	for _, e := range args.Elems {
		f := fields(e)
		if index, ok := f["key_spec_index"]; ok && f["type"].Str == "key" {
			indexes = append(indexes, index.Int)
		}
		indexes = append(indexes, keySpecIndexes(f["arguments"])...)
	}
	return indexes
}

// otherUsage lists rows whose usage is not that of Redis, by the reason.
var otherUsage = map[string]string{
	"trivet takes less, more, or says it shorter": "CLIENT|KILL CLIENT|LIST DEBUG LOLWUT REPLCONF SLOWLOG|GET",
	"its options are grouped differently":         "XADD",
}

// valueName matches the name of a value in a usage, which need not be the one that Redis has.
var valueName = regexp.MustCompile(`[a-z][a-z0-9-]*`)

func TestCommandDocsAgreeWithRedis(t *testing.T) {
	real, ours := realRedis(t), dial(t, start(t, Options{}).redis)
	theirs, all := fields(real.value("COMMAND DOCS")), fields(ours.value("COMMAND DOCS"))
	docs := func(of map[string]resp.Value, name string) map[string]resp.Value {
		container, _, nested := strings.Cut(name, "|")
		if nested {
			of = fields(fields(of[container])["subcommands"])
		}
		return fields(of[name])
	}
	for _, r := range sharedRows(t, real) {
		want, got := docs(theirs, r.Full), docs(all, r.Full)
		if got["since"].Str != want["since"].Str && r.Name != "CLIENT|PAUSE" || got["group"].Str != want["group"].Str || got["summary"].Str == "" {
			t.Errorf("%s: since %q, group %q; Redis has %q, %q", r.Name, got["since"].Str, got["group"].Str, want["since"].Str, want["group"].Str)
		}
		if a, b := got["deprecated_since"].Str, want["deprecated_since"].Str; a != b {
			t.Errorf("%s: deprecated since %q, in Redis %q", r.Name, a, b)
		}
		if a, b := keySpecIndexes(got["arguments"]), keySpecIndexes(want["arguments"]); !slices.Equal(a, b) {
			t.Errorf("%s: the keys have the specifications %v, in Redis %v", r.Name, a, b)
		}
		text, redis := notation(readArguments(got["arguments"])), notation(readArguments(want["arguments"]))
		differs := false
		for _, names := range otherUsage {
			differs = differs || slices.Contains(strings.Fields(names), r.Name)
		}
		if (valueName.ReplaceAllString(text, "_") != valueName.ReplaceAllString(redis, "_")) != differs {
			t.Errorf("%s: %q, Redis has %q", r.Name, text, redis)
		}
	}
}

// call returns the fewest words that a usage allows. Each value is another.
func call(args []usage.Argument, n *int) (words []string) {
	for _, a := range args {
		if a.Optional {
			continue
		}
		if a.Token != "" {
			words = append(words, a.Token)
		}
		switch a.Kind {
		case "pure-token":
		case "oneof":
			words = append(words, call(a.Parts[:1], n)...)
		case "block":
			words = append(words, call(a.Parts, n)...)
		default:
			*n++
			if word := fmt.Sprint("v", *n); a.Name == "numkeys" {
				words = append(words, "1")
			} else {
				words = append(words, word)
			}
		}
	}
	return words
}

// Calls whose keys their options decide, and some that are wrong.
var keysAsRedis = strings.Split(strings.TrimSpace(`
set a b get
set a b ex 10
bitfield a get u8 0
bitfield a set u8 0 1
bitfield a overflow wrap incrby u8 0 1
sort a by w_* get p_* store b
sort a
sort_ro a by w_*
georadius a 1 1 1 m store b
georadius a 1 1 1 m storedist b
georadiusbymember a b 1 m
eval x 0
eval x 2 a b c
eval x 3 a
eval x y
zunionstore a 2 b c
zunionstore a 3 b c
zunion 0 a
zinter x a
sintercard 2 a b limit 1
lmpop 2 a b left
blmpop 0 2 a b left
blmpop 0 3 a b left
mset a 1 b 2
msetnx a 1 b 2
xread count 2 streams a b 0 0
xread count 2 block 0
xreadgroup group g c streams a b > >
bitop and a b c
pfmerge a b c
lcs a b
blpop a b c 0
memory usage a samples 0
object help
xinfo stream a full
spublish a b
subscribe a b
ping a
get a b c
get
nosuch a b
client id
client nosuch
`), "\n")

func TestKeysAgreeWithRedis(t *testing.T) {
	real, ours := realRedis(t), dial(t, start(t, Options{}).redis)
	lines := slices.Clone(keysAsRedis)
	for _, r := range sharedRows(t, real) {
		if r.Flags&spec.Container == 0 {
			n := 0
			lines = append(lines, strings.ReplaceAll(r.Full, "|", " ")+" "+strings.Join(call(usage.Parse(r.Usage), &n), " "))
		}
	}
	for _, line := range lines {
		for _, ask := range []string{"COMMAND GETKEYS ", "COMMAND GETKEYSANDFLAGS "} {
			want, got := real.value(ask+line), ours.value(ask+line)
			if a, b := got.Append(nil, resp.Canonical), want.Append(nil, resp.Canonical); !bytes.Equal(a, b) {
				t.Errorf("%s: %q, in Redis %q", ask+line, a, b)
			}
		}
	}
}

func TestCategoriesAgreeWithRedis(t *testing.T) {
	real, ours := realRedis(t), dial(t, start(t, Options{}).redis)
	rows := sharedRows(t, real)
	for _, category := range acl.Categories {
		want, got := real.value("ACL CAT "+category), ours.value("ACL CAT "+category)
		for _, r := range rows {
			is := func(e resp.Value) bool { return e.Str == r.Full }
			if a, b := slices.ContainsFunc(got.Elems, is), slices.ContainsFunc(want.Elems, is); a != b {
				t.Errorf("%s is in @%s: %v, in Redis %v", r.Name, category, a, b)
			}
		}
	}
}
