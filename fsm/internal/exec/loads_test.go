package exec_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
)

// This file draws data, and requests that go through much of them.

// A shape is keys of one type, all with the same elements.
type shape struct {
	group          spec.Group
	keys, elements int // in all, and of each key
	size           int // of an element, in bytes
	fields         int // of a stream's entry
	name           int // bytes that pad the names of keys
	expire         bool
	pending        bool // a stream's entries were delivered
	keep           int  // after the filling, all but each keep-th element are removed
}

// between draws a number on a logarithmic scale.
func between(r *rand.Rand, least, most int) int {
	return int(float64(least) * math.Pow(float64(max(most, least)+1)/float64(least), r.Float64()))
}

func oneOf[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

// drawShape returns up to so many elements, which take up to twice the memory.
func drawShape(r *rand.Rand, memory, most int) shape {
	s := shape{
		group: oneOf(r, spec.String, spec.List, spec.Hash, spec.Set, spec.SortedSet, spec.Stream, spec.Queue),
		size:  between(r, 1, oneOf(r, 64<<10, min(memory/8, 20<<20))), fields: 1, keep: 1, expire: r.IntN(3) == 0, pending: r.IntN(2) == 0,
	}
	if s.name = oneOf(r, 0, 40, 110); s.group == spec.Stream && s.size < 1000 {
		s.fields = between(r, 1, 50)
	}
	total := max(min(between(r, memory*3/4, 2*memory)/(s.size*s.fields), 4*most/(3+s.fields)), 1)
	if s.elements = oneOf(r, total, between(r, 1, total), between(r, 1, min(total, 200)), min(total, 3)); s.group == spec.String {
		s.elements = 1
	}
	if s.keys = total / s.elements; s.elements > 1 && s.group != spec.Queue && r.IntN(3) == 0 {
		s.keep = between(r, 2, min(s.elements, 200))
	}
	return s
}

// A word is an argument. Up to one of its parts varies with the step of a sweep.
type word struct {
	text   string
	varies int // 0, byKey or byElement; the number follows the text
	suffix string
	pad    int // so many bytes follow
}

const (
	byKey = 1 + iota
	byElement
)

// A command has words, the first of which is the name of its row.
type command []word

func words(line string) (c command) {
	for _, text := range strings.Fields(line) {
		c = append(c, word{text: text})
	}
	return c
}

func (c command) String() string {
	var all []string
	for _, w := range c[:min(len(c), 12)] {
		text := w.text + []string{"", "<key>", "<element>"}[w.varies] + w.suffix
		if w.pad > 0 {
			text += fmt.Sprintf("<%d bytes>", w.pad)
		}
		all = append(all, text)
	}
	return strings.Join(all, " ")
}

func (s shape) pad(w word) int {
	if w.varies == byKey {
		return s.name
	}
	return w.pad
}

// at returns the arguments of a step, which goes through the keys first.
func (s shape) at(c command, step int) (args [][]byte) {
	for _, w := range c {
		number := []string{"", strconv.Itoa(step % s.keys), strconv.Itoa(step/s.keys + 1)}[w.varies]
		args = append(args, []byte(w.text+number+w.suffix+strings.Repeat("x", s.pad(w))))
	}
	return args
}

// call is like at, for a script with the variable step.
func (s shape) call(c command) string {
	name, _, _ := strings.Cut(c[0].text, "|")
	args := []string{strconv.Quote(name)}
	for _, w := range c[1:] {
		number := []string{"''", fmt.Sprintf("(step %% %d)", s.keys), fmt.Sprintf("(math.floor(step / %d) + 1)", s.keys)}[w.varies]
		if w.varies == 0 {
			args = append(args, strconv.Quote(w.text))
		} else {
			args = append(args, fmt.Sprintf("%q .. %s .. %q .. string.rep('x', %d)", w.text, number, w.suffix, s.pad(w)))
		}
	}
	return "redis.pcall(" + strings.Join(args, ", ") + ")"
}

var (
	key      = word{text: "key:", varies: byKey}
	otherKey = word{text: "other:", varies: byKey}
	number   = word{varies: byElement}
	entryID  = word{text: "1-", varies: byElement}
)

func (s shape) element() word { return word{varies: byElement, pad: s.size - 1} }

// add returns the command that adds an element.
func (s shape) add() command {
	switch s.group {
	case spec.String:
		return append(words("SET"), key, s.element())
	case spec.List:
		return append(words("RPUSH"), key, s.element())
	case spec.Hash:
		return append(words("HSET"), key, number, s.element())
	case spec.Set:
		return append(words("SADD"), key, s.element())
	case spec.SortedSet:
		return append(words("ZADD"), key, number, s.element())
	case spec.Queue:
		return append(append(words("QUEUE|ADD ADD"), key, s.element()), words("DELAY 99999999")...)
	}
	c := append(words("XADD"), key, entryID)
	for i := range s.fields {
		c = append(c, word{text: fmt.Sprint("f", i)}, s.element())
	}
	return c
}

// remove returns the command that removes an element. A list is cut from its end.
func (s shape) remove() command {
	return map[spec.Group]command{
		spec.List: append(words("RPOP"), key), spec.Hash: append(words("HDEL"), key, number), spec.Stream: append(words("XDEL"), key, entryID),
		spec.Set: append(words("SREM"), key, s.element()), spec.SortedSet: append(words("ZREM"), key, s.element()),
	}[s.group]
}

// drawCommand returns a command of a group with one of the flags, from the syntax in its row. A wide one names many keys.
func (s shape) drawCommand(r *rand.Rand, group spec.Group, flags spec.Flag, wide bool) command {
	for {
		row := oneOf(r, fsm.Commands()...)
		if row.Group != group && (row.Group != spec.Bitmap || group != spec.String) || row.Flags&flags == 0 || row.Flags&(spec.Internal|spec.ClassicOnly) != 0 {
			continue
		}
		c := words(row.Name)
		if _, sub, ok := strings.Cut(row.Name, "|"); ok {
			c = append(c, word{text: sub})
		}
		keys := 1
		if wide && strings.Contains(row.Usage, "key [key ...]") && row.Group != spec.Stream {
			keys = min(s.keys, 5000)
		}
		syntax := strings.Fields(strings.NewReplacer("[", " [ ", "]", " ] ", "<", " < ", ">", " > ").Replace(row.Usage))
		for _, name := range expand(r, &syntax) {
			c = append(c, s.argument(r, row, name, keys)...)
		}
		if row.ArityOK(len(c)) {
			return c
		}
	}
}

// expand reads syntax up to the end of a bracket, and draws among its choices and options. It leaves out repetitions.
func expand(r *rand.Rand, syntax *[]string) []string {
	choices := [][]string{nil}
	for len(*syntax) > 0 {
		token, last := (*syntax)[0], &choices[len(choices)-1]
		switch *syntax = (*syntax)[1:]; token {
		case "]", ">":
			return oneOf(r, choices...)
		case "|":
			choices = append(choices, nil)
		case "[", "<":
			part := expand(r, syntax)
			if token == "<" || !slices.Contains(part, "...") && (r.IntN(4) == 0 || slices.Contains(part, "count") && r.IntN(2) == 0) {
				*last = append(*last, part...)
			}
		default:
			*last = append(*last, oneOf(r, strings.Split(token, "|")...))
		}
	}
	return oneOf(r, choices...)
}

// argument returns what stands for a name in the syntax of a row.
func (s shape) argument(r *rand.Rand, row *fsm.Command, name string, keys int) command {
	ends := map[string][2]string{"start": {"0", "-"}, "stop": {"-1", "+"}, "end": {oneOf(r, "-1", "15"), "+"}, "min": {"0", "-"}, "max": {"99999999", "+"}}
	switch {
	case name == strings.ToUpper(name):
		return words(name)
	case name == "key" && keys > 1:
		var c command
		for i := range keys {
			c = append(c, word{text: fmt.Sprint(key.text, i), pad: s.name})
		}
		return c
	case ends[name] != [2]string{} && (row.Group == spec.Stream || strings.Contains(row.Name, "LEX")):
		return words(ends[name][1])
	case ends[name] != [2]string{}:
		return words(ends[name][0])
	}
	switch name {
	case "key", "source", "src", "key1", "key2":
		return command{key}
	case "destination", "destkey", "dst", "newkey":
		return command{otherKey}
	case "value", "element", "member", "pivot":
		if row.Group == spec.Bitmap {
			return words("1")
		}
		return command{oneOf(r, s.element(), s.element(), number)}
	case "field", "score", "index":
		return command{number}
	case "id":
		if row.Name == "XREADGROUP" {
			return words(oneOf(r, ">", ">", "0"))
		}
		return command{entryID}
	case "numkeys":
		return words(strconv.Itoa(keys))
	case "count", "limit", "threshold":
		if row.Keys.First == 0 && row.Group == spec.Generic {
			return words(strconv.Itoa(s.keys))
		}
		return words(strconv.Itoa(oneOf(r, 1, s.elements/2+1, s.elements)))
	case "offset":
		return words(strconv.Itoa(r.IntN(s.size)))
	case "cursor", "timeout", "min-idle-time":
		return words("0")
	case "pattern":
		return words(oneOf(r, "*", "nothing*"))
	case "seconds", "milliseconds", "unix-time-seconds", "unix-time-milliseconds":
		return words("99999999")
	}
	return words("1")
}

// The ways to send commands.
const (
	once        = "once"
	pipeline    = "in a pipeline"
	transaction = "in a transaction"
	script      = "in a script"
	collecting  = "in a script that keeps the replies"
)

// A sweep runs one or two commands for each of so many steps.
type sweep struct {
	commands []command
	how      string
	steps    int
}

func (s shape) drawSweep(r *rand.Rand, most int) sweep {
	w := sweep{how: oneOf(r, once, pipeline, transaction, script, script, collecting), steps: oneOf(r, s.keys, s.keys*s.elements)}
	flags := oneOf(r, spec.Write, spec.Write, spec.Read)
	if w.how == collecting {
		flags = oneOf(r, spec.Write, spec.Read, spec.Read)
	}
	for _, group := range oneOf(r, []spec.Group{s.group}, []spec.Group{spec.Generic}, []spec.Group{s.group, s.group}, []spec.Group{s.group, spec.Generic}, []spec.Group{s.group, spec.Generic}) {
		w.commands, flags = append(w.commands, s.drawCommand(r, group, flags, w.how == once)), spec.Write
	}
	if w.steps = min(w.steps, most); w.how == once {
		w.steps = 1
	}
	return w
}
