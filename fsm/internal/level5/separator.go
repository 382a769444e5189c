package level5

import (
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/quota"
	"github.com/trivetdb/trivet/fsm/value"
)

// Celery's option sep may be one of these marks, single or doubled. Only the queue's binding tells whether mail-3 is
// a priority of mail, or another queue.
const marks = ":-_.|/#;,"

// firstList returns the key of a Celery queue with such a separator, given that of a priority. Other keys stay.
func (g finder) firstList(key string) string {
	for n := len(key) - 2; n > 0 && n >= len(key)-3 && strings.IndexByte(marks, key[n]) >= 0; n-- {
		if separator := key[n : len(key)-1]; quota.WithoutPriority(key, separator) != key && g.separator(key[:n]) == separator {
			return key[:n]
		}
	}
	return key
}

// separator returns that of a queue which is bound to its own exchange or the default one, or "".
func (g finder) separator(key string) string {
	const maxPrefix = 64
	for i := range min(len(key), maxPrefix) {
		if i > 0 && strings.IndexByte(marks+"}", key[i-1]) < 0 {
			continue
		}
		for _, exchange := range []string{key[i:], "celery"} {
			if o := g.Get(key[:i] + "_kombu.binding." + exchange); o != nil && o.Kind == keyspace.Set {
				if found := g.separatorIn(o.Value().(*value.Set), exchange, key[i:]); found != "" {
					return found
				}
			}
		}
	}
	return ""
}

func (g finder) separatorIn(bindings *value.Set, exchange, name string) string {
	binds := func(separator string) bool {
		g.Charge(2 * (cost.Lookup + cost.Read(2*len(name))))
		end := separator + separator + name
		return bindings.Has(name+end) || bindings.Has(exchange+end)
	}
	for _, mark := range marks {
		for _, separator := range []string{string(mark), string(mark) + string(mark)} {
			if binds(separator) {
				return separator
			}
		}
	}
	return ""
}
