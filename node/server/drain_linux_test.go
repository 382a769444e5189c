package server

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"
)

const takeDue = `EVAL "return redis.call('LPOP', KEYS[1], 1000)" 1 due`

// beginDrain returns a channel that is closed when the drain is over.
func (w *workplace) beginDrain(ctx context.Context) <-chan struct{} {
	done := make(chan struct{})
	go func() {
		defer close(done)
		w.Drain(ctx)
	}()
	eventually(w.t, "the drain", w.drain.on.Load)
	return done
}

// A scheduler has taken due jobs, and pushes each on a new connection. The server stops as soon as it may.
func TestDrainServesScheduler(t *testing.T) {
	t.Parallel()
	const jobs, pushed = 1000, 200 // it gets time for all, so a slow machine manages some
	w := newWorkplace(t, path{}, Options{})
	w.admin.value("RPUSH due" + strings.Repeat(" job", jobs))
	due := w.connect().value(takeDue).Elems
	drained, stopped := w.beginDrain(t.Context()), make(chan error)
	go func() {
		<-drained
		stopped <- w.Shutdown(t.Context())
	}()
	for i, job := range due[:pushed] {
		k := w.connect()
		k.ask("LPUSH jobs "+job.Str, fmt.Sprintf(":%d\r\n", i+1))
		k.Close()
		time.Sleep(8 * time.Millisecond)
	}
	must(t, <-stopped)
	if len(due) != jobs {
		t.Errorf("the scheduler got %d jobs", len(due))
	}
}

// A client that waits for the log is not silent, however long that takes. Its quiet time begins with the reply.
func TestDrainOutlastsSlowWrite(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t, path{}, Options{})
	w.admin.value("RPUSH due" + strings.Repeat(" job", 1000))
	k := w.connect()
	k.value(takeDue)
	release := w.holdWrites()
	k.send("LPUSH jobs job\r\n")
	drained := w.beginDrain(t.Context())
	time.Sleep(2 * drainQuiet)
	released := time.Now()
	release()
	k.expect(":1\r\n")
	<-drained
	if quiet := time.Since(released); quiet < drainQuiet/2 {
		t.Errorf("the drain ended %v after the reply", quiet)
	}
}

// A scheduler that connects anew for each job may have no connection when the drain begins.
func TestDrainBeginsBetweenConnections(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t, path{}, Options{})
	w.admin.value("RPUSH due" + strings.Repeat(" job", 1000))
	w.connect().value(takeDue)
	time.Sleep(drainQuiet)
	k := w.connect()
	k.ask("LPUSH jobs job", ":1\r\n")
	k.Close()
	eventually(t, "the end of the connection", func() bool { return len(w.conns.List()) == 2 })
	began := time.Now()
	<-w.beginDrain(t.Context())
	if quiet := time.Since(began); quiet < drainQuiet/2 {
		t.Errorf("the drain ended after %v", quiet)
	}
}

func TestDrainHandsOutNoJobs(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t, path{}, Options{})
	waiter := w.connect()
	waiter.send("BRPOP empty 0\r\n")
	w.awaitBlocked(1)
	<-w.beginDrain(t.Context())
	waiter.closed()
	for _, r := range popRequests {
		k := w.prepare(r)
		k.request()
		if r.lines[0] == "MULTI" {
			k.expect("+OK\r\n+QUEUED\r\n+QUEUED\r\n")
		}
		k.closed()
		k.Close()
		w.expectLeft(k, "in a drain", "a b c")
	}
	if n := w.pops.Returned(); n != 0 {
		t.Errorf("%d jobs have left their queue for a moment", n)
	}
	w.admin.ask("LPOP empty", "$-1\r\n")
	w.admin.ask(`EVAL "return redis.call('INCR', KEYS[1])" 1 n`, ":1\r\n")
}

// A pop that is on its way through the log when the drain begins is waited for, and so are its jobs.
func TestDrainWaitsForPopInFlight(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t, path{}, Options{})
	k := w.prepare(popRequests[len(popRequests)-1])
	release := w.holdWrites()
	k.request()
	k.awaitWrite()
	drained := w.beginDrain(t.Context())
	select {
	case <-drained:
		t.Fatal("the drain has not waited")
	case <-time.After(4 * drainPoll):
	}
	release()
	<-drained
}

// Clients that hold no jobs do not keep a node from stopping, however busy they are.
func TestDrainIgnoresProducers(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t, path{}, Options{})
	ctx, cancel := context.WithTimeout(t.Context(), hangGuard)
	defer cancel()
	w.admin.value("LPUSH jobs a")
	for drained := w.beginDrain(ctx); ; w.admin.value("LPUSH jobs a") {
		select {
		case <-drained:
			must(t, ctx.Err())
			return
		default:
		}
	}
}
