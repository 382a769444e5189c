package info

import (
	"cmp"
	"fmt"
	"math"
	"runtime"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/memory"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// purge answers MEMORY PURGE. It collects garbage first, which may take long on a large heap.
func purge([][]byte) resp.Value {
	memory.Collect()
	return resp.OK
}

// memoryStats answers MEMORY STATS with those of Redis's fields that are known here.
func (s *Reporter) memoryStats([][]byte) resp.Value {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	status := s.Backend.Status()
	keys := 0
	for _, n := range status.Keys {
		keys += n[0]
	}
	held := m.HeapSys - m.HeapReleased
	d := resp.Dict()
	number := func(name string, n uint64) { d.Elems = append(d.Elems, resp.Str(name), resp.Int(int64(n))) }
	fraction := func(name string, a, b uint64) { d.Elems = append(d.Elems, resp.Str(name), resp.Float(ratio(a, b))) }
	number("peak.allocated", s.notePeak(m.HeapAlloc))
	number("total.allocated", m.HeapAlloc)
	number("clients.normal", uint64(max(0, s.Usage.Bytes())))
	number("keys.count", uint64(keys))
	number("keys.bytes-per-key", m.HeapAlloc/uint64(max(keys, 1)))
	number("allocator.allocated", m.HeapAlloc)
	number("allocator.active", m.HeapInuse)
	number("allocator.resident", held)
	fraction("allocator-fragmentation.ratio", m.HeapInuse, m.HeapAlloc)
	number("allocator-fragmentation.bytes", m.HeapInuse-min(m.HeapInuse, m.HeapAlloc))
	fraction("allocator-rss.ratio", held, m.HeapInuse)
	fraction("fragmentation", memory.Resident(), m.HeapAlloc)
	return d
}

// notePeak notes how much memory is used, and returns the most that was noted.
func (s *Reporter) notePeak(used uint64) uint64 {
	peak := s.peak.Load()
	for used > peak && !s.peak.CompareAndSwap(peak, used) {
		peak = s.peak.Load()
	}
	if used > peak {
		s.peakTime.Store(time.Now().Unix())
	}
	return max(used, peak)
}

// memoryDoctor answers MEMORY DOCTOR.
func memoryDoctor([][]byte) resp.Value {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	text := fmt.Sprintf("%s are in use, of %s that the process holds. ", reply.Human(m.HeapAlloc), reply.Human(m.Sys-m.HeapReleased))
	switch {
	case m.HeapAlloc < 16<<20:
		text += "That is too little to diagnose.\n"
	case m.HeapSys-m.HeapReleased > 4*m.HeapAlloc:
		text += "Most of it is free: MEMORY PURGE gives it back to the system.\n"
	default:
		text += "No problems found.\n"
	}
	return resp.Text(text)
}

// mallocStats answers MEMORY MALLOC-STATS.
func mallocStats([][]byte) resp.Value {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return resp.Text(fmt.Sprintf("Go runtime %s\nallocated now: %d bytes in %d objects\nallocated ever: %d bytes in %d objects\n"+
		"heap from the system: %d bytes, in use %d, idle %d, given back %d\nstacks: %d bytes\nall from the system: %d bytes\n"+
		"collections: %d, paused for %d ns in all\n",
		runtime.Version(), m.HeapAlloc, m.HeapObjects, m.TotalAlloc, m.Mallocs,
		m.HeapSys, m.HeapInuse, m.HeapIdle, m.HeapReleased, m.StackSys, m.Sys, m.NumGC, m.PauseTotalNs))
}

func writeMemory(r *report) {
	h, rss := memory.ReadHeap(), memory.Resident()
	peak, data := r.notePeak(h.Used), uint64(r.status.DataBytes)
	inHeap := data
	if r.status.Cold > 0 {
		inHeap = uint64(r.status.Resident)
	}
	rest := h.Used - min(h.Used, inHeap) // inHeap is an estimate, and may be the larger one
	size := func(name string, n uint64) {
		r.line(name, n)
		r.line(name+"_human", reply.Human(n))
	}
	size("used_memory", h.Used)
	size("used_memory_rss", rss)
	size("used_memory_peak", peak)
	r.line("used_memory_peak_time", r.peakTime.Load())
	r.line("used_memory_peak_perc", fmt.Sprintf("%.2f%%", 100*ratio(h.Used, peak)))
	r.line("used_memory_overhead", rest)
	r.line("used_memory_startup", r.startup)
	r.line("used_memory_dataset", data)
	r.line("used_memory_dataset_perc", fmt.Sprintf("%.2f%%", min(100, 100*ratio(inHeap, h.Used-min(h.Used, r.startup)))))
	size("data_resident", uint64(r.status.Resident))
	size("data_cold", uint64(r.status.Cold))
	size("data_pinned", uint64(r.status.Pinned))
	size("data_pinned_limit", uint64(r.status.PinnedLimit))
	now, cancelled := r.Views.Gauge.Read(), uint64(0)
	for _, n := range r.Views.Cancellations() {
		cancelled += n
	}
	size("heap_live", uint64(now.Live))
	size("heap_limit", uint64(r.Views.Gauge.Memory))
	r.line("heap_pressure", now.Level.String())
	r.line("cancelled_views", cancelled)
	r.line("allocator_allocated", h.Used)
	r.line("allocator_active", h.Active)
	r.line("allocator_resident", h.Resident)
	if total := readHost().memory; total < math.MaxInt64 {
		size("total_system_memory", uint64(total))
	}
	writeScripts(r, size)
	size("maxmemory", r.Settings.Load().MaxMemory())
	policy, _ := r.Settings.Load().Get("maxmemory-policy")
	r.line("maxmemory_policy", cmp.Or(policy, "noeviction"))
	compare := func(name, bytes string, a, b uint64) {
		r.line(name, fmt.Sprintf("%.2f", ratio(a, b)))
		r.line(bytes, int64(a)-int64(b))
	}
	compare("allocator_frag_ratio", "allocator_frag_bytes", h.Active, h.Used)
	compare("allocator_rss_ratio", "allocator_rss_bytes", h.Resident, h.Active)
	compare("rss_overhead_ratio", "rss_overhead_bytes", rss, h.Resident)
	compare("mem_fragmentation_ratio", "mem_fragmentation_bytes", rss, h.Used)
	r.line("mem_not_counted_for_evict", rest) // maxmemory counts the data alone
	r.line("mem_clients_slaves", 0)           // followers are no clients
	r.line("mem_clients_normal", r.Usage.Bytes())
	r.line("mem_allocator", "go")
	r.line("active_defrag_running", 0)
	r.line("lazyfree_pending_objects", 0) // deletion is immediate
	r.line("lazyfreed_objects", 0)
}

var functionCounts = fsm.Lookup("FUNCTION|COUNTS")

// writeScripts writes what scripts and libraries take on each node, with the compiled code.
func writeScripts(r *report, size func(string, uint64)) {
	v := r.scriptCounts.Get(func() resp.Value {
		v, _ := r.Backend.Read(r.ctx, fsm.Request{Command: functionCounts, Args: [][]byte{nil}}, false)
		return v
	}, func() bool { return r.Backend.Status().BusyMillis > 0 })
	if v.Kind != resp.Array {
		return
	}
	libraries, functions, functionBytes, scripts, scriptBytes := v.Elems[0].Int, v.Elems[1].Int, v.Elems[2].Int, v.Elems[3].Int, v.Elems[4].Int
	r.line("used_memory_scripts_eval", scriptBytes)
	r.line("number_of_cached_scripts", scripts)
	r.line("number_of_functions", functions)
	r.line("number_of_libraries", libraries)
	r.line("used_memory_functions", functionBytes)
	size("used_memory_scripts", uint64(scriptBytes+functionBytes))
}

func ratio(a, b uint64) float64 { return float64(a) / float64(max(b, 1)) }
