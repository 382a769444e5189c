package queues

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/google/btree"
)

const (
	maxCatalogBytes = 16 << 20 // of the queues of libraries: about 170,000, or 70,000 of Celery
	entryBytes      = 80       // besides its strings
	maxPlain        = 200      // lists of no known library in a database, and as many streams
)

// An index has the queues that were seen, in the order of a Listing. Nobody tells it when one is gone: a visit
// checks each entry before it uses it.
type index struct {
	entries *btree.BTreeG[entry]
	quotas  map[quotaKey]*quota
}

// A quotaKey names the plain lists or streams of a database. The zero value is for all other queues.
type quotaKey struct {
	library *library
	db      int
}

type quota struct {
	used, limit int
	cut         bool // a queue has found no room since the last scan began
}

func newIndex() *index { return &index{btree.NewG(32, entry.less), map[quotaKey]*quota{}} }

// quotaOf returns the quota that an entry counts toward, and by how much.
func (x *index) quotaOf(e entry) (*quota, int) {
	key, limit, size := quotaKey{}, maxCatalogBytes, entryBytes+len(e.name)
	if e.plain() {
		key, limit, size = quotaKey{e.library, e.db}, maxPlain, 1
	} else if e.layout != usualLayout {
		size += entryBytes + len(e.exchange) + len(e.binding)
	}
	if x.quotas[key] == nil {
		x.quotas[key] = &quota{limit: limit}
	}
	return x.quotas[key], size
}

func (x *index) insert(e entry) {
	x.remove(e)
	q, size := x.quotaOf(e)
	if q.used >= q.limit {
		q.cut = true
		return
	}
	q.used += size
	x.entries.ReplaceOrInsert(e)
}

func (x *index) remove(e entry) {
	if old, found := x.entries.Delete(e); found {
		q, size := x.quotaOf(old)
		q.used -= size
	}
}

// from yields the entries from one on. The loop may change the index.
func (x *index) from(first entry) func(yield func(entry) bool) {
	return func(yield func(entry) bool) { x.entries.Clone().AscendGreaterOrEqual(first, yield) }
}

// start comes before all entries.
var start = entry{library: new(library)}

// hasRoomAgain reports whether queues that were left out would fit now.
func (x *index) hasRoomAgain() bool {
	for _, q := range x.quotas {
		if q.cut && q.used < q.limit/2 {
			return true
		}
	}
	return false
}

// cut says what is left out, or returns "".
func (x *index) cut() string {
	var kept []string
	for key, q := range x.quotas {
		if q.cut && key.library == nil {
			kept = append(kept, "some of the queues of libraries")
		} else if q.cut {
			kept = append(kept, fmt.Sprintf("%d of the %ss in database %d", q.used, key.library.name, key.db))
		}
	}
	if slices.Sort(kept); kept == nil {
		return ""
	}
	return "The list is truncated: it has only " + strings.Join(kept, ", and ") + "."
}

// A visit is one use of an index, with a connection to the data. After an error its results mean nothing.
type visit struct {
	unrestricted *client // nil unless c has only a user's permissions

	*index
	c   *client
	err error

	swept    map[*quota]bool
	siblings map[queueID]int // see family
}

func (x *index) visit(c *client) *visit {
	return &visit{index: x, c: c, swept: map[*quota]bool{}, siblings: map[queueID]int{}}
}

// check keeps an error, unless it is only about one key, which may be anything.
func (v *visit) check(err error) {
	if v.err == nil && failed(err) {
		v.err = err
	}
}

// exists reports whether there is a queue that the user may see. If it is gone, it leaves the index.
func (v *visit) exists(e entry) bool {
	if v.err != nil {
		return false
	}
	if e.isAll() {
		if v.family(e) == 0 && !v.c.restricted && v.err == nil {
			v.remove(e)
		}
		return v.family(e) > 1
	}
	v.c.db = e.db
	found, err := e.library.exists(v.c, e)
	if denied(err) && v.unrestricted != nil && !e.plain() { // a user who may read the jobs need not have the library's registry
		if _, own := v.c.call("LLEN", e.queue().Key); own == nil {
			v.unrestricted.db = e.db
			found, err = e.library.exists(v.unrestricted, e)
		}
	}
	if v.check(err); !found && !denied(err) && v.err == nil {
		v.remove(e)
	}
	return found
}

// family counts the queues that share places with one, itself included, up to two.
func (v *visit) family(of entry) int {
	id := queueID{of.db, of.library.name, of.namespace}
	n, known := v.siblings[id]
	if known {
		return n
	}
	var last entry
	for e := range v.from(entry{library: of.library, db: of.db, name: of.namespace}) {
		if n == 2 || e.library != of.library || e.db != of.db || !strings.HasPrefix(e.name, of.namespace) {
			break
		}
		if e.namespace == of.namespace && !e.isAll() && v.exists(e) {
			n, last = n+1, e
		}
	}
	if n == 1 && v.sharesWithUnlisted(last) {
		n++
	}
	v.siblings[id] = n
	return n
}

// sharesWithUnlisted looks at both ends of the shared sets for a job of another queue. Sidekiq lists a queue only once a job waits in it.
func (v *visit) sharesWithUnlisted(e entry) bool {
	const sample = 20
	if e.library.queueOf == nil {
		return false
	}
	shared, failure := e.library.shared(e.namespace), v.c.failure
	defer func() { v.c.failure = failure }() // the jobs may be too large, or hidden
	for _, s := range slices.Concat(shared[Delayed], shared[Failed]) {
		for _, first := range []int{0, -sample} {
			jobs, _ := v.c.texts("ZRANGE", s.key, first, first+sample-1)
			if slices.ContainsFunc(jobs, func(job string) bool { return cmp.Or(e.library.queueOf(job), e.local()) != e.local() }) {
				return true
			}
		}
	}
	return false
}

// add adds a queue if there is one, and reports whether there is.
func (v *visit) add(e entry) bool {
	if old, found := v.entries.Get(e); found && (*old.layout == *e.layout || old.exchange != "" && e.exchange == "") {
		return true
	}
	v.c.db = e.db
	found, err := e.library.exists(v.c, e)
	if v.check(err); !found || e.name == "" {
		return false
	}
	v.makeRoom(e)
	if v.insert(e); e.library.shared != nil {
		v.insert(e.all())
	}
	return true
}

// makeRoom drops the plain lists or streams that are gone, if there is no room for another. Pages drop other queues.
func (v *visit) makeRoom(like entry) {
	if q, _ := v.quotaOf(like); like.plain() && q.used >= q.limit && !v.swept[q] {
		v.swept[q] = true
		for e := range v.from(entry{library: like.library, db: like.db}) {
			if e.library != like.library || e.db != like.db {
				break
			}
			v.listed(e)
		}
	}
}

// addShown adds the queues of libraries that a key is a sign of, and reports whether there are any.
func (v *visit) addShown(db int, key string) (found bool) {
	for _, l := range libraries {
		if v.c.db = db; !slices.ContainsFunc(l.signs(), func(p pattern) bool { return p.matches(key) }) {
			continue
		}
		shown, err := l.shownBy(v.c, key)
		v.check(err)
		for _, e := range shown {
			e.library, e.db = l, db
			found = v.add(e) || found
		}
	}
	return found
}

// random matches names that programs make up for one result, and which are no queue's.
var random = regexp.MustCompile(`[0-9a-f]{32}|[0-9a-f]{8}-[0-9a-f]{4}-`)

// addPlain adds a list or stream, unless it is a library's.
func (v *visit) addPlain(n notice) {
	e := entry{&plainList, n.db, n.key, usualLayout}
	if n.kind == "stream" {
		e.library = &plainStream
	}
	if q, _ := v.quotaOf(e); q.cut && v.swept[q] && q.used >= q.limit || v.entries.Has(e) {
		return
	}
	if !v.owned(e, libraries) && !random.MatchString(e.name) {
		v.add(e)
	}
}

// owned reports whether a list or stream belongs to a queue of some libraries.
func (v *visit) owned(key entry, by []*library) bool {
	if key.library != leases && (owners{}).of(key.name) != nil {
		return true
	}
	for _, l := range by {
		for _, e := range l.guess(key.name) {
			e.library, e.db = l, key.db
			if e, found := v.entries.Get(e); found && e.owns(key) && v.exists(e) {
				return true
			}
		}
	}
	return false
}

// listed reports whether an entry of the index belongs in a Listing.
func (v *visit) listed(e entry) bool {
	if (e.plain() || e.library == leases) && v.owned(e, libraries) {
		v.remove(e)
		return false
	}
	return v.exists(e) && (!e.plain() || !v.owned(e, []*library{leases})) // a list outlasts its leases
}
