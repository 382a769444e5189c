package catalog

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/google/btree"

	"github.com/trivetdb/trivet/node/queues/internal/libraries"
	"github.com/trivetdb/trivet/node/queues/internal/libraries/plain"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/payload"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

const (
	maxCatalogBytes = 16 << 20 // of the queues of libraries: about 170,000, or 70,000 of Celery
	entryBytes      = 80       // besides its strings
	maxPlain        = 200      // lists of no known library in a database, and as many streams
)

// An index has the queues that were seen, in the order of a Listing. Nobody tells it when one is gone: a visit
// checks each entry before it uses it.
type index struct {
	entries *btree.BTreeG[model.Entry]
	quotas  map[quotaKey]*quota
	used    map[int]bool // the databases that have had an entry
}

// A quotaKey names the plain lists or streams of a database. The zero value is for all other queues.
type quotaKey struct {
	library *model.Library
	db      int
}

type quota struct {
	used, limit int
	cut         bool // a queue has found no room since the last scan began
}

func newIndex() *index {
	return &index{btree.NewG(32, model.Entry.Less), map[quotaKey]*quota{}, map[int]bool{}}
}

// quotaOf returns the quota that an entry counts toward, and by how much.
func (x *index) quotaOf(e model.Entry) (*quota, int) {
	key, limit, size := quotaKey{}, maxCatalogBytes, entryBytes+len(e.Name)
	if e.Plain() {
		key, limit, size = quotaKey{e.Lib, e.DB}, maxPlain, 1
	} else if e.Layout != model.UsualLayout {
		size += entryBytes + len(e.Exchange) + len(e.Binding)
	}
	if x.quotas[key] == nil {
		x.quotas[key] = &quota{limit: limit}
	}
	return x.quotas[key], size
}

func (x *index) insert(e model.Entry) {
	x.remove(e)
	x.used[e.DB] = true
	q, size := x.quotaOf(e)
	if q.used >= q.limit {
		q.cut = true
		return
	}
	q.used += size
	x.entries.ReplaceOrInsert(e)
}

func (x *index) remove(e model.Entry) {
	if old, found := x.entries.Delete(e); found {
		q, size := x.quotaOf(old)
		q.used -= size
	}
}

// from yields the entries from one on. The loop may change the index.
func (x *index) from(first model.Entry) func(yield func(model.Entry) bool) {
	return func(yield func(model.Entry) bool) { x.entries.Clone().AscendGreaterOrEqual(first, yield) }
}

// start comes before all entries.
var start = model.Entry{Lib: new(model.Library)}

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
func (v *visit) cut() string {
	var kept []string
	for key, q := range v.quotas {
		if q.cut && key.library == nil {
			kept = append(kept, "some of the queues of libraries")
		} else if q.cut && !v.hides(key.db) {
			kept = append(kept, fmt.Sprintf("%d of the %ss in database %d", q.used, key.library.Name, key.db))
		}
	}
	if slices.Sort(kept); kept == nil {
		return ""
	}
	return "The list is truncated: it has only " + strings.Join(kept, ", and ") + "."
}

// A visit is one use of an index, with a connection to the data. After an error its results mean nothing.
type visit struct {
	unrestricted *wire.Client      // nil unless c has only a user's permissions
	hides        func(db int) bool // from that user

	*index
	c   *wire.Client
	err error

	swept    map[*quota]bool
	siblings map[model.QueueID]int // see family
	rankings map[*quota]*ranking
	lengths  map[model.Entry]int64
}

func (x *index) visit(c *wire.Client) *visit {
	return &visit{
		index: x, c: c, hides: func(int) bool { return false }, swept: map[*quota]bool{}, siblings: map[model.QueueID]int{},
		rankings: map[*quota]*ranking{}, lengths: map[model.Entry]int64{},
	}
}

// check keeps an error, unless it is only about one key, which may be anything.
func (v *visit) check(err error) {
	if v.err == nil && wire.Fatal(err) {
		v.err = err
	}
}

// exists reports whether there is a queue that the user may see. If it is gone, it leaves the index.
func (v *visit) exists(e model.Entry) bool {
	if v.err != nil || v.hides(e.DB) {
		return false
	}
	if e.IsAll() {
		if v.family(e) == 0 && !v.c.Restricted && v.err == nil {
			v.remove(e)
		}
		return v.family(e) > 1
	}
	v.c.DB = e.DB
	found, err := e.Lib.Exists(v.c, e)
	if wire.Denied(err) && v.unrestricted != nil && !e.Plain() { // a user who may read the jobs need not have the library's registry
		if _, own := v.c.Call("LLEN", e.Queue().Key); own == nil {
			v.unrestricted.DB = e.DB
			found, err = e.Lib.Exists(v.unrestricted, e)
		}
	}
	if v.check(err); !found && !wire.Denied(err) && v.err == nil {
		v.remove(e)
	}
	return found
}

// family counts the queues that share places with one, itself included, up to two.
func (v *visit) family(of model.Entry) int {
	id := model.QueueID{DB: of.DB, Library: of.Lib.Name, Name: of.Namespace}
	n, known := v.siblings[id]
	if known {
		return n
	}
	var last model.Entry
	for e := range v.from(model.Entry{Lib: of.Lib, DB: of.DB, Name: of.Namespace}) {
		if n == 2 || e.Lib != of.Lib || e.DB != of.DB || !strings.HasPrefix(e.Name, of.Namespace) {
			break
		}
		if e.Namespace == of.Namespace && !e.IsAll() && v.exists(e) {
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
func (v *visit) sharesWithUnlisted(e model.Entry) bool {
	if v.hides(e.DB) {
		return false
	}
	const sample = 20
	if e.Lib.QueueOf == nil {
		return false
	}
	shared, failure := e.Lib.Shared(e.Namespace), v.c.Failure
	defer func() { v.c.Failure = failure }() // the jobs may be too large, or hidden
	for _, s := range slices.Concat(shared[model.Delayed], shared[model.Failed]) {
		for _, first := range []int{0, -sample} {
			jobs, _ := v.c.Texts("ZRANGE", s.Key, first, first+sample-1)
			if slices.ContainsFunc(jobs, func(job string) bool { return cmp.Or(e.Lib.QueueOf(e, job), e.Local()) != e.Local() }) {
				return true
			}
		}
	}
	return false
}

// add adds a queue if there is one, and reports whether there is.
func (v *visit) add(e model.Entry) bool {
	if old, found := v.entries.Get(e); found && (*old.Layout == *e.Layout || old.Exchange != "" && e.Exchange == "") {
		return true
	}
	v.c.DB = e.DB
	found, err := e.Lib.Exists(v.c, e)
	if v.check(err); !found || e.Name == "" {
		return false
	}
	v.makeRoom(e)
	if v.insert(e); e.Lib.Shared != nil {
		v.insert(e.AllOfNamespace())
	}
	return true
}

// makeRoom drops the plain lists or streams that are gone, if there is no room for another, or else one that the new one outranks.
// Pages drop other queues.
func (v *visit) makeRoom(added model.Entry) {
	q, _ := v.quotaOf(added)
	if !added.Plain() || q.used < q.limit {
		return
	}
	if !v.swept[q] {
		v.swept[q] = true
		for _, e := range v.peers(added) {
			v.listed(e)
		}
	}
	if q.used >= q.limit && v.outranks(added) {
		v.remove(v.rankingFor(added).last)
		delete(v.rankings, q)
		q.cut = true
	}
}

// addShown adds the queues of libraries that a key is a marker of, and reports whether there are any.
func (v *visit) addShown(db int, key string) (found bool) {
	for _, l := range libraries.Known {
		if v.c.DB = db; !slices.ContainsFunc(l.Markers, func(p wire.Pattern) bool { return p.Matches(key) }) {
			continue
		}
		shown, err := l.Shown(v.c, key)
		v.check(err)
		for _, e := range shown {
			e.Lib, e.DB = l, db
			found = v.add(e) || found
		}
	}
	return found
}

// addPlain adds a list or stream, unless it is a library's.
func (v *visit) addPlain(n notice) {
	e := model.Entry{Lib: plain.List, DB: n.db, Name: n.key, Layout: model.UsualLayout}
	if n.kind == "stream" {
		e.Lib = plain.Stream
	}
	if q, _ := v.quotaOf(e); v.entries.Has(e) || q.cut && v.swept[q] && q.used >= q.limit && !v.outranks(e) {
		return
	}
	if !v.owned(e, libraries.Known) && !payload.Random.MatchString(e.Name) {
		v.add(e)
	}
}

// owned reports whether a list or stream belongs to a queue of some libraries.
func (v *visit) owned(key model.Entry, by []*model.Library) bool {
	if key.Lib != plain.Leased && (libraries.Owners{}).Of(key.Name) != nil {
		return true
	}
	for _, l := range by {
		v.c.DB = key.DB
		if l.Claims != nil && l.Claims(v.c, key.Name) {
			return true
		}
		for _, e := range l.Guess(key.Name) {
			e.Lib, e.DB = l, key.DB
			if e, found := v.entries.Get(e); found && libraries.Owns(e, key) && v.exists(e) {
				return true
			}
		}
	}
	return false
}

// listed reports whether an entry of the index belongs in a Listing.
func (v *visit) listed(e model.Entry) bool {
	if (e.Plain() || e.Lib == plain.Leased) && v.owned(e, libraries.Known) {
		v.remove(e)
		return false
	}
	return v.exists(e) && (!e.Plain() || !v.owned(e, []*model.Library{plain.Leased})) // a list outlasts its leases
}
