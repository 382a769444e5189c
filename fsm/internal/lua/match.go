package lua

import (
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/internal/lua/native"
	"github.com/trivetdb/trivet/fsm/internal/lua/pattern"
)

// stepsPerCharge is how many steps of a matcher count as one of the run.
const stepsPerCharge = 2

// A matching finds the matches of a pattern in a string, one after the other. The pattern
// has lost its ^, which anchored stands for.
type matching struct {
	*pattern.Matcher
	call     call
	src      string
	anchored bool
}

func (c call) matching(src, pat string) matching {
	c.Pay(2 * callbackCost)
	pat, anchored := strings.CutPrefix(pat, "^")
	return matching{pattern.New(src, pat, 0), c, src, anchored}
}

// at tries the pattern at a position and returns the end of the match, or -1.
func (m matching) at(pos int) (end int) {
	most := (m.call.AtOnce() + 1) * stepsPerCharge
	m.Steps = most
	end, err := m.At(pos)
	if err == pattern.ErrSteps {
		m.call.ChargeTime(-1)
	}
	m.call.ChargeTime((most - m.Steps) / stepsPerCharge)
	m.call.PayTime(positionCost)
	if err != nil {
		m.call.Raise("%v", err)
	}
	return end
}

// next returns the first match at or after a position, or -1.
func (m matching) next(pos int) (start, end int) {
	for ; pos <= len(m.src); pos++ {
		if end := m.at(pos); end >= 0 {
			return pos, end
		}
		if m.anchored {
			break
		}
	}
	return -1, -1
}

// capture returns capture i of a match.
func (m matching) capture(i, start, end int) lua.LValue {
	got, err := m.Capture(i, start, end)
	if err != nil {
		m.call.Raise("%v", err)
	}
	if got.Position > 0 {
		return lua.LNumber(got.Position)
	}
	return m.call.Part(got.Text, len(m.src))
}

// captures returns all captures of a match. If there are none and whole is set, it returns
// the match itself.
func (m matching) captures(start, end int, whole bool) []lua.LValue {
	n := m.Captures()
	if n == 0 && whole {
		n = 1
	}
	m.call.Pay(native.MoveCost * n)
	all := make([]lua.LValue, n)
	for i := range all {
		all[i] = m.capture(i, start, end)
	}
	return all
}

// find is string.find, or string.match if positions is false.
func (c call) find(positions bool) int {
	s, pat := c.Str(1), c.Str(2)
	init := position(c.OptInt(3, 1), len(s)) - 1
	init = min(max(init, 0), len(s))
	c.Pay(matchCost)
	c.PayRead(len(pat))
	start, end := -1, -1
	var all []lua.LValue
	if positions && (lua.LVAsBool(c.Get(4)) || pattern.Plain(pat)) {
		c.ChargeTime((len(s) - init) / native.BytesPerStep)
		if at := strings.Index(s[init:], pat); at >= 0 {
			start, end = init+at, init+at+len(pat)
		}
	} else {
		m := c.matching(s, pat)
		if start, end = m.next(init); start >= 0 {
			all = m.captures(start, end, !positions)
		}
	}
	if start < 0 {
		return c.results(lua.LNil)
	}
	if !positions {
		return c.PushAll(all)
	}
	return c.results(lua.LNumber(start+1), lua.LNumber(end)) + c.PushAll(all)
}

func stringGmatch(c call) int {
	s, pat := c.Str(1), c.Str(2)
	pos := 0
	c.Pay(closureCost + callbackCost + matchCost)
	next := wrap("", func(c call) int {
		c.Pay(matchCost)
		// In gmatch a ^ is no anchor, as in Lua 5.1.
		m := matching{pattern.New(s, pat, 0), c, s, false}
		start, end := m.next(pos)
		if start < 0 {
			pos = len(s) + 1
			return 0
		}
		if pos = end; start == end {
			pos++
		}
		return c.PushAll(m.captures(start, end, true))
	})
	return c.results(c.keeping(next, s, pat))
}

// stringGsub steps past an empty match by one byte, which it copies, so that it comes to
// an end.
func stringGsub(c call) int {
	src, pat := c.Str(1), c.Str(2)
	repl := c.Get(3)
	switch repl.Type() {
	case lua.LTString, lua.LTNumber, lua.LTTable, lua.LTFunction:
	default:
		c.ArgError(3, "string/function/table expected")
	}
	limit := c.OptInt(4, len(src)+1)
	c.PayMade(len(src))
	m := c.matching(src, pat)
	var b strings.Builder
	n, pos := 0, 0
	for n < limit {
		end := m.at(pos)
		if end >= 0 {
			n++
			m.replace(&b, repl, pos, end)
			if b.Len() > c.Longest() {
				c.Raise(native.ErrTooLarge)
			}
		}
		switch {
		case end > pos:
			pos = end
		case pos < len(src):
			b.WriteByte(src[pos])
			pos++
		default:
			pos++
		}
		if pos > len(src) || m.anchored {
			break
		}
	}
	if pos < len(src) {
		b.WriteString(src[pos:])
	}
	c.PushText(b.String())
	return 1 + c.PushNumber(float64(n))
}

// replace writes the replacement of a match.
func (m matching) replace(b *strings.Builder, repl lua.LValue, start, end int) {
	var v lua.LValue
	switch repl := repl.(type) {
	case *lua.LTable:
		key := m.capture(0, start, end)
		m.call.PayKey(key)
		v = m.call.GetTable(repl, key)
	case *lua.LFunction:
		v = m.call.callback(repl, m.captures(start, end, true)...)
	default:
		s, _ := native.Text(repl)
		m.template(b, s, start, end)
		return
	}
	if lua.LVIsFalse(v) {
		b.WriteString(m.src[start:end])
		return
	}
	s, ok := native.Text(v)
	if !ok {
		m.call.Raise("invalid replacement value (a %s)", native.TypeName(v))
	}
	m.call.Charge(len(s) / native.BytesPerStep)
	b.WriteString(s)
}

// template writes a replacement in which %0 stands for the match and %1 to %9 for captures.
func (m matching) template(b *strings.Builder, s string, start, end int) {
	m.call.Charge(1 + len(s)/native.BytesPerStep)
	for i := 0; i < len(s); i++ {
		if s[i] != '%' {
			b.WriteByte(s[i])
			continue
		}
		i++
		switch {
		case i == len(s): // Lua writes the zero after the text
			b.WriteByte(0)
		case s[i] < '0' || s[i] > '9':
			b.WriteByte(s[i])
		case s[i] == '0':
			m.call.Charge((end - start) / native.BytesPerStep)
			b.WriteString(m.src[start:end])
		default:
			t, _ := native.Text(m.capture(int(s[i]-'1'), start, end))
			m.call.Charge(len(t) / native.BytesPerStep)
			b.WriteString(t)
		}
	}
}
