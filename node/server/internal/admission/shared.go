package admission

import (
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// jobDelay is how long each job of an Unknown client waits. The shortest default timeout of a library is 1 s.
	jobDelay = 500 * time.Millisecond
	// smallBatch is the most jobs that wait together as one does. A library may write several keys for a job.
	smallBatch = 4
	// maxBatchDelay is the longest time between two batches of an address.
	maxBatchDelay = 10 * time.Minute
	// sharedMemory is for how long an address is reported after one of its jobs has waited.
	sharedMemory = time.Hour
	maxReported  = 8
)

// sharedHosts are the addresses whose jobs have had to wait.
type sharedHosts struct {
	mu    sync.Mutex
	hosts map[string]sharedHost
}

type sharedHost struct {
	delayed   time.Time // its last job
	nextBatch time.Time
}

// admits reports whether a request that has waited for jobDelay may go on. A batch would time out if it waited for
// each of its jobs, so the address's next batch does that in its place.
func (s *sharedHosts) admits(host string, jobs int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hosts == nil {
		s.hosts = map[string]sharedHost{}
	}
	h, now := s.hosts[host], time.Now()
	if jobs > smallBatch {
		if now.Before(h.nextBatch) {
			return false
		}
		h.nextBatch = now.Add(min(time.Duration(jobs)*jobDelay, maxBatchDelay))
	}
	h.delayed = now
	s.hosts[host] = h
	return true
}

// forget drops the addresses that are no longer reported.
func (s *sharedHosts) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.hosts, func(_ string, h sharedHost) bool { return time.Since(h.delayed) > sharedMemory })
}

func (s *sharedHosts) recent() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	hosts := slices.Sorted(maps.Keys(s.hosts))
	return hosts[:min(len(hosts), maxReported)]
}
