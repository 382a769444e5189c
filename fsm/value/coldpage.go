package value

import "slices"

// A coldPage stands for the chunks of a page of a list or stream when all are cold. The garbage collector
// takes its time by pointers, and would follow three for each chunk of a backlog. A coldPage never changes.
type coldPage struct {
	runs     []pageRun
	segments []*Segment
	lasts    []StreamID // of each run of a stream; nil for a list
}

// A pageRun is a coldRun without a pointer.
type pageRun struct {
	bytes        int
	offset, size uint32
	n, segment   int32
}

// newColdPage condenses n chunks. It returns nil if one is resident, which has no run.
func newColdPage(n int, hasIDs bool, run func(c int) *coldRun) *coldPage {
	for c := range n {
		if run(c) == nil {
			return nil
		}
	}
	pg := &coldPage{runs: make([]pageRun, n)}
	if hasIDs {
		pg.lasts = make([]StreamID, n)
	}
	for c := range n {
		r := run(c)
		if c == 0 || r.Segment != run(c-1).Segment {
			pg.segments = append(pg.segments, r.Segment)
		}
		pg.runs[c] = pageRun{r.bytes, r.Offset, r.Size, int32(r.n), int32(len(pg.segments) - 1)}
		if hasIDs {
			pg.lasts[c] = r.last
		}
	}
	return pg
}

func (pg *coldPage) run(c int) coldRun {
	r := pg.runs[c]
	run := coldRun{Stub: Stub{pg.segments[r.segment], r.offset, r.size}, n: int(r.n), bytes: r.bytes}
	if pg.lasts != nil {
		run.last = pg.lasts[c]
	}
	return run
}

// movesAny reports whether a page, which may be nil, has a record in a sparse segment.
func (w *Spiller) movesAny(pg *coldPage) bool {
	return pg != nil && w.Sparse != nil && slices.ContainsFunc(pg.segments, w.Sparse)
}
