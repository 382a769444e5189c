package keyspace

import (
	"cmp"
	"math/bits"
	"slices"
)

const (
	// maxLanes is how many files a Loader writes at once. Each takes a sync of its own.
	maxLanes = 64
	// laneSample is how many values it takes to choose the lanes.
	laneSample = 64 * maxLanes
)

// Lanes divide the values of a database by age, into parts of equal size that a Loader stores in separate segments.
//
// Workers take jobs in about the order in which they were written, but an encoded state has them in the order of hashes.
// Stored in that order, each job would take a random read, and no segment would be free before the last job is done.
// It does make the first keys a fair sample, though.
type lanes struct {
	keys      uint64 // of the database
	laneBytes int    // the least that is worth a lane

	seen   int // keys
	sample []sampledValue
	bytes  int      // of the sample
	bounds []uint64 // the last revision of each lane but the last
}

type sampledValue struct {
	rev   uint64
	bytes int
}

// note takes account of the next key. The lanes are chosen again whenever the sample has doubled.
func (l *lanes) note(o *Object) {
	if len(l.sample) == laneSample {
		return
	}
	l.seen++
	if o.cold() != nil || !o.evictsWhole() && len(o.Str) < MinColdShort {
		return
	}
	l.sample = append(l.sample, sampledValue{o.Rev, o.Bytes()})
	l.bytes += o.Bytes()
	if bits.OnesCount(uint(len(l.sample))) == 1 {
		l.divide()
	}
}

func (l *lanes) divide() {
	expected := float64(l.bytes) / float64(l.seen) * float64(l.keys)
	count := int(min(expected/float64(max(l.laneBytes, 1)), maxLanes))
	slices.SortFunc(l.sample, func(a, b sampledValue) int { return cmp.Compare(a.rev, b.rev) })
	l.bounds = l.bounds[:0]
	sum := 0
	for _, v := range l.sample {
		sum += v.bytes
		if lane := len(l.bounds) + 1; lane < count && sum >= l.bytes/count*lane {
			l.bounds = append(l.bounds, v.rev)
		}
	}
}

// of returns the lane for a value that was last written at a revision, or 0 if there is only one.
func (l *lanes) of(rev uint64) int {
	if len(l.bounds) == 0 {
		return 0
	}
	i, _ := slices.BinarySearch(l.bounds, rev)
	return i + 1
}
