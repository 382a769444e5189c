package rq

import (
	"cmp"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A prefix is RQ_KEY_PREFIX and a colon, which begin all keys. Any other than the default is the namespace of its queues,
// so the queue mail is called shop:mail, and its jobs wait at shop:queue:mail.
type prefix string

const defaultPrefix = "rq:"

func prefixOf(e model.Entry) prefix { return prefix(cmp.Or(e.Namespace, defaultPrefix)) }

// key returns the key with some parts.
func (p prefix) key(parts ...string) string { return string(p) + strings.Join(parts, ":") }

func (p prefix) job(id string) string        { return p.key("job", id) }
func (p prefix) dependents(id string) string { return p.key("job", id, "dependents") }

// dependencies returns a key that does have two colons in RQ.
func (p prefix) dependencies(id string) string { return p.key("job", "", id, "dependencies") }

// entry returns the queue that the application calls by a name.
func (p prefix) entry(name string) model.Entry {
	if p == defaultPrefix {
		return model.Entry{Name: name, Layout: model.UsualLayout}
	}
	return model.Entry{Name: string(p) + name, Layout: model.InNamespace(string(p))}
}

// recognizer finds queues in the set PREFIX:queues. Unlike in Sidekiq's set of that name, its members are whole keys.
var recognizer = model.Recognizer{
	Markers: []wire.Pattern{wire.Glob("set", "*:queues")},
	ShownBy: registered, Guess: guess, Claims: isResults,
	Exists: func(c *wire.Client, e model.Entry) (bool, error) {
		p := prefixOf(e)
		return c.IsMember(p.key("queues"), p.key("queue", e.Local()))
	},
}

func registered(c *wire.Client, set string) (all []model.Entry, _ error) {
	p := prefix(strings.TrimSuffix(set, "queues"))
	err := c.Members(set, func(member string) {
		if name, ok := strings.CutPrefix(member, p.key("queue", "")); ok {
			all = append(all, p.entry(name))
		}
	})
	return all, err
}

// guess tries each colon as the end of the prefix, since both that and the name may have colons.
func guess(text string) []model.Entry {
	const mostGuesses = 16
	all := model.Named(text)
	for i := 0; i < len(text) && len(all) < mostGuesses; i++ {
		if text[i] != ':' {
			continue
		}
		p, rest := prefix(text[:i+1]), text[i+1:]
		if name, isKey := strings.CutPrefix(rest, "queue:"); isKey {
			all = append(all, p.entry(name))
			if owner, isHelper := strings.CutSuffix(name, intermediate); isHelper {
				all = append(all, p.entry(owner))
			}
		}
		if p != defaultPrefix {
			all = append(all, p.entry(rest))
		}
	}
	return all
}

// intermediate follows a queue's key in that of the list through which a worker takes its jobs.
const intermediate = ":intermediate"

// isResults reports whether a key is the stream of a job's results. The application may have other keys with the same prefix.
func isResults(c *wire.Client, key string) bool {
	start, id, found := strings.Cut(key, ":results:")
	if !found {
		return false
	}
	p := prefix(start + ":")
	hasQueues, _ := c.Has("set", p.key("queues"))
	hasJob, _ := c.Has("hash", p.job(id))
	return hasQueues && hasJob
}
