// Package usage reads the arguments of a command out of its usage, the text that HELP and
// the documentation show, for COMMAND DOCS. A test in package server checks that all usages
// of the command table are read back as they are written.
package usage

import (
	"slices"
	"strings"

	"github.com/trivetdb/trivet/resp"
)

// An Argument is a part of a command's usage, as COMMAND DOCS describes it.
type Argument struct {
	Name         string
	Kind         string // "pure-token" is a word that stands for itself; "oneof" and "block" have parts
	Token        string // the word, or the word ahead of a value
	Optional     bool
	Multiple     bool
	TokenRepeats bool // where the argument is repeated, the token is, too
	KeySpec      int  // which of the command's key specifications finds a key, from 1; see NumberKeys
	Parts        []Argument
}

// A parser holds the words that are left.
type parser struct{ words []string }

// Parse reads a usage; see fsm.Facts for the notation.
func Parse(usage string) []Argument {
	spaced := strings.NewReplacer("[", " [ ", "]", " ] ", "<", " < ", ">", " > ").Replace(usage)
	p := parser{strings.Fields(spaced)}
	args, _ := p.choice()
	return args
}

// next takes the next word; "" means that there is none.
func (p *parser) next() string {
	if len(p.words) == 0 {
		return ""
	}
	word := p.words[0]
	p.words = p.words[1:]
	return word
}

// choice reads to the end of a bracket, or of the usage. Again says that it ended with
// "...".
func (p *parser) choice() (args []Argument, again bool) {
	args, again, end := p.sequence()
	if end != "|" {
		return args, again
	}
	one := Argument{Kind: "oneof", Parts: []Argument{block(args)}}
	for end == "|" {
		args, _, end = p.sequence()
		one.Parts = append(one.Parts, block(args))
	}
	one.Name = one.Parts[0].Name
	return []Argument{one}, false
}

// sequence reads arguments up to a bar, a closing bracket or the end, which it returns. Again
// says that there was "...".
func (p *parser) sequence() (args []Argument, again bool, end string) {
	for {
		switch word := p.next(); word {
		case "", "]", ">", "|":
			return args, again, word
		case "...":
			again = true
		case "<":
			inner, _ := p.choice()
			args = follow(args, block(inner))
		case "[":
			inner, more := p.choice()
			args = optional(args, inner, more)
		default:
			args = follow(args, parseWord(word))
		}
	}
}

// follow appends an argument. A value takes the token before it along.
func follow(args []Argument, a Argument) []Argument {
	if last := len(args) - 1; last >= 0 && a.Kind != "pure-token" && a.Token == "" {
		if t := args[last]; t.Kind == "pure-token" && !t.Optional {
			a.Token = t.Token
			return append(args[:last], a)
		}
	}
	return append(args, a)
}

// optional adds what is in brackets. If it repeats what precedes it, that may come several
// times.
func optional(args, inner []Argument, again bool) []Argument {
	from := len(args) - len(inner)
	if again && from >= 0 && slices.EqualFunc(args[from:], inner, repeats) {
		unit := block(slices.Clone(args[from:]))
		unit.Multiple, unit.TokenRepeats = true, len(inner) == 1 && inner[0].Token != ""
		return append(args[:from], unit)
	}
	if again {
		inner[len(inner)-1].Multiple = true
	}
	a := block(inner)
	a.Optional = true
	return append(args, a)
}

// repeats reports whether b is the same as a, with or without its token.
func repeats(a, b Argument) bool {
	return a.Name == b.Name && a.Kind == b.Kind && (b.Token == a.Token || b.Token == "")
}

// block makes one argument of several.
func block(args []Argument) Argument {
	if len(args) == 1 {
		return args[0]
	}
	return Argument{Name: args[0].Name, Kind: "block", Parts: args}
}

// parseWord reads a token, a value, or several with | between them.
func parseWord(word string) Argument {
	if ways := strings.Split(word, "|"); len(ways) > 1 {
		one := Argument{Kind: "oneof"}
		for _, way := range ways {
			one.Parts = append(one.Parts, parseWord(way))
		}
		one.Name = one.Parts[0].Name
		return one
	}
	if word == strings.ToUpper(word) {
		return Argument{Name: strings.ToLower(word), Kind: "pure-token", Token: word}
	}
	return Argument{Name: word, Kind: kindOf(word)}
}

// kinds are the types of values by their names. Others are strings, or differ from command
// to command.
var kinds = map[string][]string{
	"key":     strings.Fields("destination destkey dst key key1 key2 newkey source sourcekey src"),
	"pattern": {"pattern", "by-pattern", "get-pattern"},
	"double":  strings.Fields("height latitude longitude radius score timeout width"),
	"integer": strings.Fields(`bit bits client-id count cursor db decrement destination-db entries-added entries-read frequency index
		index1 index2 len limit milliseconds min-match-len ms num-matches numfields numkeys numlocal numreplicas offset port protover
		rank seconds slot ttl version weight`),
}

func kindOf(name string) string {
	for kind, names := range kinds {
		if slices.Contains(names, name) {
			return kind
		}
	}
	if strings.HasPrefix(name, "unix-time") {
		return "unix-time"
	}
	return "string"
}

// NumberKeys gives the keys among the arguments the command's key specifications, in order. The last
// specification finds all further keys, and the last of several keys: SORT has one for patterns before it.
func NumberKeys(args []Argument, specs int) {
	keys := keysIn(args)
	for i, key := range keys {
		key.KeySpec = min(i+1, specs)
	}
	if len(keys) > 1 {
		keys[len(keys)-1].KeySpec = specs
	}
}

func keysIn(args []Argument) (keys []*Argument) {
	for i := range args {
		if args[i].Kind == "key" {
			keys = append(keys, &args[i])
		}
		keys = append(keys, keysIn(args[i].Parts)...)
	}
	return keys
}

// Describe returns the arguments as COMMAND DOCS has them.
func Describe(args []Argument) resp.Value {
	list := resp.List()
	for _, a := range args {
		list.Elems = append(list.Elems, a.describe())
	}
	return list
}

func (a *Argument) describe() resp.Value {
	d := resp.Dict(resp.Str("name"), resp.Str(a.Name), resp.Str("type"), resp.Str(a.Kind))
	add := func(ok bool, field string, v resp.Value) {
		if ok {
			d.Elems = append(d.Elems, resp.Str(field), v)
		}
	}
	add(a.Parts == nil, "display_text", resp.Str(a.Name))
	add(a.KeySpec > 0, "key_spec_index", resp.Int(int64(a.KeySpec-1)))
	add(a.Token != "", "token", resp.Str(a.Token))
	flags := resp.Value{Kind: resp.Set}
	for _, f := range []struct {
		set  bool
		name string
	}{{a.Optional, "optional"}, {a.Multiple, "multiple"}, {a.TokenRepeats, "multiple_token"}} {
		if f.set {
			flags.Elems = append(flags.Elems, resp.Status(f.name))
		}
	}
	add(flags.Elems != nil, "flags", flags)
	add(a.Parts != nil, "arguments", Describe(a.Parts))
	return d
}
