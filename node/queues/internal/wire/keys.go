package wire

import (
	"cmp"
	"errors"
	"slices"
	"strings"
)

// A Pattern matches keys of one type.
type Pattern struct{ Kind, Prefix, Suffix, infix string }

// Glob returns the pattern for a form with one asterisk, or with one at each end.
func Glob(kind, form string) Pattern {
	parts := strings.Split(form, "*")
	if len(parts) == 3 {
		return Pattern{Kind: kind, infix: parts[1]}
	}
	return Pattern{Kind: kind, Prefix: parts[0], Suffix: parts[1]}
}

func (p *Pattern) Matches(key string) bool {
	return len(key) >= len(p.Prefix)+len(p.Suffix) && strings.HasSuffix(key, p.Suffix) && strings.HasPrefix(key, p.Prefix) &&
		(p.infix == "" || strings.Contains(key, p.infix))
}

// Has reports whether a key has a type.
func (c *Client) Has(kind, key string) (bool, error) {
	found, err := c.Text("TYPE", key)
	return found == kind, err
}

// HasAny reports whether there is a key for a name in one of the patterns.
func (c *Client) HasAny(name string, patterns ...Pattern) (_ bool, failure error) {
	for _, p := range patterns {
		found, err := c.Has(p.Kind, p.Prefix+name+p.Suffix)
		if found {
			return true, nil
		}
		failure = cmp.Or(failure, err)
	}
	return false, failure
}

func (c *Client) HasField(key, field string) bool {
	n, err := c.Integer("HEXISTS", key, field)
	return err == nil && n == 1
}

func (c *Client) IsMember(set, member string) (bool, error) {
	n, err := c.Integer("SISMEMBER", set, member)
	return n == 1, err
}

// Lengths are the commands for the number of elements, by type.
var Lengths = map[string]string{"list": "LLEN", "set": "SCARD", "hash": "HLEN", "zset": "ZCARD", "stream": "XLEN"}

func (c *Client) Length(key string) (int64, error) {
	kind, err := c.Text("TYPE", key)
	command := Lengths[kind]
	if err != nil || command == "" {
		return 0, err
	}
	return c.Integer(command, key)
}

// Drained reports whether the node remembers that jobs have left a key. Some libraries have no key at all while their workers keep up.
func (c *Client) Drained(key string) bool {
	removed, _ := c.queueInfo(key)["removed"].(int64)
	return removed > 0
}

// Paused reports whether QUEUE PAUSE has paused a key.
func (c *Client) Paused(key string) bool { return c.queueInfo(key)["paused"] != nil }

func (c *Client) queueInfo(key string) map[string]any {
	failure := c.Failure
	v, _ := c.Call("QUEUE", "INFO", key) // Redis has no such command
	c.Failure = failure
	return Pairs(v)
}

// ErrEnough ends a call of pages early.
var ErrEnough = errors.New("enough")

// Pages runs a command such as SCAN, whose cursor is 0, to its end. It calls f with each element, until that fails.
func (c *Client) Pages(command []any, f func(element string) error) error {
	for at := slices.Index(command, 0); ; {
		v, err := c.Call(command...)
		next, elements := Page(v)
		for i := 0; i < len(elements) && err == nil; i++ {
			err = f(elements[i])
		}
		if err == ErrEnough {
			return nil
		}
		if err != nil || next == "0" || next == "" {
			return err
		}
		command = slices.Replace(slices.Clone(command), at, at+1, any(next))
	}
}

// EachKey calls f with the keys that match a pattern, until it fails.
func (c *Client) EachKey(pattern string, f func(key string) error) error {
	return c.Pages([]any{"SCAN", 0, "MATCH", pattern, "COUNT", 1000}, f)
}

// Members calls f with those of a set, or with more than a catalog has room for.
func (c *Client) Members(set string, f func(member string)) error {
	const mostBytes, memberBytes = 32 << 20, 80
	size := 0
	return c.Pages([]any{"SSCAN", set, 0, "COUNT", 1000}, func(member string) error {
		f(member)
		size += memberBytes + len(member)
		if size >= mostBytes {
			return ErrEnough
		}
		return nil
	})
}

var GlobEscapes = strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`)
