package info

import (
	"sync/atomic"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/internal/stats"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/memory"
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/counters"
	"github.com/trivetdb/trivet/node/server/internal/pubsub"
	"github.com/trivetdb/trivet/node/server/internal/tracking"
	"github.com/trivetdb/trivet/resp"
)

// Sources are what a Reporter reads.
type Sources struct {
	Backend  backend.Backend
	Views    *pressure.Views
	Spooled  func() int64 // bytes
	Counts   *counters.Totals
	Settings *atomic.Pointer[fsm.Settings]
	Hub      *pubsub.Hub
	Tracked  *tracking.Table
	ACLLog   *stats.ACLLog
	Usage    *budget.Budget

	Version, RedisVersion, RunID, RedisAddr, ClassicAddr string
	Redirect                                             bool // followers answer MOVED

	MaxClients func() int
	Clients    *client.Registry
	Returned   func() uint64 // popped elements that were not delivered
	Dead       func() uint64 // those that were set aside
	HoldsJobs  func() bool   // blocking pops wait for space
}

// A Reporter may be used by many goroutines.
type Reporter struct {
	Sources
	history      stats.Recorder
	rates        stats.Rates
	startup      uint64                  // bytes of the heap at the start
	peak         atomic.Uint64           // of the heap, as far as INFO has seen it
	peakTime     atomic.Int64            // when it did, Unix seconds
	scriptCounts task.Latest[resp.Value] // so that INFO does not wait for a long entry
}

// New returns a reporter, and notes the size of the heap.
func New(s Sources) *Reporter { return &Reporter{Sources: s, startup: memory.ReadHeap().Used} }

// Commands returns the functions that need nothing of the client, by the names of their rows in package spec.
func (s *Reporter) Commands() map[string]func(args [][]byte) resp.Value {
	return map[string]func([][]byte) resp.Value{
		"LOLWUT":              s.lolwut,
		"MEMORY|DOCTOR":       memoryDoctor,
		"MEMORY|MALLOC-STATS": mallocStats,
		"MEMORY|PURGE":        purge,
		"MEMORY|STATS":        s.memoryStats,
	}
}
