package netio

import "time"

// Libraries discard all replies to a pipeline if the connection ends before the last one. So its marks count as
// arrived together, and none does if the client is given up in the middle.

const (
	// The cluster keeps what was popped meanwhile, so a pipeline is split if it is longer than this, or pauses.
	pipelineBytes = 16 << 20
	pipelineMarks = 20_000
	pipelinePause = time.Second
	// splitPatience is how many times as long a client may stall in a pipeline that was split.
	splitPatience = 20
)

// A pipeline decides which of the marks that the client has received count as arrived. The Output's lock guards it.
type pipeline struct {
	open    bool     // more marks follow the next one
	split   bool     // the last mark that counted was not the end of its pipeline
	givenUp bool     // the node has ended the connection at a limit
	ended   bool     // nothing more will arrive
	pause   progress // of the last mark's end, while all have been received
}

// BeginPipeline says that the next marks belong together.
func (o *Output) BeginPipeline() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.pipeline.open = true
}

// EndPipeline ends BeginPipeline.
func (o *Output) EndPipeline() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.pipeline.open = false; len(o.marks) > 0 {
		o.marks[len(o.marks)-1].more = false
	} else {
		o.pipeline.split = false
	}
}

// HasInput reports whether the kernel holds bytes from the client.
func (o *Output) HasInput() bool {
	q := &o.kernel
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.tcp != nil && q.tcp.unread() > 0
}

// count returns how many marks count, if the client has received so many.
func (p *pipeline) count(marks []mark, received int) int {
	n := received
	for n > 0 && marks[n-1].more {
		n--
	}
	if n < received && !p.givenUp {
		end := marks[received-1].end
		if p.ended || received-n > pipelineMarks || end-marks[n].end > pipelineBytes ||
			received == len(marks) && p.pause.stalled(end) >= pipelinePause {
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
