package geo

import (
	"math"

	"github.com/trivetdb/trivet/fsm/internal/calc"
)

// A position is the score of its member: 26 bits each of the latitude and the longitude,
// interleaved, the latitude in the even bits. So places whose first bits are equal lie in
// one cell and have successive scores, and a search near a point is a few ranges of
// the sorted set.
//
// The computation follows Redis step by step, so that scores and distances are the same.
// Products are converted to float64, which keeps processors from fusing them with a sum,
// and functions come from package calc: all machines get the same bits.

const (
	earthRadius = 6372797.560856 // in meters
	maxMercator = 20037726.37
	MaxLon      = 180.0
	MaxLat      = 85.05112878
	Steps       = 26 // bits a coordinate
	perDegree   = math.Pi / 180
)

// A Point is a position in degrees.
type Point struct{ Lon, Lat float64 }

// A Cell is what remains of a position in a number of bits a coordinate.
type Cell struct {
	lon, lat uint32
	steps    int
}

// CellOf returns the cell of a point. The latitude is between -top and top.
func CellOf(p Point, steps int, top float64) Cell {
	size := float64(uint64(1) << steps)
	lat := (p.Lat + top) / (top + top)
	lon := (p.Lon + MaxLon) / (MaxLon + MaxLon)
	return Cell{uint32(uint64(float64(lon * size))), uint32(uint64(float64(lat * size))), steps}
}

// Bits returns the coordinates mixed.
func (c Cell) Bits() uint64 { return spread(c.lat) | spread(c.lon)<<1 }

// spread puts a zero before each bit.
func spread(x uint32) uint64 {
	n := uint64(x)
	n = (n | n<<16) & 0x0000ffff0000ffff
	n = (n | n<<8) & 0x00ff00ff00ff00ff
	n = (n | n<<4) & 0x0f0f0f0f0f0f0f0f
	n = (n | n<<2) & 0x3333333333333333
	return (n | n<<1) & 0x5555555555555555
}

// gather is the way back.
func gather(n uint64) uint32 {
	n &= 0x5555555555555555
	n = (n | n>>1) & 0x3333333333333333
	n = (n | n>>2) & 0x0f0f0f0f0f0f0f0f
	n = (n | n>>4) & 0x00ff00ff00ff00ff
	n = (n | n>>8) & 0x0000ffff0000ffff
	return uint32(n | n>>16)
}

// CellOfScore returns the cell that a score stands for. Any number can be a
// score; those that are no positions become what they do on amd64.
func CellOfScore(score float64) Cell {
	var n uint64
	switch {
	case score >= 1<<64:
	case score >= 1<<63:
		n = uint64(score-1<<63) | 1<<63
	case score >= -(1 << 63):
		n = uint64(int64(score))
	default:
		n = 1 << 63
	}
	return Cell{gather(n >> 1), gather(n), Steps}
}

// moved returns the cell some cells to the east and north. The map has no edge.
func (c Cell) moved(east, north int) Cell {
	mask := uint32(1)<<c.steps - 1
	if east != 0 {
		c.lon = (c.lon + uint32(east)) & mask
	}
	if north != 0 {
		c.lat = (c.lat + uint32(north)) & mask
	}
	return c
}

// Scores returns the lowest score in the cell, and the lowest past it.
func (c Cell) Scores() (from, to uint64) {
	shift := 2 * (Steps - c.steps)
	n := c.Bits()
	return n << shift, (n + 1) << shift
}

// An Area is a part of the map between degrees.
type Area struct{ low, high Point }

func (c Cell) area() Area {
	size := float64(uint64(1) << c.steps)
	at := func(low, width, n float64) float64 { return low + float64(n/size*width) }
	lon, lat := float64(c.lon), float64(c.lat)
	return Area{
		Point{at(-MaxLon, 2*MaxLon, lon), at(-MaxLat, 2*MaxLat, lat)},
		Point{at(-MaxLon, 2*MaxLon, lon+1), at(-MaxLat, 2*MaxLat, lat+1)},
	}
}

// Center returns the point that stands for the cell.
func (c Cell) Center() Point {
	a := c.area()
	return Point{
		min(max((a.low.Lon+a.high.Lon)/2, -MaxLon), MaxLon),
		min(max((a.low.Lat+a.high.Lat)/2, -MaxLat), MaxLat),
	}
}

func radians(degrees float64) float64 { return float64(degrees * perDegree) }
func degrees(radians float64) float64 { return radians / perDegree }

// latDistance returns the distance in meters between two latitudes.
func latDistance(a, b float64) float64 {
	return float64(earthRadius * math.Abs(radians(b)-radians(a)))
}

// Distance returns the distance in meters along the surface of a sphere.
func (p Point) Distance(q Point) float64 {
	v := calc.Sin((radians(q.Lon) - radians(p.Lon)) / 2)
	if v == 0 {
		return latDistance(p.Lat, q.Lat)
	}
	lat1, lat2 := radians(p.Lat), radians(q.Lat)
	u := calc.Sin((lat2 - lat1) / 2)
	cosines := float64(calc.Cos(lat1) * calc.Cos(lat2))
	a := float64(u*u) + float64(float64(cosines*v)*v)
	return float64(2 * earthRadius * calc.Asin(math.Sqrt(min(a, 1))))
}

const geoAlphabet = "0123456789bcdefghjkmnpqrstuvwxyz"

// Geohash returns the usual name of the place, whose latitudes reach the poles.
// Its last letter has only two bits left of 52, and is 0.
func (p Point) Geohash() string {
	n := CellOf(p, Steps, 90).Bits()
	name := make([]byte, 11)
	for i := range 10 {
		name[i] = geoAlphabet[n>>(52-5*(i+1))&31]
	}
	name[10] = geoAlphabet[0]
	return string(name)
}

// surrounds reports whether the cell and those around it hold an area.
func (c Cell) surrounds(a Area) bool {
	return c.moved(0, 1).area().high.Lat >= a.high.Lat && c.moved(0, -1).area().low.Lat <= a.low.Lat &&
		c.moved(1, 0).area().high.Lon >= a.high.Lon && c.moved(-1, 0).area().low.Lon <= a.low.Lon
}
