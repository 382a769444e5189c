package grammar

import (
	"fmt"
	"strconv"
	"strings"
)

// A node is a part of a shape: a word, or choices in brackets.
type node struct {
	word    string
	bracket byte // the opening one, if word is empty
	choices [][]node
}

// read adds a line of a grammar.
func (g *Generator) read(line string) error {
	if line == "" || line[0] == '#' {
		return nil
	}
	if line[0] == '@' {
		name, words, _ := strings.Cut(line[1:], " = ")
		return g.readList(name, words)
	}
	weight := 1
	if count, rest, ok := strings.Cut(line, "x "); ok {
		if n, err := strconv.Atoi(count); err == nil {
			weight, line = n, rest
		}
	}
	p := parser{rest: line}
	shape := p.sequence("")
	if p.rest != "" || p.unclosed {
		return fmt.Errorf("the brackets do not match before %q", p.rest)
	}
	for range weight {
		g.shapes = append(g.shapes, shape)
	}
	return nil
}

// readList adds words to a list, which may take several lines.
func (g *Generator) readList(name, words string) error {
	for ; words != ""; words = strings.TrimLeft(words, " ") {
		word, rest, _ := strings.Cut(words, " ")
		if words[0] == '"' || words[0] == '`' {
			quoted, err := strconv.QuotedPrefix(words)
			if err != nil {
				return err
			}
			word, _ = strconv.Unquote(quoted) // QuotedPrefix has checked it
			rest = words[len(quoted):]
		}
		g.lists[name], words = append(g.lists[name], word), rest
	}
	return nil
}

// A parser reads one shape.
type parser struct {
	rest     string
	unclosed bool
}

var closing = map[byte]string{'(': ")", '[': "]", '{': "}", '<': ">"}

// sequence reads nodes up to a | or a closing bracket. A > is a word unless it is the one awaited.
func (p *parser) sequence(awaited string) (all []node) {
	ends := " |)]}" + awaited
	for {
		p.rest = strings.TrimLeft(p.rest, " ")
		end := strings.IndexAny(p.rest+" ", ends)
		switch {
		case end == 0:
			return all
		case closing[p.rest[0]] != "":
			all = append(all, p.brackets())
		default:
			all = append(all, node{word: p.rest[:end]})
			p.rest = p.rest[end:]
		}
	}
}

func (p *parser) brackets() node {
	n := node{bracket: p.rest[0]}
	for more := true; more; more = strings.HasPrefix(p.rest, "|") {
		p.rest = p.rest[1:]
		n.choices = append(n.choices, p.sequence(closing[n.bracket]))
	}
	rest, closed := strings.CutPrefix(p.rest, closing[n.bracket])
	p.rest, p.unclosed = rest, p.unclosed || !closed
	return n
}
