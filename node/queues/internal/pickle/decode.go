package pickle

import (
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"slices"
	"time"
)

const (
	// MaxSize is the most bytes that Decode takes.
	MaxSize = 64 << 10
	// A few bytes can make a value whose parts refer to one another so often that it has no end.
	maxOutput = 4 * MaxSize
	valueSize = 16
	maxDepth  = 64
)

// Decode returns a Python value in terms of JSON, or nil. An instance becomes {"module.Class": [...]}, with its
// arguments, items and state. What follows the pickle is ignored.
func Decode(data string) any {
	defer func() { _ = recover() }() // see machine
	if len(data) > MaxSize {
		return nil
	}
	m := machine{memo: map[uint64]any{}}
	for op, arg := range instructions(data) {
		if op == '.' {
			return new(converter).convert(m.top())
		}
		m.step(op, arg)
	}
	return nil
}

// A converter panics if the result is too large.
type converter struct {
	size int
	path []*object
}

func (c *converter) spend(text string) string {
	if c.size += valueSize + len(text); c.size > maxOutput || len(c.path) > maxDepth {
		panic("too large")
	}
	return text
}

func (c *converter) convert(v any) any {
	switch v := v.(type) {
	case string:
		return c.spend(v)
	case *big.Int:
		return json.Number(c.spend(v.String()))
	case float64:
		if math.IsNaN(v) || math.IsInf(v, 0) {
			return c.spend(fmt.Sprint(v))
		}
	case *object:
		if c.spend(v.class); slices.Contains(c.path, v) {
			return "..."
		}
		c.path = append(c.path, v)
		defer func() { c.path = c.path[:len(c.path)-1] }()
		if v.class == "" {
			return c.items(v)
		}
		return map[string]any{v.class: c.parts(v)}
	}
	c.spend("")
	return v
}

func (c *converter) list(values []any) []any {
	all := []any{}
	for _, v := range values {
		all = append(all, c.convert(v))
	}
	return all
}

func (c *converter) items(o *object) any {
	list := c.list(o.items)
	if !o.dict {
		return list
	}
	all := map[string]any{}
	for pair := range slices.Chunk(list, 2) {
		all[fmt.Sprint(pair[0])] = pair[1]
	}
	return all
}

func (c *converter) parts(o *object) []any {
	all := c.list(o.args)
	if len(o.items) > 0 {
		all = append(all, c.items(o))
	}
	if o.state != nil {
		all = append(all, c.convert(o.state))
	}
	switch o.class {
	case "datetime.date", "datetime.datetime":
		if packed, ok := all[0].(string); ok {
			all[0] = Date(packed)
		}
	case "uuid.UUID":
		state, _ := all[0].(map[string]any)
		if n, ok := new(big.Int).SetString(fmt.Sprint(state["int"]), 10); ok {
			all[0] = uuid(n)
		}
	}
	return all
}

// Date returns the text of the bytes in a pickled date or datetime.
func Date(b string) string {
	layout := map[int]string{4: time.DateOnly, 10: time.DateTime + ".999999"}[len(b)]
	if layout == "" {
		return b
	}
	var n [10]int
	for i := range len(b) {
		n[i] = int(b[i])
	}
	return time.Date(n[0]<<8|n[1], time.Month(n[2]&0x7f), n[3], n[4], n[5], n[6], 1000*(n[7]<<16|n[8]<<8|n[9]), time.UTC).Format(layout)
}
