package netio

import (
	"sort"
	"time"
)

// Libraries discard all replies to a pipeline if the connection ends before the last one. So its marks count as
// arrived together, and none does if it breaks off.

const (
	// The cluster keeps what was popped meanwhile, so a pipeline is split if it is longer than this, or pauses.
	pipelineBytes = 64 << 20
	pipelineMarks = 20_000
	pipelinePause = 2 * time.Minute
	// splitPatience is how many times as long a client may stall in a pipeline that was split.
	splitPatience = 20
)

// A pipeline decides which of the marks that the client has received count as arrived. The Output's lock guards it.
type pipeline struct {
	open  bool     // more marks follow the next one
	split bool     // the last mark that counted was not the end of its pipeline
	ended bool     // no mark will follow
	pause progress // of the last mark's end, while all have been received
}

// BeginPipeline says that the next marks belong together.
func (o *Output) BeginPipeline() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.pipeline.open = true
}

// EndPipeline says that the reply that was added last ends the pipeline. Its last mark moves there.
func (o *Output) EndPipeline() {
	o.mu.Lock()
	defer o.mu.Unlock()
	last := len(o.marks) - 1
	if o.pipeline.open = false; last < 0 {
		o.pipeline.split = false
		return
	}
	o.marks[last].more, o.marks[last].end, o.written = false, o.end(), min(o.written, last)
	o.noteWritten()
}

// HasInput reports whether the kernel holds bytes from the client.
func (o *Output) HasInput() bool {
	q := &o.kernel
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.tcp != nil && q.tcp.unread() > 0
}

// Unreceived returns how many marks the client has not received.
func (o *Output) Unreceived() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.marks) - o.received(o.kernel.update())
}

// received returns how many marks lie before an offset of the sendQueue. It needs the lock.
func (o *Output) received(offset int64) int {
	return sort.Search(o.written, func(i int) bool { return o.marks[i].end > offset })
}

// count returns how many marks count, if the client has received so many.
func (p *pipeline) count(marks []mark, received int, broken bool) int {
	n := received
	for n > 0 && marks[n-1].more {
		n--
	}
	if n < received && !broken {
		end := marks[received-1].end
		if received-n > pipelineMarks || end-marks[n].end > pipelineBytes ||
			received == len(marks) && (p.ended || p.pause.stalled(end) >= pipelinePause) {
			n = received
		}
	}
	if n > 0 {
		p.split = marks[n-1].more
	}
	return n
}

// stall returns how much of a stall is held against the client.
func (p *pipeline) stall(since time.Time) time.Duration {
	if p.split {
		return time.Since(since) / splitPatience
	}
	return time.Since(since)
}
