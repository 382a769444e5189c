package pressure

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const mib = 1 << 20

// A testHeap is that of a node of 512 MiB. Its sizes are in MiB.
type testHeap struct {
	held, garbage, marked atomic.Int64
	collections           atomic.Uint64
}

func (h *testHeap) Live() (int64, uint64) { return h.marked.Load() * mib, h.collections.Load() }
func (h *testHeap) Used() int64           { return (h.held.Load() + h.garbage.Load()) * mib }

func (h *testHeap) Collect() {
	h.garbage.Store(0)
	h.mark()
}

// mark is a collection beside a busy program, which takes new garbage for live.
func (h *testHeap) mark() {
	h.marked.Store(h.held.Load() + h.garbage.Load())
	h.collections.Add(1)
}

func newRelief(held int64) (Relief, *testHeap) {
	h := new(testHeap)
	h.held.Store(held)
	h.mark()
	return Relief{Views: &Views{Gauge: Gauge{Heap: h, Memory: 512 * mib, Ceiling: 512 * mib}}, Busy: func(time.Duration) {}}, h
}

func TestShed(t *testing.T) {
	for _, c := range []struct {
		name                          string
		data, digest, backup, garbage int64 // MiB that each keeps
		cancelled                     int   // views
		collections                   uint64
	}{
		{name: "plenty of memory", data: 100, digest: 100, backup: 100},
		{name: "short", data: 300, digest: 30, backup: 30, cancelled: 1, collections: 2},
		{name: "the digest is enough", data: 300, digest: 80, backup: 40, cancelled: 1, collections: 2},
		{name: "critical", data: 300, digest: 20, backup: 110, cancelled: 2, collections: 3},
		{name: "only garbage", data: 300, garbage: 130, collections: 1},
		{name: "full, and the views keep little", data: 370, digest: 5, backup: 5},
		{name: "critical from the start", data: 420, digest: 5, backup: 5, cancelled: 1, collections: 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, h := newRelief(c.data)
			readers := []*reader{
				stall(r.Views, Digest, func() { h.held.Add(-c.digest) }),
				stall(r.Views, Backup, func() { h.held.Add(-c.backup) }),
			}
			h.held.Add(c.digest + c.backup)
			h.garbage.Store(c.garbage)
			h.mark()
			before := h.collections.Load()
			for range 10 {
				r.Shed()
			}
			if n := h.collections.Load() - before; n != c.collections {
				t.Errorf("%s: %d collections, want %d", c.name, n, c.collections)
			}
			for kind, reader := range readers {
				if reader.released != (kind < c.cancelled) {
					t.Errorf("%s: the %v is released: %t", c.name, Digest+Kind(kind), reader.released)
				}
			}
			for _, reader := range readers {
				r.CancelNext(Disk)
				close(reader.resume)
			}
		})
	}
}

func TestShedWaitsForSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, h := newRelief(300)
		time.AfterFunc(time.Minute, r.Snapshot(func() {}))
		began := time.Now()
		for _, c := range []struct {
			held  int64
			waits time.Duration
		}{{380, 0}, {390, time.Minute}} {
			h.held.Store(c.held)
			h.mark()
			if r.Shed(); time.Since(began) != c.waits {
				t.Errorf("at %d MiB it waited for %v", c.held, time.Since(began))
			}
		}
	})
}

func TestMakeRoom(t *testing.T) {
	const patience = 30 * time.Second
	for _, c := range []struct {
		name                       string
		data, garbage, view, reply int64 // MiB; the reply is read after 20 s
		waits                      time.Duration
		fails                      bool
	}{
		{name: "nearly full", data: 495},
		{name: "garbage", data: 480, garbage: 20},
		{name: "a view", data: 490, view: 10},
		{name: "a reply", data: 400, reply: 100, waits: 20 * time.Second},
		{name: "data", data: 500, waits: patience, fails: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, h := newRelief(c.data + c.view + c.reply)
			h.garbage.Store(c.garbage)
			defer close(stall(r.Views, Backup, func() { h.held.Add(-c.view) }).resume)
			defer r.CancelNext(Disk)
			defer time.AfterFunc(20*time.Second-time.Millisecond, func() { h.held.Add(-c.reply) }).Stop()
			began := time.Now()
			if err := r.MakeRoom(patience); errors.As(err, new(Exhausted)) != c.fails || time.Since(began) != c.waits {
				t.Errorf("%s: %v after %v", c.name, err, time.Since(began))
			}
		})
	}
}

func TestPrepare(t *testing.T) {
	for _, c := range []struct{ held, garbage, bytes, want int64 }{{340, 85, 85, 0}, {200, 85, 85, 85}, {420, 55, 8, 55}} {
		r, h := newRelief(c.held)
		h.garbage.Store(c.garbage)
		if r.Prepare(c.bytes * mib); h.garbage.Load() != c.want {
			t.Errorf("%+v: %d MiB of garbage are left", c, h.garbage.Load())
		}
	}
}

// A large request waits until the last one's copies are gone, but not for memory that stays in use.
func TestAwait(t *testing.T) {
	for held, want := range map[int64]time.Duration{200: 0, 400: time.Second, 460: 2 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			r, h := newRelief(held)
			h.garbage.Store(200)
			defer time.AfterFunc(900*time.Millisecond, func() { h.held.Add(-100) }).Stop()
			began := time.Now()
			if r.Await(t.Context(), 120*mib); time.Since(began) != want {
				t.Errorf("with %d MiB it waited for %v, want %v", held, time.Since(began), want)
			}
		})
	}
}
