package server

import "sync"

// maxDoubt is half an eighth of a small node's headroom.
const maxDoubt = 4 << 20

// A doubt counts the bytes of jobs that a full cluster has taken for a worker's without proof. A task of huey whose
// connection is new adds other tasks exactly as a producer does, and is dropped if one is refused. Workers clear their
// part with their next pop or result, so only producers use it up.
type doubt struct {
	mu    sync.Mutex
	bytes int
}

func (d *doubt) take(bytes int) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.bytes+bytes > maxDoubt {
		return false
	}
	d.bytes += bytes
	return true
}

func (d *doubt) clear(bytes int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.bytes = max(d.bytes-bytes, 0)
}

// mayBeSubtask reports whether a push to a queue of huey's gets the benefit of the doubt.
func (c *sender) mayBeSubtask(args [][]byte) bool {
	if !c.srv.scarce() {
		c.srv.doubt.clear(maxDoubt)
		return false
	}
	bytes := 0
	for _, arg := range args {
		bytes += len(arg)
	}
	if !c.besideWorker() || !c.srv.doubt.take(bytes) {
		return false
	}
	c.doubted += bytes
	return true
}
