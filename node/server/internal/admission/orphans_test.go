package admission

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/resp"
)

type newestBackend struct{ backend.Backend }

func (newestBackend) Level() uint64 { return fsm.NewestLevel }

// An impatientConn leaves at a time.
type impatientConn struct{ leaves time.Time }

func (impatientConn) User() string       { return "default" }
func (impatientConn) DB() int            { return 0 }
func (impatientConn) Flush() error       { return nil }
func (impatientConn) Ending() bool       { return false }
func (c impatientConn) ClientLeft() bool { return time.Now().After(c.leaves) }

// A fullCluster has a worker at the address of all its clients.
type fullCluster struct {
	*Controller
	added   atomic.Int64 // requests
	jammed  atomic.Bool  // waiting jobs fill their part of the reserve
	running sync.WaitGroup
}

func newFullCluster() *fullCluster {
	f, settings := new(fullCluster), new(fsm.Settings)
	f.Controller = New(Config{
		Backend: newestBackend{}, Settings: func() *fsm.Settings { return settings }, Log: slog.New(slog.DiscardHandler),
		NearlyFull: func() bool { return true }, Paused: func() bool { return false },
		Hold: func() fsm.Hold {
			r := fsm.Reserve{Size: 1, Refusal: resp.Err("OOM")}
			if f.jammed.Load() {
				r.Queued = sharedJobs
			}
			return fsm.Hold{Reserve: r}
		},
	})
	f.hosts.enter("host")
	return f
}

// push sends a command, and returns when its client has timed out.
func (f *fullCluster) push(line string, timeout time.Duration) {
	client := f.NewClient(context.Background(), impatientConn{time.Now().Add(timeout)}, "host")
	first := func() Request { return Describe(fsm.Lookup("LPUSH"), bytes.Fields([]byte(line))) }
	f.running.Go(func() {
		var t Ticket
		var g fsm.Group
		for !g.Worker {
			if _, err := client.Admit(&t, &g, first); err != nil {
				return
			}
		}
		f.added.Add(1)
	})
	time.Sleep(timeout)
}

func TestJobOutlastsItsClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFullCluster()
		f.push("LPUSH q one", jobDelay/4)
		f.push("LPUSH q two", jobDelay/4)
		f.running.Wait()
		if added := f.added.Load(); added != 2 {
			t.Errorf("%d jobs were added", added)
		}
	})
}

// Libraries send a request again after a timeout.
func TestRepeatedJobIsAddedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFullCluster()
		f.jammed.Store(true)
		for range 3 {
			f.push("LPUSH q job", 3*time.Second)
		}
		time.Sleep(time.Minute)
		f.jammed.Store(false)
		f.running.Wait()
		if added := f.added.Load(); added != 1 {
			t.Errorf("%d jobs were added", added)
		}
	})
}

// Behind a proxy, the next attempt may reach another node.
func TestAbandonedBatchHasNoEffect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFullCluster()
		f.push("LPUSH q"+strings.Repeat(" ahead", 1000), time.Second)
		f.push("LPUSH q"+strings.Repeat(" job", 20), 3*time.Second)
		f.running.Wait()
		if added := f.added.Load(); added != 1 {
			t.Errorf("%d batches were added", added)
		}
	})
}
