package recording

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"sync"
)

// A Case describes a log.
type Case struct {
	Name   string
	Levels Range
	Feed   bool     // it is also played with the replication stream on
	Long   bool     // it is left out of the default run
	Stops  bool     // fsm.ErrNewer is its outcome, and no sign that a release is too old
	Not    []string // releases that are not asked
	Dense  bool     // hash the state after every entry, unlike a recording

	file  string
	lines []line
	parse func() error // parses the lines, once
}

// A Range is the levels from First to Last.
type Range struct{ First, Last int }

func (r Range) has(level int) bool { return r.First <= level && level <= r.Last }

// A line is a step of a case.
type line struct {
	number int
	text   string
	levels Range
	times  int
	tokens []token
}

// A token is a word, or a run of tokens that is repeated.
type token struct {
	plain  string // set if the word is plain text, and so may be a keyword or a separator
	pieces []piece
	typed  bool

	times int
	run   []token
}

// A piece is a part of a word: repeated text, or the count of repeats in at least so many digits.
type piece struct {
	text    string
	times   int
	counter bool
}

// parseCases reads the text of a file.
func parseCases(file, text string) (cases []*Case, err error) {
	for i, s := range strings.Split(text, "\n") {
		switch {
		case s == "" || s[0] == '#':
		case strings.HasPrefix(s, "case "):
			c := &Case{file: file}
			c.parse = sync.OnceValue(c.parseLines)
			cases, err = append(cases, c), c.parseHeader(strings.Fields(s)[1:])
		case len(cases) == 0:
			err = errors.New("a line before the first case")
		default:
			c := cases[len(cases)-1]
			c.lines = append(c.lines, line{number: i + 1, text: s})
		}
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", file, i+1, err)
		}
	}
	return cases, nil
}

func (c *Case) parseHeader(words []string) (err error) {
	if len(words) < 2 {
		return errors.New("a case needs a name and a range of levels")
	}
	for _, option := range words[2:] {
		switch release, ok := strings.CutPrefix(option, "not="); {
		case ok:
			c.Not = append(c.Not, release)
		case option == "feed":
			c.Feed = true
		case option == "stops":
			c.Stops = true
		case option == "long":
			c.Long = true
		default:
			return fmt.Errorf("unknown option %q", option)
		}
	}
	c.Name = words[0]
	c.Levels, err = parseRange(words[1])
	return err
}

var rangeSyntax = regexp.MustCompile(`^\[(\d\d?)(-(\d\d?)?)?\]$`)

func parseRange(s string) (Range, error) {
	m := rangeSyntax.FindStringSubmatch(s)
	if m == nil {
		return Range{}, fmt.Errorf("%q is no range of levels, like [3], [0-3] or [3-]", s)
	}
	first, _ := strconv.Atoi(m[1])
	last, _ := strconv.Atoi(m[3])
	switch m[2] {
	case "":
		last = first
	case "-":
		last = math.MaxInt
	}
	return Range{first, last}, nil
}

func (c *Case) parseLines() error {
	for i := range c.lines {
		if err := c.lines[i].parse(); err != nil {
			return fmt.Errorf("%s:%d: %w", c.file, c.lines[i].number, err)
		}
	}
	return nil
}

func (l *line) parse() (err error) {
	s := l.text
	l.levels, l.times = Range{0, math.MaxInt}, 1
	if s[0] == '[' {
		var levels string
		levels, s, _ = strings.Cut(s, " ")
		if l.levels, err = parseRange(levels); err != nil {
			return err
		}
	}
	p := parser{rest: s}
	if p.take("repeat ") {
		l.times = p.number()
	}
	if l.tokens = p.tokens(); p.rest != "" || len(l.tokens) == 0 {
		p.fail("a command, or the end of the line")
	}
	return p.err
}

// A parser reads the tokens of a line, and keeps the first error.
type parser struct {
	rest string
	err  error
}

func (p *parser) fail(want string) {
	if p.err == nil {
		p.err = fmt.Errorf("want %s at %.20q", want, p.rest)
	}
	p.rest = ""
}

func (p *parser) take(prefix string) (ok bool) {
	p.rest, ok = strings.CutPrefix(p.rest, prefix)
	return ok
}

// number reads digits, which underscores may separate.
func (p *parser) number() int {
	rest := strings.TrimLeft(p.rest, "0123456789_")
	n, err := strconv.Atoi(strings.ReplaceAll(p.rest[:len(p.rest)-len(rest)], "_", ""))
	if err != nil {
		p.fail("a number")
		return 0
	}
	p.rest = rest
	return n
}

// tokens reads to the end of the line or of the run.
func (p *parser) tokens() (tokens []token) {
	for {
		switch p.rest = strings.TrimLeft(p.rest, " "); {
		case p.rest == "" || p.rest[0] == ')':
			return tokens
		case p.take("("):
			times := p.number()
			tokens = append(tokens, token{times: times, run: p.tokens()})
			if !p.take(")") {
				p.fail(`")"`)
			}
		default:
			tokens = append(tokens, p.word())
		}
	}
}

// special are the characters that end plain text.
const special = ` "#^)`

func (p *parser) word() token {
	start := p.rest
	t := token{typed: p.take("~")}
	for p.rest != "" && p.rest[0] != ' ' && p.rest[0] != ')' {
		t.pieces = append(t.pieces, p.piece())
	}
	if text := start[:len(start)-len(p.rest)]; len(t.pieces) == 0 {
		p.fail("a word")
	} else if text == t.pieces[0].text {
		t.plain = text
	}
	return t
}

func (p *parser) piece() piece {
	c := piece{times: 1}
	if quoted, err := strconv.QuotedPrefix(p.rest); err == nil && quoted[0] != '\'' {
		c.text, _ = strconv.Unquote(quoted)
		p.take(quoted)
	} else if c.counter = p.take("#"); !c.counter {
		c.text = p.rest
		if end := strings.IndexAny(p.rest, special); end >= 0 {
			c.text = p.rest[:end]
		}
		if p.take(c.text); c.text == "" {
			p.fail("text")
		}
	}
	if p.take("^") {
		c.times = p.number()
	}
	return c
}

var plainWord = regexp.MustCompile(`^[\w*$+.:/-][\w*$+.:/|-]*$`)

// Quote returns a word as it is written in a case.
func Quote(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return strconv.Quote(word)
}
