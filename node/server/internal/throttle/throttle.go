// Package throttle keeps requests that end at a limit again and again from starving the others.
//
// It judges requests, not clients, since good and bad ones often share a user, an address or even
// a connection. Requests that resemble repeated overruns are suspect. Suspects take turns at a
// [Gate], which closes for a while after each overrun. One success ends the suspicion.
package throttle

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// memory is how long strikes count after the pause that their overrun calls for, or after
	// the last try of a suspect.
	memory = time.Minute
	// costly is how long an overrun must take to make its key suspect at once.
	costly = 5 * time.Second
	// maxRecords limits the memory that a Throttle takes.
	maxRecords = 1 << 14
)

// A Throttle belongs to one node. The zero Throttle is ready, and may be used concurrently.
type Throttle struct {
	names atomic.Uint64 // a nameSet with those of all records

	mu      sync.Mutex
	records map[uint64]record // by the hash of a scope

	// Suspects that merely share a script with overruns have their own gate, so that a wedged
	// queue cannot keep them from proving good.
	gates [scopes]Gate
}

// A record counts the overruns in a row within a scope.
type record struct {
	name    nameSet
	strikes int
	expires time.Time
}

// Watches reports whether a request of this name may have ended at a limit lately. If not, none is
// suspect and none needs to be reported as a success, so callers can save identifying them.
func (t *Throttle) Watches(name string) bool {
	names := t.names.Load()
	return names != 0 && names&setOf(name) != 0
}

// Idle reports whether Watches is false for every name.
func (t *Throttle) Idle() bool { return t.names.Load() == 0 }

// Suspects reports whether a request has to pass a gate.
func (t *Throttle) Suspects(r Request) bool { return t.Gate(r) != nil }

// Gate returns the gate that a request has to pass, or nil if it is not suspect.
func (t *Throttle) Gate(r Request) *Gate {
	t.mu.Lock()
	defer t.mu.Unlock()
	for s, hash := range r.hashes {
		if rec := t.records[hash]; rec.strikes >= strikesToSuspect[s] {
			if soon := time.Now().Add(memory); soon.After(rec.expires) {
				t.records[hash] = record{r.name, rec.strikes, soon}
			}
			return &t.gates[s]
		}
	}
	return nil
}

// Overran records that a request has ended at a limit, after some time. Only a key's first strike
// counts against its script, so one wedged queue never makes that suspect.
func (t *Throttle) Overran(r Request, took time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.records == nil {
		t.records = map[uint64]record{}
	}
	if len(t.records) >= maxRecords {
		maps.DeleteFunc(t.records, func(_ uint64, rec record) bool { return rec.strikes == 1 || len(t.records) > maxRecords/2 })
	}
	expires := time.Now().Add(pause(took) + memory)
	for s, hash := range r.hashes {
		before := t.records[hash].strikes
		strikes := before + 1
		if took >= costly && scope(s) == sameKey {
			strikes = max(strikes, strikesToSuspect[s])
		}
		if t.records[hash] = (record{r.name, strikes, expires}); before > 0 {
			break
		}
	}
	t.names.Or(r.name)
}

// Succeeded records that a request has stayed within the limits.
func (t *Throttle) Succeeded(r Request) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, hash := range r.hashes {
		delete(t.records, hash)
	}
}

// Expire forgets old strikes. Call it regularly.
func (t *Throttle) Expire() {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(t.records, func(_ uint64, rec record) bool { return now.After(rec.expires) })
	var names nameSet
	for _, rec := range t.records {
		names |= rec.name
	}
	t.names.Store(names)
}

// Reset forgets everything, for when the limits may have changed.
func (t *Throttle) Reset() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.records = nil
	for i := range t.gates {
		t.gates[i].open()
	}
	t.names.Store(0)
}
