package memory

import (
	"os"
	"runtime/debug"
	"runtime/metrics"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Collect collects all garbage, and returns its memory to the kernel. Nothing else forces a collection.
func Collect() { debug.FreeOSMemory() }

// A Heap is what the Go runtime says of the memory for objects, in bytes.
type Heap struct {
	Used     uint64 // by objects, garbage included
	Active   uint64 // by the spans that hold them
	Resident uint64 // with free spans that were not returned to the system
}

// ReadHeap returns the heap as it is now.
func ReadHeap() Heap {
	names := []string{"objects", "unused", "free"}
	samples := make([]metrics.Sample, len(names))
	for i, name := range names {
		samples[i].Name = "/memory/classes/heap/" + name + ":bytes"
	}
	metrics.Read(samples)
	h := Heap{Used: samples[0].Value.Uint64()}
	h.Active = h.Used + samples[1].Value.Uint64()
	h.Resident = h.Active + samples[2].Value.Uint64()
	return h
}

// Resident returns the memory of this process in bytes, 0 where it is not known.
func Resident() uint64 {
	resident, _ := readStatm()
	return uint64(resident)
}

// statm stays open, since a busy node reads it many times a second. It is nil where there is none, and then reads nothing.
var statm = sync.OnceValue(func() *os.File {
	f, _ := os.Open("/proc/self/statm")
	return f
})

// readStatm returns the resident bytes of this process, and how many of them are pages of files; 0 if that is not known.
func readStatm() (resident, files int64) {
	var text [128]byte
	n, _ := statm().ReadAt(text[:], 0)
	fields := strings.Fields(string(text[:n]))
	if len(fields) < 3 {
		return 0, 0
	}
	resident, _ = strconv.ParseInt(fields[1], 10, 64)
	files, _ = strconv.ParseInt(fields[2], 10, 64)
	page := int64(os.Getpagesize())
	return resident * page, files * page
}

// A Process is the real heap, as the governor sees it. It implements pressure.Heap. The zero value is ready for use.
type Process struct {
	mu   sync.Mutex
	live [2]metrics.Sample // kept, so that Live allocates nothing
	read time.Time
}

// liveFor is how long a reading is used. Collections of a heap that matters take longer.
const liveFor = 25 * time.Millisecond

// Live returns the bytes that survived the last collection, and how many collections there were.
func (p *Process) Live() (bytes int64, collections uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.read) >= liveFor {
		p.live[0].Name, p.live[1].Name = "/gc/heap/live:bytes", "/gc/cycles/total:gc-cycles"
		metrics.Read(p.live[:])
		p.read = time.Now()
	}
	return int64(p.live[0].Value.Uint64()), p.live[1].Value.Uint64()
}

// Used asks the kernel if it can, because the runtime also counts pages that were never touched.
func (*Process) Used() int64 {
	if resident, files := readStatm(); resident > 0 {
		return resident - files
	}
	s := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(s)
	return int64(s[0].Value.Uint64() - s[1].Value.Uint64())
}

// Collect calls [Collect], and has the next call of Live see the result.
func (p *Process) Collect() {
	Collect()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.read = time.Time{}
}
