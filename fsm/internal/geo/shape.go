package geo

import (
	"math"

	"github.com/trivetdb/trivet/fsm/internal/calc"
)

// A Shape is a circle or a box around a point.
type Shape struct {
	Center Point
	Unit   float64 // in meters; the sizes below are in units
	Box    bool
	Radius float64
	Width  float64
	Height float64
}

// reach returns the distance in meters to the points farthest from the center.
func (s *Shape) reach() float64 {
	r := s.Radius
	if s.Box {
		w, h := s.Width/2, s.Height/2
		r = math.Sqrt(float64(w*w) + float64(h*h))
	}
	return float64(r * s.Unit)
}

// surely is a factor that outweighs all rounding.
const surely = 1 + 1e-9

// surelyBeyond reports whether two points are so much farther apart than a distance that no rounding matters. So it
// can use Go's trigonometry, which is much faster than that of package calc, but differs between processors.
func surelyBeyond(p, q Point, meters float64) bool {
	lat1, lat2 := radians(p.Lat), radians(q.Lat)
	u, v := math.Sin((lat2-lat1)/2), math.Sin((radians(q.Lon)-radians(p.Lon))/2)
	chord := math.Sqrt(u*u + math.Cos(lat1)*math.Cos(lat2)*v*v) // never longer than the arc
	return 2*earthRadius*chord > meters*1.001+0.001
}

// Contains reports whether a point is in the shape, and how far from its center
// it is, in meters.
func (s *Shape) Contains(p Point) (distance float64, ok bool) {
	if !s.Box {
		radius := float64(s.Radius * s.Unit)
		if latDistance(p.Lat, s.Center.Lat) > float64(radius*surely) || surelyBeyond(s.Center, p, radius) {
			return 0, false
		}
		distance = s.Center.Distance(p)
		return distance, distance <= radius
	}
	if latDistance(p.Lat, s.Center.Lat) > float64(s.Height*s.Unit)/2 {
		return 0, false
	}
	if p.Distance(Point{s.Center.Lon, p.Lat}) > float64(s.Width*s.Unit)/2 {
		return 0, false
	}
	return s.Center.Distance(p), true
}

// bounds returns an area that the shape is in. Degrees of longitude are shorter towards
// the poles, so it measures at the latitude where the shape is farthest from the equator.
func (s *Shape) bounds() Area {
	across, up := s.Radius, s.Radius
	if s.Box {
		across, up = s.Width/2, s.Height/2
	}
	across, up = float64(across*s.Unit), float64(up*s.Unit)
	lat := degrees(up / earthRadius)
	wider := func(lat float64) float64 { return degrees(across / earthRadius / calc.Cos(radians(lat))) }
	c := s.Center
	lon := wider(c.Lat + lat)
	if c.Lat < 0 {
		lon = wider(c.Lat - lat)
	}
	return Area{Point{c.Lon - lon, c.Lat - lat}, Point{c.Lon + lon, c.Lat + lat}}
}

// stepsFor returns in how many bits a coordinate cells are as large as a reach.
func stepsFor(reach, lat float64) int {
	if reach == 0 {
		return Steps
	}
	steps := 1
	for ; reach < maxMercator; reach *= 2 {
		steps++
	}
	steps -= 2
	switch lat = math.Abs(lat); { // cells are narrow near the poles
	case lat > 80:
		steps -= 2
	case lat > 66:
		steps--
	}
	return min(max(steps, 1), Steps)
}

// The cells around one, in the order in which Redis looks into them.
var geoNeighbors = [9]struct{ east, north int }{
	{0, 0}, {0, 1}, {0, -1}, {1, 0}, {-1, 0}, {1, 1}, {-1, 1}, {1, -1}, {-1, -1},
}

// Cells returns the cells that the shape may lie in. The one in the middle is at least as
// large as the reach of the shape, so it and its eight neighbours are enough; those
// beyond the bounds are left out.
func (s *Shape) Cells() []Cell {
	bounds := s.bounds()
	cell := CellOf(s.Center, stepsFor(s.reach(), s.Center.Lat), MaxLat)
	if cell.steps > 1 && !cell.surrounds(bounds) {
		cell = CellOf(s.Center, cell.steps-1, MaxLat)
	}
	var cells []Cell
	area := cell.area()
	for _, n := range geoNeighbors {
		beyond := n.north < 0 && area.low.Lat < bounds.low.Lat || n.north > 0 && area.high.Lat > bounds.high.Lat ||
			n.east < 0 && area.low.Lon < bounds.low.Lon || n.east > 0 && area.high.Lon > bounds.high.Lon
		if cell.steps >= 2 && beyond {
			continue
		}
		// Where cells are very large, those on both sides are the same.
		next := cell.moved(n.east, n.north)
		if len(cells) == 0 || next != cells[len(cells)-1] {
			cells = append(cells, next)
		}
	}
	return cells
}
