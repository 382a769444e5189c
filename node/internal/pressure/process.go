package pressure

import (
	"os"
	"runtime/debug"
	"runtime/metrics"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Process returns the heap of this process.
func Process() Heap {
	return &process{live: [...]metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/cycles/total:gc-cycles"}}}
}

type process struct {
	mu   sync.Mutex
	live [2]metrics.Sample // kept, so that Live allocates nothing
	read time.Time
}

// liveFor is how long a reading is used. Collections of a heap that matters take longer.
const liveFor = 25 * time.Millisecond

func (p *process) Live() (int64, uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.read) >= liveFor {
		metrics.Read(p.live[:])
		p.read = time.Now()
	}
	return int64(p.live[0].Value.Uint64()), p.live[1].Value.Uint64()
}

// statm stays open, since a busy node reads it many times a second. It is nil where there is none, and then reads nothing.
var statm = sync.OnceValue(func() *os.File {
	f, _ := os.Open("/proc/self/statm")
	return f
})

// Used asks the kernel if it can, because the runtime also counts pages that were never touched.
func (*process) Used() int64 {
	var text [128]byte
	n, _ := statm().ReadAt(text[:], 0)
	if fields := strings.Fields(string(text[:n])); len(fields) > 2 {
		resident, _ := strconv.ParseInt(fields[1], 10, 64)
		files, _ := strconv.ParseInt(fields[2], 10, 64)
		return (resident - files) * int64(os.Getpagesize())
	}
	s := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(s)
	return int64(s[0].Value.Uint64() - s[1].Value.Uint64())
}

func (p *process) Collect() {
	debug.FreeOSMemory()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.read = time.Time{}
}
