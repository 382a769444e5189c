package quota

import (
	"iter"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/layout"
	"github.com/trivetdb/trivet/fsm/value"
)

// A Queue has the keys that share a limit.
type Queue struct {
	Name   string
	Keys   []string
	Sorted bool // a sorted set among them holds jobs

	// If the keys hold IDs, the jobs are in one hash, or each has a key of Prefix and its ID.
	Hash   string
	Apart  bool
	Prefix string
}

// AddPriorities adds the keys that consist of the first, a separator and a digit.
func (q *Queue) AddPriorities(separator string) {
	for priority := '1'; priority <= '9'; priority++ {
		q.Keys = append(q.Keys, q.Keys[0]+separator+string(priority))
	}
}

// WithoutPriority returns a key without the separator and the digit that it may end with.
func WithoutPriority(key, separator string) string {
	if last := len(key) - 1; last > 0 && key[last] >= '1' && key[last] <= '9' {
		if name, ok := strings.CutSuffix(key[:last], separator); ok {
			return name
		}
	}
	return key
}

// ByLayouts is the Gauge.Find that follows the Layouts. A limit for that queue alone goes before all others.
func ByLayouts(g *Gauge, key string) (Queue, settings.QueueLimit) {
	q, auxiliary := g.queueOf(key)
	at := -1
	if slices.ContainsFunc(g.Rules, func(l settings.QueueLimit) bool { return l.Single }) {
		first, own := layout.LimitName(g.DB, q.Keys[0]), layout.LimitName(g.DB, key)
		g.Charge(len(g.Rules) + 2*len(key))
		at = slices.IndexFunc(g.Rules, func(l settings.QueueLimit) bool { return l.Pattern == first || l.Pattern == own })
	}
	if at < 0 {
		at = slices.IndexFunc(g.Rules, func(l settings.QueueLimit) bool {
			if l.Single || l.Wild && auxiliary {
				return false
			}
			return g.Matches(l, q.Name) || q.Keys[0] != q.Name && g.Matches(l, q.Keys[0])
		})
	}
	if at < 0 {
		return q, settings.QueueLimit{}
	}
	q.Sorted = q.Sorted || !g.Rules[at].Wild // most sorted sets are no queues, but one that a limit names is
	return q, g.Rules[at]
}

// queueOf returns the queue of the first layout that matches a key.
func (g *Gauge) queueOf(key string) (_ Queue, auxiliary bool) {
	g.Charge(len(g.Layouts) * (1 + cost.Read(len(key))))
	for i := range g.Layouts {
		l := &g.Layouts[i]
		for at, separator := range l.Separators {
			first := WithoutPriority(key, separator)
			if first == key {
				continue
			}
			if v, ok := g.match(l, first, l.Separators[at:at+1]); ok {
				return v.queue(l), l.Auxiliary
			}
		}
		if v, ok := g.match(l, key, l.Separators); ok {
			return v.queue(l), l.Auxiliary
		}
	}
	return Queue{Name: key, Keys: []string{key}}, false
}

// match returns the variables with which a key is one of a layout's, and a condition holds.
func (g *Gauge) match(l *layout.Queue, key string, separators []string) (variables, bool) {
	if len(separators) == 0 {
		separators = []string{""}
	}
	for _, template := range l.Keys {
		for v := range solutions(template, key) {
			if len(l.If) == 0 {
				v.separator = separators[0]
				return v, true
			}
			for _, c := range l.If {
				if g.holds(c, &v, separators) {
					return v, true
				}
			}
		}
	}
	return variables{}, false
}

// holds reports whether a condition holds with one of the separators, and leaves that one in v.
func (g *Gauge) holds(c layout.Condition, v *variables, separators []string) bool {
	o := g.Get(v.expand(c.Key))
	if o == nil || c.Member != "" && o.Kind != keyspace.Set {
		return false
	}
	for _, v.separator = range separators {
		member := v.expand(c.Member)
		g.Charge(cost.Lookup + cost.Read(len(member)))
		if c.Member == "" || o.Value().(*value.Set).Has(member) {
			return true
		}
	}
	return false
}

// variables are the values of $1, $2 and $s.
type variables struct{ first, second, separator string }

// solutions yields all variables with which a template expands to a key.
func solutions(template, key string) iter.Seq[variables] {
	return func(yield func(variables) bool) {
		prefix, rest, _ := strings.Cut(template, "$1")
		infix, suffix, both := strings.Cut(rest, "$2")
		if !both {
			suffix = rest
		}
		middle, starts := strings.CutPrefix(key, prefix)
		middle, ends := strings.CutSuffix(middle, suffix)
		if !starts || !ends {
			return
		}
		if !both {
			yield(variables{first: middle})
			return
		}
		for i := range len(middle) + 1 {
			if second, ok := strings.CutPrefix(middle[i:], infix); ok && !yield(variables{first: middle[:i], second: second}) {
				return
			}
		}
	}
}

func (v *variables) expand(template string) string {
	text := make([]byte, 0, 128)
	for {
		literal, rest, _ := strings.Cut(template, "$")
		text = append(text, literal...)
		if rest == "" {
			return string(text)
		}
		switch rest[0] {
		case '1':
			text = append(text, v.first...)
		case '2':
			text = append(text, v.second...)
		case 's':
			text = append(text, v.separator...)
		}
		template = rest[1:]
	}
}

func (v *variables) queue(l *layout.Queue) Queue {
	q := Queue{Name: v.expand(l.Name), Sorted: l.Sorted, Hash: v.expand(l.Hash)}
	for _, template := range l.Keys {
		q.Keys = append(q.Keys, v.expand(template))
	}
	if v.separator != "" {
		q.AddPriorities(v.separator)
	}
	if prefix, ok := strings.CutSuffix(l.Data, "$id"); ok {
		q.Apart, q.Prefix = true, v.expand(prefix)
	}
	return q
}
