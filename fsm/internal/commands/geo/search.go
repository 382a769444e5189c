package geo

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/commands/zset"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/geo"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// A geoQuery has the options of GEOSEARCH, GEORADIUS and similar commands.
type geoQuery struct {
	shape      geo.Shape
	order      int // 1 for nearest first, -1 for farthest first, 0 for none
	count      int64
	any        bool // COUNT ANY: stop at the first hits
	withDist   bool
	withHash   bool
	withCoord  bool
	store      []byte // a key, or nil
	event      string // the notification of STORE
	storeDist  bool   // store distances, not positions
	fromMember bool
	fromPoint  bool
	byRadius   bool
	byBox      bool
}

// A geoSyntax says which options a command takes.
type geoSyntax struct {
	search   bool // those of GEOSEARCH
	store    bool // STORE and STOREDIST with a key
	distFlag bool // STOREDIST alone
	member   bool // a member in place of the position of GEORADIUS
}

// parse reads the options of a command. Z is the sorted set at the key, nil if there is
// none: then FROMMEMBER is not looked up.
func (q *geoQuery) parse(args [][]byte, takes geoSyntax, z *value.SortedSet) (fail resp.Value) {
	for len(args) > 0 {
		used, fail := q.parseFlag(args, takes), resp.Nil
		if used == 0 {
			used, fail = q.parseValue(args, takes)
		}
		if used == 0 && takes.search {
			used, fail = q.parseShape(args, z)
		}
		switch {
		case fail.IsError():
			return fail
		case used == 0:
			return errs.Syntax
		}
		args = args[used:]
	}
	return resp.Nil
}

// parseFlag reads an option without arguments. Like the next two it returns how many words
// it has read.
func (q *geoQuery) parseFlag(args [][]byte, takes geoSyntax) int {
	switch word := args[0]; {
	case resp.Is(word, "WITHDIST"):
		q.withDist = true
	case resp.Is(word, "WITHHASH"):
		q.withHash = true
	case resp.Is(word, "WITHCOORD"):
		q.withCoord = true
	case resp.Is(word, "ANY"):
		q.any = true
	case resp.Is(word, "ASC"):
		q.order = 1
	case resp.Is(word, "DESC"):
		q.order = -1
	case takes.distFlag && resp.Is(word, "STOREDIST"):
		q.storeDist = true
	default:
		return 0
	}
	return 1
}

func (q *geoQuery) parseValue(args [][]byte, takes geoSyntax) (used int, fail resp.Value) {
	if len(args) < 2 {
		return 0, resp.Nil
	}
	switch word := args[0]; {
	case resp.Is(word, "COUNT"):
		q.count, fail = syntax.AtLeast(args[1], 1, errGeoCount)
	case takes.store && resp.Is(word, "STORE"):
		q.store, q.storeDist = args[1], false
	case takes.store && resp.Is(word, "STOREDIST"):
		q.store, q.storeDist = args[1], true
	default:
		return 0, resp.Nil
	}
	return 2, fail
}

func (q *geoQuery) parseShape(args [][]byte, z *value.SortedSet) (used int, fail resp.Value) {
	switch word, left := args[0], len(args)-1; {
	case resp.Is(word, "FROMMEMBER") && left >= 1 && !q.fromPoint:
		q.fromMember = true
		return 2, q.parseMember(args[1], z)
	case resp.Is(word, "FROMLONLAT") && left >= 2 && !q.fromMember:
		q.fromPoint = true
		q.shape.Center, fail = parsePoint(args[1], args[2])
		return 3, fail
	case resp.Is(word, "BYRADIUS") && left >= 2 && !q.byBox:
		q.byRadius = true
		return 3, parseRadius(&q.shape, args[1], args[2])
	case resp.Is(word, "BYBOX") && left >= 3 && !q.byRadius:
		q.byBox = true
		return 4, parseBox(&q.shape, args[1], args[2], args[3])
	}
	return 0, resp.Nil
}

func (q *geoQuery) parseMember(member []byte, z *value.SortedSet) resp.Value {
	if z == nil {
		return resp.Nil
	}
	var ok bool
	if q.shape.Center, ok = pointOf(z, member); !ok {
		return errGeoMember
	}
	return resp.Nil
}

func parseRadius(s *geo.Shape, radius, unit []byte) (fail resp.Value) {
	var ok bool
	if s.Radius, ok = zset.ParseScore(radius); !ok {
		return errGeoRadius
	}
	if s.Radius < 0 {
		return errGeoNegative
	}
	s.Unit, fail = parseUnit(unit)
	return fail
}

func parseBox(s *geo.Shape, width, height, unit []byte) (fail resp.Value) {
	var ok bool
	if s.Width, ok = zset.ParseScore(width); !ok {
		return errGeoWidth
	}
	if s.Height, ok = zset.ParseScore(height); !ok {
		return errGeoHeight
	}
	if s.Width < 0 || s.Height < 0 {
		return errGeoNegativeBox
	}
	s.Box = true
	s.Unit, fail = parseUnit(unit)
	return fail
}

// check reports options that exclude each other.
func (q *geoQuery) check(name []byte, takes geoSyntax) resp.Value {
	q.event = "georadiusstore"
	if takes.search {
		q.event = "geosearchstore"
	}
	with := q.withDist || q.withHash || q.withCoord
	switch {
	case q.store != nil && with && takes.search:
		return errGeoStore("GEOSEARCHSTORE")
	case q.store != nil && with:
		return errGeoStore("STORE option in GEORADIUS")
	case takes.search && !q.fromMember && !q.fromPoint:
		return resp.Err(fmt.Sprintf("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for %s", name))
	case takes.search && !q.byRadius && !q.byBox:
		return resp.Err(fmt.Sprintf("ERR exactly one of BYRADIUS and BYBOX can be specified for %s", name))
	case q.any && q.count == 0:
		return errGeoAny
	}
	return resp.Nil
}

func errGeoStore(what string) resp.Value {
	return resp.Err("ERR " + what + " is not compatible with WITHDIST, WITHHASH and WITHCOORD options")
}

// run runs the query and replies with the hits or stores them.
func (q *geoQuery) run(tx *exec.Tx, z *value.SortedSet) resp.Value {
	if z == nil {
		if q.store != nil {
			return zset.StoreScored(tx, q.event, q.store, nil)
		}
		return resp.List()
	}
	limit := int64(0)
	if q.any {
		limit = q.count
	}
	hits := searchShape(tx, z, &q.shape, limit)
	order := q.order
	if order == 0 && q.count > 0 && !q.any {
		order = 1
	}
	if order != 0 {
		tx.ChargeSort(len(hits), 3*cost.Sort(len(hits), 0)) // hits are large
		slices.SortStableFunc(hits, func(a, b geoHit) int { return order * cmp.Compare(a.distance, b.distance) })
	}
	if q.count > 0 {
		hits = hits[:min(q.count, int64(len(hits)))]
	}
	if q.store != nil {
		return q.keep(tx, hits)
	}
	tx.Release()
	reply := tx.NewReply(len(hits))
	replies := make([]resp.Value, 0, len(hits))
	for i := range hits {
		reply.Take(q.values(), len(hits[i].Member))
		replies = append(replies, q.show(tx, &hits[i]))
	}
	return resp.List(replies...)
}

// keep stores the hits.
func (q *geoQuery) keep(tx *exec.Tx, hits []geoHit) resp.Value {
	tx.Charge(cost.Times(len(hits), cost.Push))
	items := make([]value.Item, 0, len(hits))
	for i := range hits {
		it := hits[i].Item
		if q.storeDist {
			it.Score = hits[i].distance / q.shape.Unit
		}
		items = append(items, it)
	}
	zset.ChargeSort(tx, items)
	slices.SortFunc(items, value.ByOrder)
	return zset.StoreScored(tx, q.event, q.store, items)
}

// values returns the number of values per hit besides the member. A position counts for
// three: a list and its two numbers.
func (q *geoQuery) values() (n int) {
	for _, with := range []bool{q.withDist, q.withHash, q.withCoord, q.withCoord, q.withCoord} {
		if with {
			n++
		}
	}
	if n > 0 {
		n++
	}
	return n
}

func (q *geoQuery) show(tx *exec.Tx, h *geoHit) resp.Value {
	member := resp.Str(h.Member)
	if !q.withDist && !q.withHash && !q.withCoord {
		return member
	}
	parts := []resp.Value{member}
	if q.withDist {
		parts = append(parts, distanceReply(h.distance/q.shape.Unit))
	}
	if q.withHash {
		parts = append(parts, resp.Int(int64(h.Score)))
	}
	if q.withCoord {
		parts = append(parts, pointReply(tx, h.point))
	}
	return resp.List(parts...)
}

// positionsAt returns the sorted set at a key, or nil.
func positionsAt(tx *exec.Tx, key []byte) (*value.SortedSet, resp.Value) {
	tx.Missing(key)
	z, _, fail := exec.View[*value.SortedSet](tx, key, keyspace.ZSet)
	return z, fail
}

func geoSearch(tx *exec.Tx, args [][]byte) resp.Value {
	return searchGeo(tx, args, nil, args[1], args[2:], geoSyntax{search: true})
}

func geoSearchStore(tx *exec.Tx, args [][]byte) resp.Value {
	return searchGeo(tx, args, args[1], args[2], args[3:], geoSyntax{search: true, distFlag: true})
}

func searchGeo(tx *exec.Tx, args [][]byte, store, key []byte, options [][]byte, takes geoSyntax) resp.Value {
	z, fail := positionsAt(tx, key)
	if fail.IsError() {
		return fail
	}
	tx.ChargeEach(options, cost.Lookup/2)
	q := geoQuery{store: store}
	return q.answer(tx, args[0], options, takes, z)
}

// answer reads and checks the options of a command, and runs the query.
func (q *geoQuery) answer(tx *exec.Tx, name []byte, options [][]byte, takes geoSyntax, z *value.SortedSet) resp.Value {
	if fail := q.parse(options, takes, z); fail.IsError() {
		return fail
	}
	if fail := q.check(name, takes); fail.IsError() {
		return fail
	}
	return q.run(tx, z)
}

// geoRadius returns the function of GEORADIUS or a variant. If the key of GEORADIUSBYMEMBER is
// missing, the radius is not checked, as in Redis.
func geoRadius(takes geoSyntax) exec.Func {
	return func(tx *exec.Tx, args [][]byte) resp.Value {
		z, fail := positionsAt(tx, args[1])
		if fail.IsError() {
			return fail
		}
		tx.ChargeEach(args[2:], cost.Lookup/2)
		var q geoQuery
		rest := args[4:] // after the center
		if takes.member {
			rest, fail = args[3:], q.parseMember(args[2], z)
		} else {
			q.shape.Center, fail = parsePoint(args[2], args[3])
		}
		if !fail.IsError() && (z != nil || !takes.member) {
			fail = parseRadius(&q.shape, rest[0], rest[1])
		}
		if fail.IsError() {
			return fail
		}
		return q.answer(tx, args[0], rest[2:], takes, z)
	}
}
