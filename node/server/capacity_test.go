package server

import (
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/clientmem"
)

// A fixedHeap has as many live bytes as a test says.
type fixedHeap struct{ atomic.Int64 }

func (h *fixedHeap) Live() (int64, uint64) { return h.Load(), 0 }
func (h *fixedHeap) Used() int64           { return h.Load() }
func (h *fixedHeap) Collect()              {}

func TestConnectionsGetWhatTheHeapLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const assured, clients = 10, 40
		heap := new(fixedHeap)
		f := startInMemory(t, Options{Views: &pressure.Views{Gauge: pressure.Gauge{Heap: heap, Memory: 32 * assured * clientmem.ConnBytes}}})
		var idle []*wire
		for i := range clients {
			w := f.patientClient()
			if w.ask("PING", "+PONG\r\n"); i%(clients/assured) == 0 {
				idle = append(idle, w)
			} else {
				io.WriteString(w, "BRPOP q 0\r\n")
			}
		}
		heap.Store(32 * assured * clientmem.ConnBytes)
		time.Sleep(time.Second)
		if left := f.conns.Total(); left != assured || f.ended() != clients-assured {
			t.Errorf("%d connections are left, and %d were ended", left, f.ended())
		}
		for _, w := range idle {
			w.ask("PING", "+PONG\r\n")
		}
		idle[0].exchange("RPUSH other job\r\nRPOP other\r\n", 2)
		for range assured { // their host has workers
			f.patientClient().ask("PING", "+PONG\r\n")
		}
		if v := f.patientClient().next(); v.Str != client.ErrMaxClients.Str {
			t.Errorf("a new client got %v", v)
		}
	})
}

// A request's memory is not given to the next in line while its write waits for the log.
func TestWritesKeepTheirMemory(t *testing.T) {
	withTightMemory(t, func(t *testing.T, f *fixture) {
		const size = maxGroupBytes / 2 // so it is not submitted yet
		near, far := net.Pipe()
		s := newSession(f.Server, near, plainPort(false))
		defer s.release()
		s.grants.Admit()
		go io.WriteString(far, encoded("LPUSH", "q", job[:size]))
		if err := errors.Join(s.nextCommand(), s.passed()); err != nil {
			t.Fatal(err)
		}
		if s.memory.Request() > 0 || f.usage.Bytes() < size {
			t.Errorf("%d bytes are counted", f.usage.Bytes())
		}
	})
}

// Requests that are small for a few clients have to take turns among a thousand.
func TestManyClientsTakeTurns(t *testing.T) {
	withTightMemory(t, func(t *testing.T, f *fixture) {
		var clients []*wire
		for range 1000 {
			w := f.patientClient()
			w.ask("PING", "+PONG\r\n")
			clients = append(clients, w)
		}
		push := encoded("LPUSH", "q", strings.Repeat("j", 30_000))
		for _, w := range clients {
			go io.WriteString(w, push[:len(push)-2])
		}
		synctest.Wait()
		if f.usage.Bytes() == 0 || f.usage.Bytes() > 2*tightMemory {
			t.Errorf("%d bytes are counted for 30 MB of requests", f.usage.Bytes())
		}
	})
}
