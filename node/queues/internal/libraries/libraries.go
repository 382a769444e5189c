// Package libraries lists the adapters, and tells which library a key or a job belongs to.
package libraries

import (
	"cmp"
	"encoding/base64"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/trivetdb/trivet/node/queues/internal/libraries/asyncio"
	"github.com/trivetdb/trivet/node/queues/internal/libraries/asynq"
	"github.com/trivetdb/trivet/node/queues/internal/libraries/beequeue"
	"github.com/trivetdb/trivet/node/queues/internal/libraries/bullmq"
	"github.com/trivetdb/trivet/node/queues/internal/libraries/celery"
	"github.com/trivetdb/trivet/node/queues/internal/libraries/dramatiq"
	"github.com/trivetdb/trivet/node/queues/internal/libraries/huey"
	"github.com/trivetdb/trivet/node/queues/internal/libraries/laravel"
	"github.com/trivetdb/trivet/node/queues/internal/libraries/plain"
	"github.com/trivetdb/trivet/node/queues/internal/libraries/rq"
	"github.com/trivetdb/trivet/node/queues/internal/libraries/sidekiq"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// Known are the libraries that are recognized by their keys.
var Known = []*model.Library{
	huey.Library, rq.Library, celery.Library, sidekiq.Library, bullmq.Library, bullmq.Bull, beequeue.Library,
	asynq.Library, dramatiq.Library, asyncio.Arq, asyncio.SAQ, asyncio.Taskiq, asyncio.Streaq, laravel.Library,
}

// All also has those for lists and streams of no library.
var All = slices.Concat(Known, []*model.Library{plain.Leased, plain.List, plain.Stream})

// Called returns the library with a name, or nil.
func Called(name string) *model.Library {
	for _, l := range All {
		if l.Name == name {
			return l
		}
	}
	return nil
}

// ParseID returns the entry with an ID, in the usual layout.
func ParseID(id string) (model.Entry, bool) {
	raw, err := base64.RawURLEncoding.DecodeString(id)
	fields := strings.SplitN(string(raw), ",", 3)
	db, dbErr := strconv.ParseUint(fields[0], 10, 16)
	if err != nil || dbErr != nil || len(fields) != 3 || Called(fields[1]) == nil {
		return model.Entry{}, false
	}
	return model.Entry{Lib: Called(fields[1]), DB: int(db), Name: fields[2], Layout: model.UsualLayout}, true
}

func Names() []string {
	var names []string
	for _, l := range All {
		names = append(names, l.Name)
	}
	slices.Sort(names)
	return names
}

// OfJob returns the library whose format a job has, or nil.
func OfJob(job string) *model.Library {
	for _, l := range Known {
		if l.Format != nil && l.Format.Matches(job) {
			return l
		}
	}
	return nil
}

// OfFirst returns the library whose format a queue's first job has. It is nil if there is
// none, or if the user may not read it.
func OfFirst(c *wire.Client, q *model.Queue) *model.Library {
	w := place.Walker{C: c, Place: q.Places[model.Waiting]}
	if first, _ := w.Next(1); len(first) > 0 {
		return OfJob(first[0].Text)
	}
	return nil
}

// Bookkeeping matches the keys without a deadline that idle workers create.
var Bookkeeping = sync.OnceValue(func() *regexp.Regexp {
	var all []string
	for _, l := range Known {
		if l.Bookkeeping != "" {
			all = append(all, l.Bookkeeping)
		}
	}
	return regexp.MustCompile(strings.Join(all, "|"))
})

// Owners knows which keys of a database belong to the queues of libraries.
type Owners struct {
	keys     map[string]*model.Library // where jobs wait, and helpers
	prefixes map[string]*model.Library // each ends with a colon
}

func OwnersOf(db int, all []model.Queue) Owners {
	o := Owners{map[string]*model.Library{}, map[string]*model.Library{}}
	for _, q := range all {
		if q.DB != db || q.Key == "" || q.Plain() {
			continue
		}
		o.keys[q.Key] = q.Lib
		for _, s := range q.Places[model.Waiting] {
			o.keys[cmp.Or(s.Key, q.Key)] = q.Lib
		}
		for _, key := range q.Helpers {
			o.keys[key] = q.Lib
		}
		if q.Prefix != "" {
			o.prefixes[q.Prefix] = q.Lib
		}
	}
	return o
}

// Of returns the library that a key belongs to, or nil.
func (o Owners) Of(key string) *model.Library {
	if l := o.keys[key]; l != nil {
		return l
	}
	for i := range len(key) {
		if key[i] == ':' && o.prefixes[key[:i+1]] != nil {
			return o.prefixes[key[:i+1]]
		}
	}
	for _, l := range Known {
		if l.Owns != nil && l.Owns(key) {
			return l
		}
	}
	return nil
}

// Owns reports whether a list or stream is part of this queue. One with leases is only if this queue's jobs wait in it.
func Owns(e model.Entry, key model.Entry) bool {
	o := OwnersOf(e.DB, []model.Queue{e.Queue()})
	return o.keys[key.Name] != nil || key.Lib != plain.Leased && o.Of(key.Name) != nil
}

// Plain returns a key as a list or stream of no library. The dead jobs of a queue with leases
// have the same order under either name.
func (o Owners) Plain(kind string, db int, key string) model.Queue {
	if kind == "stream" {
		return plain.Stream.Make(db, key)
	}
	q := plain.List.Make(db, key)
	if base, ok := strings.CutSuffix(key, plain.DeadSuffix); ok && o.keys[base] == plain.Leased {
		q.Places = map[model.State]place.Place{model.Waiting: plain.DeadLetters(key)}
	}
	return q
}
