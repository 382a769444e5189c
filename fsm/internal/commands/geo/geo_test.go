package geo

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/geo"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/test/random"
)

func randomPoint(g *rand.Rand) geo.Point {
	p := geo.Point{Lon: g.Float64()*360 - 180, Lat: (2*g.Float64() - 1) * geo.MaxLat}
	if g.IntN(2) == 0 { // many that are close to one another
		p = geo.Point{Lon: 13 + g.Float64(), Lat: 38 + g.Float64()}
	}
	return p
}

// A point and the center of its cell are less than a meter apart.
func TestGeoCells(t *testing.T) {
	g := random.New(t)
	for range 20_000 {
		p := randomPoint(g)
		c := geo.CellOf(p, geo.Steps, geo.MaxLat)
		if back := geo.CellOfScore(float64(c.Bits())); back != c {
			t.Fatalf("%+v: %+v became %+v", p, c, back)
		}
		if d := p.Distance(c.Center()); d > 1 {
			t.Fatalf("%+v is %v meters from the center of its cell", p, d)
		}
	}
	for _, score := range []float64{-1, 1e300, math.Inf(1), math.Inf(-1), 1 << 63, 1 << 62, 0.5} {
		if p := geo.CellOfScore(score).Center(); math.Abs(p.Lon) > geo.MaxLon || math.Abs(p.Lat) > geo.MaxLat {
			t.Errorf("the score %v is at %+v", score, p)
		}
	}
}

// A search finds what a look at all members finds.
func TestGeoSearch(t *testing.T) {
	g := random.New(t)
	z := value.NewSortedSet(0)
	for i := range 2000 {
		z.Put(fmt.Sprint(i), float64(geo.CellOf(randomPoint(g), geo.Steps, geo.MaxLat).Bits()))
	}
	for range random.Size(300, 2000) {
		s := geo.Shape{Center: randomPoint(g), Unit: 1, Radius: 10 * math.Pow(10, 5.3*g.Float64())}
		if math.Abs(s.Center.Lat) > 60 {
			continue // shapes around a pole are not found whole, as in Redis
		}
		if s.Box = g.IntN(2) == 0; s.Box {
			s.Width, s.Height = s.Radius, s.Radius*g.Float64()
		}
		var want, got []string
		z.Each(0, z.Size(), false, func(it value.Item) {
			if _, ok := s.Contains(geo.CellOfScore(it.Score).Center()); ok {
				want = append(want, it.Member)
			}
		})
		for _, h := range searchShape(freeTx(), z, &s, 0) {
			got = append(got, h.Member)
		}
		slices.Sort(got)
		slices.Sort(want)
		if math.Abs(s.Center.Lon) < 150 && !slices.Equal(got, want) {
			t.Fatalf("%+v: found %v, want %v", s, got, want)
		}
		if some := searchShape(freeTx(), z, &s, 3); len(some) != min(3, len(got)) {
			t.Fatalf("%+v: found %d, want 3 of %d", s, len(some), len(got))
		}
	}
}

func TestKeysOfGeoRadius(t *testing.T) {
	for _, tt := range []struct {
		words []string
		want  []int
	}{
		{[]string{"GEORADIUS", "k", "1", "2", "3", "m"}, []int{1}},
		{[]string{"GEORADIUS", "k", "1", "2", "3", "m", "ASC", "STORE", "d"}, []int{1, 8}},
		{[]string{"GEORADIUS", "k", "1", "2", "3", "m", "store", "d", "STOREDIST", "e"}, []int{1, 9}},
		{[]string{"GEORADIUSBYMEMBER", "k", "a", "3", "m", "STORE", "d"}, []int{1, 6}},
		{[]string{"GEORADIUSBYMEMBER", "k", "a", "3", "m", "STORE"}, []int{1}},
	} {
		if got := spec.Lookup(tt.words[0]).KeysOf(bytes.Fields([]byte(strings.Join(tt.words, " ")))); !slices.Equal(got, tt.want) {
			t.Errorf("%q: keys at %v, want %v", tt.words, got, tt.want)
		}
	}
}

// Ten thousand members in an area of a degree, and a search that finds some
// hundred.
func BenchmarkGeoSearch(b *testing.B) {
	z := value.NewSortedSet(0)
	for i := range 10_000 {
		p := geo.Point{Lon: 13 + float64(i%100)/100, Lat: 38 + float64(i/100)/100}
		z.Put(fmt.Sprint(i), float64(geo.CellOf(p, geo.Steps, geo.MaxLat).Bits()))
	}
	s := geo.Shape{Center: geo.Point{Lon: 13.5, Lat: 38.5}, Unit: 1000, Radius: 6}
	b.ReportAllocs()
	found := 0
	for b.Loop() {
		found = len(searchShape(freeTx(), z, &s, 0))
	}
	b.ReportMetric(float64(found), "found")
}

func BenchmarkGeoAdd(b *testing.B) {
	tx := freeTx()
	args := bytes.Fields([]byte("GEOADD g 13.361389 38.115556 Palermo"))
	b.ReportAllocs()
	for b.Loop() {
		geoAdd(tx, args)
	}
}

// freeTx returns a context without limits, on an empty store.
func freeTx() *exec.Tx {
	s := exec.NewStore(0)
	return s.NewTx(true)
}

// The rough test that spares most members the exact distance never decides at the edge of a circle.
func TestEdgeOfCircle(t *testing.T) {
	g := random.New(t)
	for range 20_000 {
		center, p := randomPoint(g), randomPoint(g)
		near := math.Pow(10, -12*g.Float64())
		p = geo.Point{Lon: center.Lon + near*(p.Lon-center.Lon), Lat: center.Lat + near*(p.Lat-center.Lat)}
		s := geo.Shape{Center: center, Unit: 1, Radius: center.Distance(p)}
		if _, ok := s.Contains(p); !ok {
			t.Fatalf("%+v lacks %+v, which is on its edge", s, p)
		}
	}
}
