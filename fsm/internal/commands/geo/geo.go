package geo

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/zset"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/geo"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

var (
	errGeoUnit        = resp.Err("ERR unsupported unit provided. please use M, KM, FT, MI")
	errGeoRadius      = resp.Err("ERR need numeric radius")
	errGeoNegative    = resp.Err("ERR radius cannot be negative")
	errGeoWidth       = resp.Err("ERR need numeric width")
	errGeoHeight      = resp.Err("ERR need numeric height")
	errGeoNegativeBox = resp.Err("ERR height or width cannot be negative")
	errGeoMember      = resp.Err("ERR could not decode requested zset member")
	errGeoCount       = resp.Err("ERR COUNT must be > 0")
	errGeoAny         = resp.Err("ERR the ANY argument requires COUNT argument")
)

const (
	geoText     = 48  // bytes of a position in a reply
	geoLook     = 40  // steps of computing the distance of a member
	searchChunk = 256 // members that are checked between two checks of the limit
)

// parsePoint reads a longitude and a latitude.
func parsePoint(lon, lat []byte) (p geo.Point, fail resp.Value) {
	var ok1, ok2 bool
	p.Lon, ok1 = zset.ParseScore(lon)
	p.Lat, ok2 = zset.ParseScore(lat)
	switch {
	case !ok1 || !ok2:
		return p, errs.NotFloat
	case p.Lon < -geo.MaxLon || p.Lon > geo.MaxLon || p.Lat < -geo.MaxLat || p.Lat > geo.MaxLat:
		return p, resp.Err(fmt.Sprintf("ERR invalid longitude,latitude pair %s,%s", sixDecimals(p.Lon), sixDecimals(p.Lat)))
	}
	return p, resp.Nil
}

// sixDecimals formats f like C's %f.
func sixDecimals(f float64) string {
	return strings.TrimPrefix(strings.ToLower(strconv.FormatFloat(f, 'f', 6, 64)), "+")
}

// parseUnit returns the length of a unit in meters. A mile has 1609.34 of them, as in
// Redis.
func parseUnit(arg []byte) (meters float64, fail resp.Value) {
	switch {
	case resp.Is(arg, "M"):
		return 1, resp.Nil
	case resp.Is(arg, "KM"):
		return 1000, resp.Nil
	case resp.Is(arg, "FT"):
		return 0.3048, resp.Nil
	case resp.Is(arg, "MI"):
		return 1609.34, resp.Nil
	}
	return 0, errGeoUnit
}

// geoAdd is ZADD with positions as scores.
func geoAdd(tx *exec.Tx, args [][]byte) resp.Value {
	var opt zset.AddOptions
	rest := args[2:]
	for ; len(rest) > 0; rest = rest[1:] {
		flag := opt.Flag(rest[0])
		if flag == nil || flag != &opt.NX && flag != &opt.XX && flag != &opt.CH {
			break
		}
		*flag = true
	}
	if len(rest)%3 != 0 || len(rest) == 0 || opt.NX && opt.XX {
		return errs.Syntax
	}
	tx.ChargeEach(rest, cost.Lookup)
	pairs := make([][]byte, 0, len(rest)/3*2)
	for ; len(rest) > 0; rest = rest[3:] {
		p, fail := parsePoint(rest[0], rest[1])
		if fail.IsError() {
			return fail
		}
		score := geo.CellOf(p, geo.Steps, geo.MaxLat).Bits()
		pairs = append(pairs, strconv.AppendUint(nil, score, 10), rest[2])
	}
	return zset.AddScored(tx, args[1], opt, pairs)
}

// pointOf returns the position of a member.
func pointOf(z *value.SortedSet, member []byte) (geo.Point, bool) {
	score, ok := z.Score(string(member))
	if !ok {
		return geo.Point{}, false
	}
	return geo.CellOfScore(score).Center(), true
}

// distanceReply formats a distance with four decimals, as Redis does.
func distanceReply(d float64) resp.Value { return resp.Str(strconv.FormatFloat(d, 'f', 4, 64)) }

func geoDist(tx *exec.Tx, args [][]byte) resp.Value {
	unit := 1.0
	switch len(args) {
	case 4:
	case 5:
		var fail resp.Value
		if unit, fail = parseUnit(args[4]); fail.IsError() {
			return fail
		}
	default:
		return errs.Syntax
	}
	z, fail := zset.MembersAt(tx, args[1])
	if fail.IsError() {
		return fail
	}
	tx.ChargeEach(args[2:4], 2*cost.Lookup)
	a, ok1 := pointOf(z, args[2])
	b, ok2 := pointOf(z, args[3])
	if !ok1 || !ok2 {
		return resp.Nil
	}
	return distanceReply(a.Distance(b) / unit)
}

// eachPoint replies with show for each member, or none for a missing one. Values is the
// number of values that show returns.
func eachPoint(tx *exec.Tx, args [][]byte, none resp.Value, values int, show func(geo.Point) resp.Value) resp.Value {
	z, fail := zset.MembersAt(tx, args[1])
	if fail.IsError() {
		return fail
	}
	tx.ChargeReply(cost.Times(len(args)-2, values), cost.Times(len(args)-2, geoText))
	tx.ChargeEach(args[2:], cost.Lookup+cost.Insert)
	replies := make([]resp.Value, 0, len(args)-2)
	for _, member := range args[2:] {
		if p, ok := pointOf(z, member); ok {
			replies = append(replies, show(p))
		} else {
			replies = append(replies, none)
		}
	}
	return resp.List(replies...)
}

func geoHash(tx *exec.Tx, args [][]byte) resp.Value {
	return eachPoint(tx, args, resp.Nil, 1, func(p geo.Point) resp.Value { return resp.Str(p.Geohash()) })
}

func geoPos(tx *exec.Tx, args [][]byte) resp.Value {
	return eachPoint(tx, args, resp.Value{Kind: resp.NullArray}, 3, func(p geo.Point) resp.Value { return pointReply(tx, p) })
}

// pointReply shows a position with the fewest digits that identify it, and below level 4 with 17
// decimals.
func pointReply(tx *exec.Tx, p geo.Point) resp.Value {
	if tx.Has(level.ShortGeoDigits) {
		return resp.List(resp.Float(p.Lon), resp.Float(p.Lat))
	}
	return resp.List(degreesReply(p.Lon), degreesReply(p.Lat))
}

// degreesReply formats a number with up to 17 decimals.
func degreesReply(f float64) resp.Value {
	s := strings.TrimRight(strconv.FormatFloat(f, 'f', 17, 64), "0")
	v := resp.Float(f)
	v.Str = strings.TrimSuffix(s, ".")
	return v
}

// A geoHit is a member found by a search.
type geoHit struct {
	value.Item
	point    geo.Point
	distance float64 // in meters
}

// searchShape returns the members in a shape in Redis's order: by cell, then by score. It
// stops at limit, unless that is 0.
//
// The cells around the center cover the shape. The members of a cell have successive
// scores, so each cell is one range of the sorted set, and only what is in there is
// measured.
func searchShape(tx *exec.Tx, z *value.SortedSet, s *geo.Shape, limit int64) (hits []geoHit) {
	for _, cell := range s.Cells() {
		low, high := cell.Scores()
		from, to := z.ScoreRange(value.ScoreBound{Score: float64(low)}, value.ScoreBound{Score: float64(high), Open: true})
		tx.Charge(2 * cost.Lookup)
		for ; from < to; from += searchChunk {
			tx.Charge(min(to-from, searchChunk) * geoLook)
			z.Each(from, min(to, from+searchChunk), false, func(it value.Item) {
				if limit > 0 && int64(len(hits)) >= limit {
					return
				}
				p := geo.CellOfScore(it.Score).Center()
				if d, ok := s.Contains(p); ok {
					tx.Hold(len(it.Member))
					hits = append(hits, geoHit{it, p, d})
				}
			})
			if limit > 0 && int64(len(hits)) >= limit {
				return hits
			}
		}
	}
	return hits
}
