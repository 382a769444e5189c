//go:build pressure && linux

package pressure

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/trivetdb/trivet/fsm/spec"
)

// A word is an argument. Its text may have one variable: {i} for the round, or {k} and {e} for the numbers of
// the round's key and element.
type word struct {
	text    string
	pad     int  // bytes that follow the text
	element bool // a script may put something that it has read in its place
}

var padding = sync.OnceValue(func() string { return text(3 * largestElement) })

// split returns the variable, or 0, and the text around it.
func (w word) split() (before string, variable byte, after string) {
	before, rest, ok := strings.Cut(w.text, "{")
	if !ok {
		return before, 0, ""
	}
	return before, rest[0], rest[2:]
}

func (w word) in(r round) string {
	before, variable, after := w.split()
	if variable != 0 {
		before += strconv.Itoa(r[strings.IndexByte("ike", variable)])
	}
	return before + after + padding()[:w.pad]
}

// lua returns an expression, which needs the table pads.
func (w word) lua() string {
	before, variable, after := w.split()
	code := strconv.Quote(before)
	if variable != 0 {
		code += fmt.Sprintf(" .. %c .. %q", variable, after)
	}
	if w.pad > 0 {
		code += fmt.Sprintf(" .. pads[%d]", w.pad)
	}
	return code
}

// A round has the values of i, k and e.
type round [3]int

// A command is a row of the command table, with arguments.
type command struct {
	*spec.Row
	words    []word
	variadic int // how many of the last words may be repeated
}

func (c command) in(r round) []string {
	args := make([]string, len(c.words))
	for i, w := range c.words {
		args[i] = w.in(r)
	}
	return args
}

func (c command) String() string {
	var texts []string
	for _, w := range c.words {
		if w.pad > 0 {
			w.text += fmt.Sprintf("+%dB", w.pad)
		}
		texts = append(texts, w.text)
	}
	return shorten(strings.Join(texts, " "))
}

// does reports whether a command has any of these uses for a key.
func does(r *spec.Row, use spec.KeyUse) bool {
	if r.Name == "MOVE" { // as in Redis, its row says that it updates the key
		return use&spec.KeyDelete != 0
	}
	return slices.ContainsFunc(r.Uses, func(u spec.KeyUse) bool { return u&use != 0 })
}

// rowsOf returns each family's commands on data. Writes, and reads whose cost grows with the data, are
// there several times.
var rowsOf = sync.OnceValue(func() map[spec.Group][]*spec.Row {
	all := map[spec.Group][]*spec.Row{}
	for _, r := range spec.All() {
		// RESTORE needs a payload, which only DUMP can make.
		if r.Usage == "" || r.Name == "RESTORE" || r.Flags&(spec.Internal|spec.ClassicOnly) != 0 {
			continue
		}
		switch {
		case r.Flags&spec.Write != 0:
			all[r.Group] = append(all[r.Group], r, r, r, r)
		case r.Flags&spec.Read != 0 && r.Flags&spec.Fast == 0 && !strings.Contains(r.Name, "|") && r.Name != "LCS":
			all[r.Group] = append(all[r.Group], r, r, r)
		case r.Flags&spec.Read != 0:
			all[r.Group] = append(all[r.Group], r)
		}
	}
	return all
})

// row draws one of a family's commands that is wanted, or returns nil.
func (d dice) row(family spec.Group, wanted func(*spec.Row) bool) *spec.Row {
	rows := slices.DeleteFunc(slices.Clone(rowsOf()[family]), func(r *spec.Row) bool { return !wanted(r) })
	if len(rows) == 0 {
		return nil
	}
	return pick(d, rows...)
}

// command draws arguments from a row's syntax that fit the shape. Key is the key to work on.
func (d dice) command(r *spec.Row, s *shape, key string) command {
	c := command{Row: r}
	for name := range strings.SplitSeq(r.Name, "|") {
		c.words = append(c.words, word{text: name})
	}
	tokens := strings.Fields(strings.NewReplacer("[", " [ ", "]", " ] ", "<", " < ", ">", " > ").Replace(r.Usage))
	names, _ := d.syntax(tokens)
	for _, name := range names {
		switch {
		case name == strings.ToUpper(name):
			c.words = append(c.words, word{text: name})
		case c.words[len(c.words)-1].text == "BLOCK":
			c.words = append(c.words, word{text: "1"})
		default:
			c.words = append(c.words, d.argument(name, r, s, key))
		}
	}
	if strings.HasSuffix(r.Usage, " ...]") && !strings.Contains(r.Usage, "num") && r.Flags&spec.MovableKeys == 0 && r.Group != spec.Bitmap {
		c.variadic = len(strings.Fields(r.Usage[strings.LastIndex(r.Usage, "["):])) - 1
	}
	return c
}

// syntax draws one way through the tokens of a usage, up to a closing bracket. It repeats nothing.
func (d dice) syntax(tokens []string) (drawn, rest []string) {
	choices := [][]string{nil}
	for len(tokens) > 0 && tokens[0] != "]" && tokens[0] != ">" {
		token, last := tokens[0], &choices[len(choices)-1]
		switch tokens = tokens[1:]; token {
		case "|":
			choices = append(choices, nil)
		case "[", "<":
			inner, after := d.syntax(tokens)
			repeats := tokens[len(tokens)-len(after)-1] == "..."
			if token == "<" || !repeats && d.percent(20) || slices.Contains(inner, "count") && d.percent(50) {
				*last = append(*last, inner...)
			}
			tokens = after[1:]
		case "...":
		default:
			*last = append(*last, pick(d, strings.Split(token, "|")...))
		}
	}
	return pick(d, choices...), tokens
}

// fixedArguments are the choices for arguments that do not depend on the data. Nothing expires during a test.
var fixedArguments = map[string]string{
	"numkeys numfields numids increment decrement weight rank ms tries min-match-len entries-read entries-added": "1",
	"cursor min-idle-time lowerbound bit": "0",
	"db destination-db":                   "1",
	"seconds upperbound":                  "86400",
	"milliseconds":                        "86400000",
	"unix-time-seconds":                   "9999999999",
	"unix-time-milliseconds":              "9999999999999",
	"longitude latitude":                  "0",
	"radius width height":                 "1 40000000",
	"timeout":                             "0.001",
	"digest":                              "0123456789abcdef",
	"encoding":                            "u8",
	"type":                                "hash string",
	"pattern":                             "* * *1 nothing*",
	"by-pattern get-pattern":              "# nosort a:*",
	"group":                               "g g g g{i}",
	"consumer producer-id":                "w w w w{i}",
	"idempotent-id lease":                 "{i}",
	"field":                               "{e} {e} {e} new{i} f00",
	"score":                               "{e} {i} 0",
	"index":                               "{e} 0 -1",
	"last-id lastid max-deleted-id threshold": "{e} 0",
}

// argument draws a value for a name in a row's usage.
func (d dice) argument(name string, r *spec.Row, s *shape, key string) word {
	text := func(choices ...string) word { return word{text: pick(d, choices...)} }
	count := strconv.Itoa(d.portion(s.length, s.elementBytes()))
	if r.Group == spec.Generic && r.Keys.First == 0 {
		count = strconv.Itoa(d.portion(s.keys, 100))
	}
	switch {
	case name == "value" && r.Group == spec.Bitmap:
		return text("1")
	case name == "offset" && s.is(spec.String):
		return text("{i}", strconv.Itoa(d.IntN(s.size)))
	case name == "id" && r.Name == "XADD":
		return text("*")
	case name == "id" && r.Name == "XREADGROUP":
		return text(">", ">", ">", "0")
	case r.Group == spec.Stream && (name == "start" || name == "end"):
		return text(map[string]string{"start": "-", "end": "+"}[name])
	case (name == "min" || name == "max") && strings.Contains(r.Name, "LEX"):
		return text(map[string]string{"min": "-", "max": "+"}[name])
	}
	switch name {
	case "key", "key1", "key2", "source", "sourcekey", "src":
		return text(key)
	case "destination", "destkey", "dst", "newkey":
		return text("copy:{k}", "copy:{i}", "copy")
	case "element", "member", "member1", "member2", "value", "pivot": // one that is stored, a short one, or a new one
		return pick(d, word{"{e}", s.size - 1, true}, word{"new{i}", 0, true}, word{"new{i}", pick(d, s.size, d.size()), true})
	case "id":
		return text("{e}-1", "{e}-1", "0-0")
	case "count", "limit", "len", "num-matches":
		return text(count, count, count, count, "0")
	case "start", "min", "offset":
		return text("0", "0", "0", "{e}")
	case "stop", "end":
		return text("-1", "-1", count)
	case "max":
		return text(strconv.Itoa(s.length), count)
	}
	for names, choices := range fixedArguments {
		if slices.Contains(strings.Fields(names), name) {
			return text(strings.Fields(choices)...)
		}
	}
	panic(fmt.Sprintf("%s has an argument called %s: add it to fixedArguments", r.Name, name))
}
