package catalog

import (
	"cmp"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/model"
)

// maxMeasured limits the lengths that one visit reads, since a database may have millions of lists.
const maxMeasured = 2000

// A ranking decides which plain lists or streams of a database stay in the index when there is no room for all.
// Applications make up many names from one pattern, such as one for each second or each user, and those are seldom queues.
type ranking struct {
	shapes, parents map[string]int // how many of the listed names have each
	last            model.Entry    // the first to be left out
	lastRank        rank
}

// A rank is higher for a list that looks more like a queue.
type rank struct {
	sameShape, sameParent int // other listed names
	length                int64
}

func (r rank) compareNames(other rank) int {
	return cmp.Or(cmp.Compare(other.sameShape, r.sameShape), cmp.Compare(other.sameParent, r.sameParent))
}

func (r rank) compare(other rank) int {
	return cmp.Or(r.compareNames(other), cmp.Compare(r.length, other.length))
}

// shapeOf returns a name without its digits.
func shapeOf(name string) string {
	return strings.Map(func(r rune) rune {
		if r >= '0' && r <= '9' {
			return -1
		}
		return r
	}, name)
}

// parentOf returns a name without its last part.
func parentOf(name string) string { return name[:strings.LastIndexAny(name, ":./|_-")+1] }

// peers returns the entries that share a plain one's quota.
func (x *index) peers(of model.Entry) (all []model.Entry) {
	for e := range x.from(model.Entry{Lib: of.Lib, DB: of.DB}) {
		if e.Lib != of.Lib || e.DB != of.DB {
			break
		}
		all = append(all, e)
	}
	return all
}

// rankingFor returns that of a full quota. It is valid until an entry is replaced.
func (v *visit) rankingFor(like model.Entry) *ranking {
	q, _ := v.quotaOf(like)
	if known := v.rankings[q]; known != nil {
		return known
	}
	r := &ranking{shapes: map[string]int{}, parents: map[string]int{}}
	peers := v.peers(like)
	for _, e := range peers {
		r.shapes[shapeOf(e.Name)]++
		r.parents[parentOf(e.Name)]++
	}
	ranks := make([]rank, len(peers))
	for i, e := range peers {
		ranks[i] = rank{r.shapes[shapeOf(e.Name)] - 1, r.parents[parentOf(e.Name)] - 1, v.length(e)}
	}
	r.lastRank = slices.MinFunc(ranks, rank.compare)
	r.last = peers[slices.Index(ranks, r.lastRank)]
	v.rankings[q] = r
	return r
}

// outranks reports whether a list or stream should replace the last one of its full quota.
func (v *visit) outranks(e model.Entry) bool {
	r := v.rankingFor(e)
	shape, parent := shapeOf(e.Name), parentOf(e.Name)
	own := rank{sameShape: r.shapes[shape], sameParent: r.parents[parent]}
	if shape == shapeOf(r.last.Name) {
		own.sameShape--
	}
	if parent == parentOf(r.last.Name) {
		own.sameParent--
	}
	if order := own.compareNames(r.lastRank); order != 0 {
		return order > 0
	}
	_, measured := v.lengths[e]
	return (measured || len(v.lengths) < maxMeasured) && v.length(e) > r.lastRank.length
}

// length is 0 for a key that the user may not read.
func (v *visit) length(e model.Entry) int64 {
	if n, known := v.lengths[e]; known {
		return n
	}
	v.c.DB = e.DB
	n, err := v.c.Length(e.Name)
	v.check(err)
	v.lengths[e] = n
	return n
}
