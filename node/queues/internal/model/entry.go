package model

import (
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/wire"
	"github.com/trivetdb/trivet/resp"
)

// An Entry is all that it takes to make a Queue. A Catalog has tens of thousands, so it is small.
type Entry struct {
	Lib     *Library
	DB      int
	Name    string // with the namespace
	*Layout        // never nil, and never changed
}

// A Layout has the options of a library that change its keys.
type Layout struct {
	Namespace string // the start of all keys, and of the queue's name
	Separator string // Celery's

	Exchange, Binding string // the set and its member that show a Celery queue
}

var UsualLayout = new(Layout)

func InNamespace(namespace string) *Layout {
	if namespace == "" {
		return UsualLayout
	}
	return &Layout{Namespace: namespace}
}

// Named returns entries with the usual layout. A recognizer leaves the library and the database to its caller.
func Named(names ...string) (all []Entry) {
	for _, name := range names {
		all = append(all, Entry{Name: name, Layout: UsualLayout})
	}
	return all
}

// Local returns the name that the application uses.
func (e Entry) Local() string { return e.Name[len(e.Namespace):] }

func (e Entry) ID() string {
	return base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, "%d,%s,%s", e.DB, e.Lib.Name, e.Name))
}

func (e Entry) Less(other Entry) bool {
	if e.Lib != other.Lib {
		return e.Lib.Name < other.Lib.Name
	}
	return e.DB < other.DB || e.DB == other.DB && e.Name < other.Name
}

func (e Entry) Plain() bool { return e.Lib.Plain }

// AllOfNamespace returns the entry that stands for this queue and its siblings.
func (e Entry) AllOfNamespace() Entry {
	return Entry{e.Lib, e.DB, e.Namespace + All, InNamespace(e.Namespace)}
}

func (e Entry) IsAll() bool { return e.Lib.Shared != nil && e.Local() == All }

// Queue returns the queue without its numbers.
func (e Entry) Queue() Queue {
	var q Queue
	if !e.IsAll() {
		q = e.Lib.Queue(e)
	}
	if shared := e.Lib.Shared; shared != nil {
		q.Shared = shared(e.Namespace)
	}
	if e.IsAll() {
		q.Places = q.Shared
	}
	q.ID, q.Library, q.Name, q.Namespace, q.DB, q.Entry = e.ID(), e.Lib.Name, e.Name, e.Namespace, e.DB, e
	return q
}

type QueueID struct {
	DB            int
	Library, Name string
}

// A Finding is a row of QUEUE LIST.
type Finding struct {
	Entry
	Alone bool // no other queue shares its library's places
}

func (f Finding) Row() resp.Value {
	var alone int64
	if f.Alone {
		alone = 1
	}
	return resp.List(resp.Int(int64(f.DB)), resp.Str(f.Lib.Name), resp.Str(f.Name), resp.Str(f.Namespace), resp.Str(f.Separator), resp.Int(alone),
		resp.Str(f.Exchange), resp.Str(f.Binding))
}

// ParseRow leaves it to the caller to find the library by its name, which is "" if the row is invalid.
func ParseRow(row any) (_ Finding, library string) {
	f := wire.Texts(row)
	if len(f) < 8 || !strings.HasPrefix(f[2], f[3]) {
		return Finding{}, ""
	}
	db, _ := strconv.Atoi(f[0])
	return Finding{Entry{DB: db, Name: f[2], Layout: &Layout{f[3], f[4], f[6], f[7]}}, f[5] == "1"}, f[1]
}

// Search returns the queues of the same library that QUEUE LIST finds for a text. Redis has no such list.
func (q *Queue) Search(c *wire.Client, text string) (all []Entry) {
	failure := c.Failure
	v, _ := c.Call("QUEUE", "LIST", "SEARCH", text)
	c.Failure = failure
	if reply, _ := v.([]any); len(reply) >= 3 {
		rows, _ := reply[2].([]any)
		for _, row := range rows {
			if f, library := ParseRow(row); library == q.Library {
				all = append(all, f.Entry)
			}
		}
	}
	return all
}
