// Package grammar draws random Redis commands from a description of their syntax.
//
// Each line of a grammar is a shape. In a shape:
//
//	WORD       stands for itself
//	$name      is drawn anew, also at the end of a word; see [Generator.Draw]
//	(a|b)      is one of the choices
//	[a|b]      is one of them, or nothing
//	{a|b}      is one to four of them
//	<a|b|c>    is some of them in any order, now and then with one twice
//
// A shape that starts with `3x` is drawn three times as often as others. The line `@name = a b "c d"`
// lists the words for $name, which may be quoted as in Go. Lines that start with # are comments.
package grammar

import (
	_ "embed"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

var (
	//go:embed words.txt
	wordLists string
	//go:embed grammar.txt
	dataShapes string
	//go:embed streams.txt
	streamShapes string
)

// A Generator draws commands.
type Generator struct {
	*rand.Rand
	shapes [][]node
	lists  map[string][]string
	db     int // that the commands are for; they use the next one too
	clock  int // of IDs of stream entries
	ttls   int // how many were drawn
}

// New returns a generator of all commands on data, for a client of a database, and of the shapes in
// more. It panics at a line that it cannot read.
func New(seed uint64, db int, more string) *Generator {
	return Only(seed, db, dataShapes+streamShapes+more)
}

// Only is New without the commands on data.
func Only(seed uint64, db int, text string) *Generator {
	g := &Generator{Rand: rand.New(rand.NewPCG(seed, uint64(db))), db: db, lists: map[string][]string{}}
	for line := range strings.Lines(wordLists + text) {
		if err := g.read(strings.TrimSpace(line)); err != nil {
			panic(fmt.Sprintf("grammar: %q: %v", line, err))
		}
	}
	return g
}

// Command draws a command.
func (g *Generator) Command() []string { return g.expand(nil, g.shapes[g.IntN(len(g.shapes))]) }

// Garble returns a command with one mistake in its arguments: one is missing, repeated, misplaced,
// added, replaced by nonsense, or in lower case. Some results are valid all the same.
func (g *Generator) Garble(command []string) []string {
	args := slices.Clone(command)
	if len(args) == 1 {
		return append(args, g.Draw("bad"))
	}
	i, j := 1+g.IntN(len(args)-1), 1+g.IntN(len(args)-1)
	switch g.IntN(9) {
	case 0:
		return args[:i]
	case 1:
		return slices.Delete(args, i, i+1)
	case 2:
		return slices.Insert(args, j+1, args[i])
	case 3:
		return slices.Insert(args, j+1, g.Draw("bad"))
	case 4:
		args[i], args[j] = args[j], args[i]
	case 5:
		args[0], args[i] = strings.ToLower(args[0]), strings.ToLower(args[i])
	default:
		args[i] = g.Draw("bad")
	}
	return args
}

func (g *Generator) expand(args []string, nodes []node) []string {
	for _, n := range nodes {
		if n.word == "" {
			for _, i := range g.choose(n) {
				args = g.expand(args, n.choices[i])
			}
		} else if before, name, _ := strings.Cut(n.word, "$"); name != "" {
			args = append(args, before+g.Draw(name))
		} else {
			args = append(args, n.word)
		}
	}
	return args
}

// choose returns the positions of the choices to expand.
func (g *Generator) choose(n node) (picked []int) {
	count, times := len(n.choices), 1
	switch n.bracket {
	case '[':
		times = min(g.IntN(count+1), 1)
	case '{':
		times += g.IntN(4)
	case '<':
		picked, times = g.Perm(count)[:g.IntN(count+1)], g.IntN(12)/11
	}
	for range times {
		picked = append(picked, g.IntN(count))
	}
	return picked
}

// kinds are the first letters of the keys: a key mostly holds values of its kind.
var kinds = []string{"s", "l", "h", "S", "z", "x", "b", "p", "g"}

// Draw draws a word for a name: a key, a database, a time to live, a stream ID, or a word of a list.
func (g *Generator) Draw(name string) string {
	switch name {
	case "own":
		return fmt.Sprint(g.db)
	case "other":
		return fmt.Sprint(g.db + 1)
	case "k":
		return g.key(kinds[g.IntN(len(kinds))])
	case "s", "l", "h", "S", "z", "x", "b", "p", "g":
		if g.IntN(40) == 0 {
			name = kinds[g.IntN(len(kinds))]
		}
		return g.key(name)
	case "Z": // of one score, as the commands by name need; no other command finds them
		return g.key(name)
	case "newid":
		g.clock += g.IntN(3)
		return fmt.Sprintf("%d-%d", 10+g.clock, 1+g.IntN(3))
	case "open":
		return "(" + g.Draw("id")
	case "seconds", "millis": // more than a day, and far apart, so that no test depends on the clock
		g.ttls++
		ttl := 100_000 + g.ttls*7919%10007*100
		if name == "millis" {
			ttl *= 1000
		}
		return fmt.Sprint(ttl)
	case "id":
		return fmt.Sprintf("%d-%d", max(1, 10+g.clock-g.IntN(30)), g.IntN(4))
	}
	list, ok := g.lists[name]
	if !ok {
		panic("grammar: no words for $" + name)
	}
	return list[g.IntN(len(list))]
}

func (g *Generator) key(kind string) string { return fmt.Sprintf("%s:%d", kind, 1+g.IntN(4)) }
