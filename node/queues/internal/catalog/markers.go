package catalog

import (
	"fmt"
	"hash/crc32"

	"github.com/trivetdb/trivet/node/queues/internal/libraries"
	"github.com/trivetdb/trivet/node/queues/internal/payload"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// maxCatalogKey is the length of the longest key that is listed. A longer one is found by name.
const maxCatalogKey = 4 << 10

// A markerIndex has the markers of all libraries for one type, by the last byte of the keys that they may match. Most
// writes look at one.
type markerIndex [256][]wire.Pattern

func markersOf(kind string) *markerIndex {
	var index markerIndex
	for _, l := range libraries.Known {
		for _, p := range l.Markers {
			for b := range index {
				if p.Kind == kind && (p.Suffix == "" || int(p.Suffix[len(p.Suffix)-1]) == b) {
					index[b] = append(index[b], p)
				}
			}
		}
	}
	return &index
}

func (x *markerIndex) matches(key string) bool {
	var last byte
	if key != "" {
		last = key[len(key)-1]
	}
	for i := range x[last] {
		if x[last][i].Matches(key) {
			return true
		}
	}
	return false
}

var (
	stringMarkers, hashMarkers, setMarkers  = markersOf("string"), markersOf("hash"), markersOf("set")
	listMarkers, zsetMarkers, streamMarkers = markersOf("list"), markersOf("zset"), markersOf("stream")
)

// classify reports whether a key of a type is a library's marker, and whether it could be a queue by itself.
func classify(key, kind string) (marker, plain bool) {
	markers := stringMarkers
	switch kind {
	case "hash":
		markers = hashMarkers
	case "set":
		markers = setMarkers
	case "zset":
		markers = zsetMarkers
	case "list":
		markers, plain = listMarkers, true
	case "stream":
		markers, plain = streamMarkers, true
	}
	return markers.matches(key), plain
}

// Wants reports whether a Catalog has to look at a key of a type. That leaves out jobs and results.
func Wants(key, kind string) bool {
	marker, plain := classify(key, kind)
	return marker || plain && !payload.Random.MatchString(key)
}

// WantsID returns a number other than 0, which changes with the answers of [Wants].
func WantsID() uint32 {
	rules := []byte(payload.Random.String())
	for _, l := range libraries.Known {
		rules = fmt.Appendf(rules, "%q", l.Markers)
	}
	return crc32.ChecksumIEEE(rules) | 1
}
