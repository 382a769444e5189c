package resp

import (
	"encoding/hex"
	"strings"
)

// splitWords splits an inline command into words by Redis's rules: "..." may have escapes, '...'
// only \' for the quote itself, and a closing quote must end the word. It reports whether all
// quotes are closed.
//
// Decoding never makes a word longer, so it is done in place, without an allocation.
func (c *command) splitWords(line []byte) bool {
	for i := 0; ; {
		for i < len(line) && isSpace(line[i]) {
			i++
		}
		if i == len(line) {
			return true
		}
		from := i
		to, next, ok := word(line, i)
		if !ok {
			return false
		}
		c.args = append(c.args, span{from, to})
		i = next
	}
}

// word decodes the word that starts at line[i] in place. It returns the end of the decoded word
// and the position after the original.
func word(line []byte, i int) (to, next int, ok bool) {
	to = i
	for i < len(line) {
		switch ch := line[i]; ch {
		case ' ', '\n', '\r', '\t':
			return to, i, true
		case '"', '\'':
			to, i, ok = quoted(line, to, i+1, ch)
			if !ok || i < len(line) && !isSpace(line[i]) {
				return 0, 0, false
			}
			// A closing quote ends the word, even before \v or \f.
			return to, i, true
		default:
			line[to] = ch
			to++
			i++
		}
	}
	return to, i, true
}

// quoted decodes the text from line[i] to the closing quote, and writes it to line[to] and
// after. It returns the positions after both, and whether the quote was closed.
func quoted(line []byte, to, i int, quote byte) (int, int, bool) {
	for i < len(line) {
		ch := line[i]
		switch {
		case ch == quote:
			return to, i + 1, true
		case ch == '\\' && quote == '"' && i+1 < len(line):
			ch, i = escape(line, i+1)
		case ch == '\\' && i+1 < len(line) && line[i+1] == '\'':
			ch = '\''
			i += 2
		default:
			i++
		}
		line[to] = ch
		to++
	}
	return 0, 0, false
}

// escape decodes the escape whose backslash precedes line[i], and returns the position after it.
func escape(line []byte, i int) (byte, int) {
	if line[i] == 'x' && i+2 < len(line) {
		var b [1]byte
		if _, err := hex.Decode(b[:], line[i+1:i+3]); err == nil {
			return b[0], i + 3
		}
	}
	if at := strings.IndexByte("nrtba", line[i]); at >= 0 {
		return "\n\r\t\b\a"[at], i + 1
	}
	return line[i], i + 1
}

func isSpace(c byte) bool { return c == ' ' || c >= '\t' && c <= '\r' }
