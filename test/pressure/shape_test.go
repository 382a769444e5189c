//go:build pressure && linux

package pressure

import (
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"strings"

	"github.com/trivetdb/trivet/fsm/spec"
)

// dice draws a scenario.
type dice struct{ *rand.Rand }

func (d dice) percent(p int) bool { return d.IntN(100) < p }

// between is uniform.
func (d dice) between(least, most int) int { return least + d.IntN(most-least+1) }

// logScale makes each order of magnitude equally likely.
func (d dice) logScale(least, most int) int {
	most = max(least, most)
	return min(most, int(float64(least)*math.Pow(float64(most+1)/float64(least), d.Float64())))
}

func pick[T any](d dice, choices ...T) T { return choices[d.IntN(len(choices))] }

const largestElement = 20_000_000

// A kind is a type of value. Its Lua arguments use key, the element's number e, and the element x.
type kind struct {
	families    []spec.Group
	length      string // the command that counts a key's elements
	add, remove string
}

var kinds = []*kind{
	{[]spec.Group{spec.String, spec.String, spec.Bitmap}, "EXISTS", `'SET', key, x`, ""},
	{[]spec.Group{spec.List, spec.List, spec.List, spec.Queue}, "LLEN", `'RPUSH', key, x`, `'RPOP', key`},
	{[]spec.Group{spec.Hash}, "HLEN", `'HSET', key, e, x`, `'HDEL', key, e`},
	{[]spec.Group{spec.Set}, "SCARD", `'SADD', key, x`, `'SREM', key, x`},
	{[]spec.Group{spec.SortedSet, spec.SortedSet, spec.SortedSet, spec.SortedSet, spec.Geo}, "ZCARD", `'ZADD', key, e, x`, `'ZREM', key, x`},
	{[]spec.Group{spec.Stream}, "XLEN", `'XADD', key, e .. '-1', 'data', x`, `'XDEL', key, e .. '-1'`},
}

func (k *kind) is(family spec.Group) bool { return k.families[0] == family }

// kind draws a type. Sets are rarer, because queues keep few jobs in them.
func (d dice) kind() *kind {
	if k := pick(d, kinds...); !k.is(spec.Set) {
		return k
	}
	return pick(d, kinds...)
}

// A shape is a set of similar keys. Key k is called prefix:k, and its element e is that number and padding.
type shape struct {
	*kind
	prefix       string
	keys, length int
	size         int // of an element
	grownTo      int // the length of each key before it is cut down
	fields       int // short ones, added to each hash or stream entry
	ttl, pending bool
}

// size draws the size of an element. Small ones are rarer, because it takes long to fill a node with them.
func (d dice) size() int { return d.logScale(pick(d, 1, 1, 1000), largestElement) }

// shape draws keys that have about so many bytes, unless that takes more elements than a node can pin.
func (d dice) shape(prefix string, size, bytes int) *shape {
	s := &shape{kind: d.kind(), prefix: prefix, size: size, ttl: d.percent(25)}
	s.prefix += text(d.IntN(80))
	if len(s.prefix) > 70 { // only names of over 256 bytes are pinned, so few shapes would reach the limit otherwise
		s.prefix += text(190)
	}
	if (s.is(spec.Hash) || s.is(spec.Stream)) && d.percent(60) {
		s.fields = d.between(1, 50)
	}
	if s.is(spec.String) && size > 64<<10 && d.percent(40) { // a string can be a whole structure, such as a bitmap
		s.size = d.between(mib, 3*largestElement)
	}
	s.pending = s.is(spec.Stream) && d.percent(30)
	elements := max(1, min(scaled(1_500_000), bytes/s.elementBytes()))
	s.keys = pick(d, 1, d.logScale(1, elements))
	if s.is(spec.String) || s.is(spec.Hash) && d.percent(70) { // a key for each job
		s.keys = elements
	}
	s.length = elements / s.keys
	if s.grownTo = s.length; s.length > 1 && s.length <= 1000 && s.keys >= 1000 && d.percent(50) {
		s.length = d.logScale(1, s.length/2)
	}
	return s
}

// elementBytes is a rough size of an element in memory.
func (s *shape) elementBytes() int { return s.size + 8*s.fields + 100 }

// luaBytes is what Redis needs beyond the strings to give a script all elements of a key.
func (s *shape) luaBytes() int {
	const perValue = 12 // a third of the reply and the table's slot, since the caller allows for three copies
	if s.is(spec.Stream) {
		return s.length * (8 + 2*s.fields) * perValue
	}
	return s.length * perValue
}

func (s *shape) String() string {
	text := fmt.Sprintf("%d %s keys %s:{k} of %d x %d bytes", s.keys, s.families[0], s.prefix, s.length, s.size)
	for _, detail := range []struct {
		has  bool
		text string
	}{
		{s.grownTo > s.length, fmt.Sprint("cut down from ", s.grownTo)},
		{s.fields > 0, fmt.Sprint(s.fields, " short fields")},
		{s.ttl, "with a TTL"},
		{s.pending, "all pending"},
	} {
		if detail.has {
			text += ", " + detail.text
		}
	}
	return shorten(text)
}

var longName = regexp.MustCompile(`x{3,}`)

// shorten abbreviates the padding in the names of keys.
func shorten(text string) string {
	return longName.ReplaceAllStringFunc(text, func(pad string) string { return fmt.Sprintf("+%dB", len(pad)) })
}

// fill stores the keys until the cluster refuses, checks their number, and returns the shape of what is stored.
func (s shape) fill(c *client) *shape {
	before := int(c.must("DBSIZE").Int)
	done := c.fillUpTo(s.keys*s.grownTo, s.size-1, s.fillCode())
	if done == 0 {
		return &s
	}
	s.keys = (done + s.grownTo - 1) / s.grownTo
	c.expect(before+s.keys, "DBSIZE")
	last := s.length
	if done%s.grownTo != 0 {
		last = done % s.grownTo
	}
	if s.keys == 1 {
		s.length = last
	}
	if s.is(spec.Hash) {
		last += s.fields
	}
	c.expect(last, s.kind.length, s.key(s.keys-1))
	return &s
}

func (s *shape) key(k int) string { return fmt.Sprint(s.prefix, ":", k) }

// fillCode returns the Lua code that adds element i of all.
func (s *shape) fillCode() string {
	var fields, first strings.Builder
	for i := range s.fields {
		fmt.Fprintf(&fields, ", 'f%02d', '21.5'", i)
	}
	add, after := s.add, ""
	switch {
	case s.is(spec.Stream):
		add += fields.String()
		first.WriteString(`redis.call('XGROUP', 'CREATE', key, 'g', 0) `)
	case s.fields > 0:
		fmt.Fprintf(&first, `redis.call('HSET', key%s) `, &fields)
	}
	if s.ttl {
		first.WriteString(`redis.call('EXPIRE', key, 86400) `)
	}
	if s.pending {
		after = `redis.call('XREADGROUP', 'GROUP', 'g', 'w', 'STREAMS', key, '>') `
	}
	if s.grownTo > s.length {
		after += fmt.Sprintf(`if e == %d then for e = %d, e do local x = e .. pad redis.call(%s) end end`, s.grownTo-1, s.length, s.remove)
	}
	return fmt.Sprintf(`local key, e = '%s:' .. math.floor(i / %d), i %% %[2]d local x = e .. pad redis.call(%s) if e == 0 then %s end %s`,
		s.prefix, s.grownTo, add, &first, after)
}

// portion draws how many of so many things a request handles: all, any number, or about as many as one
// request has memory for.
func (d dice) portion(all, bytesEach int) int {
	near := memory() / 100 * d.between(18, 45) / bytesEach
	return max(1, min(all, pick(d, all, all, all, d.logScale(1, all), near, near)))
}
