package budget

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"github.com/trivetdb/trivet/test/random"
)

const mb = 1 << 20

func limited(bytes int64) *Budget {
	b := New(nil)
	b.SetLimit(bytes)
	return b
}

// Clients grow step by step to any size, and hold what they have while they wait. Others never stop
// asking for a little. Synctest finds a deadlock, and nobody may wait longer than it takes to serve
// everybody twice: once in turn, and once more for those who pass with the second overdraft.
func TestNobodyWaitsForEver(t *testing.T) {
	rng := random.New(t)
	for range random.Size(60, 5000) {
		const steps, pause = 5, time.Millisecond
		limit, clients := (1+rng.IntN(32))*mb, 2+rng.IntN(20)
		plans := make([][]int, clients)
		for i := range plans {
			for range 4 * steps {
				plans[i] = append(plans[i], Small+rng.IntN(Small<<rng.IntN(10)))
			}
		}
		synctest.Test(t, func(t *testing.T) {
			b := limited(int64(limit))
			var finite, endless sync.WaitGroup
			var over atomic.Bool
			take := func(a *Account, use Use, n int) {
				began := time.Now()
				a.Take(use, n, nil)
				if waited := time.Since(began); waited > 2*time.Duration(clients+4)*steps*pause {
					t.Errorf("waited %v among %d clients", waited, clients)
					over.Store(true)
				}
				b.mu.Lock()
				if b.within() > int64(limit)*7/4 { // with the reserves of the size classes
					t.Errorf("all but one hold %d of %d bytes", b.within(), limit)
				}
				b.mu.Unlock()
				time.Sleep(pause)
			}
			for _, plan := range plans {
				finite.Go(func() {
					a := b.NewAccount()
					defer a.End()
					for i, n := range plan {
						use := []Use{Requests, Queue, Expected, Replies}[n%4]
						take(a, use, int(a.Get(use))+n)
						if (i+1)%steps == 0 {
							for use := range uses {
								a.Set(use, 0)
							}
						}
					}
				})
			}
			for range 4 {
				endless.Go(func() {
					for a, began := b.NewAccount(), time.Now(); !over.Load() && time.Since(began) < time.Minute; a.Set(Requests, 0) {
						take(a, Requests, limit/3)
					}
				})
			}
			finite.Wait()
			over.Store(true)
			if endless.Wait(); b.Bytes() != 0 || b.overdraft != nil || len(b.queue) > 0 {
				t.Errorf("%d bytes and %d waiters are left", b.Bytes(), len(b.queue))
			}
		})
	}
}

func TestWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := limited(10 * mb)
		idle, slow, next, other := b.NewAccount(), b.NewAccount(), b.NewAccount(), b.NewAccount()
		idle.Set(Queue, 6*mb)
		if !slow.TryTake(Requests, 100*mb) || !other.TryTake(Requests, 2*mb) || next.TryTake(Requests, 5*mb) {
			t.Fatal("one may exceed the limit, and the others share it")
		}
		cancel, got := make(chan struct{}), make(chan bool)
		wait := func(n int) {
			go func() { got <- next.Take(Requests, n, cancel) }()
			time.Sleep(time.Second)
		}
		wait(20 * mb)
		if i, j := b.Obstacle([]*Account{idle}), b.Obstacle([]*Account{idle, slow}); i != -1 || j != 1 || b.Blocked() != time.Second {
			t.Errorf("in the way of one that needs the overdraft: %d and %d, for %v", i, j, b.Blocked())
		}
		if cancel <- struct{}{}; <-got || next.Waits() || b.Obstacle([]*Account{slow}) != -1 {
			t.Error("a wait that was cancelled goes on")
		}
		wait(5 * mb)
		if i, j := b.Obstacle([]*Account{other}), b.Obstacle([]*Account{other, idle}); i != -1 || j != 1 {
			t.Errorf("in the way of one that needs a part: %d and %d", i, j)
		}
		if idle.End(); !<-got || b.Bytes() != 107*mb {
			t.Errorf("%d bytes are held", b.Bytes())
		}
	})
}

func TestPressureLowersTheLimit(t *testing.T) {
	level := 2
	b := New(func() int { return level })
	b.SetLimit(16 * mb)
	if !b.NewAccount().TryTake(Requests, 5*mb) || b.NewAccount().TryTake(Requests, 5*mb) {
		t.Error("under pressure they go one at a time")
	}
	if level = 0; !b.NewAccount().TryTake(Requests, 5*mb) {
		t.Error("the limit stays low")
	}
}

func TestMessageCountsOnce(t *testing.T) {
	b, text := limited(mb), strings.Repeat("x", 2*mb)
	first, second := b.NewAccount(), b.NewAccount()
	first.Share(text)
	second.Share(text)
	if b.Bytes() != 2*mb || b.Flooded() {
		t.Errorf("%d bytes are held", b.Bytes())
	}
	if second.Set(Messages, mb); !b.Flooded() {
		t.Error("messages may take any memory")
	}
	if second.End(); first.Unshare(make([]byte, len(text))) || !first.Unshare(unsafe.Slice(unsafe.StringData(text), len(text))) || b.Bytes() != 0 {
		t.Errorf("%d bytes are left", b.Bytes())
	}
}

// A request does not wait behind all the transactions that grow, and does not starve them either.
func TestRequestsPassTransactions(t *testing.T) {
	b := New(nil)
	for _, use := range []Use{Queue, Queue, Queue, Requests, Requests, Queue, Queue} {
		b.queue = slices.Insert(b.queue, b.placeFor(use), &waiter{use: use})
	}
	for i, want := range []Use{Queue, Requests, Queue, Requests, Queue, Queue, Queue} {
		if got := b.queue[i].use; got != want {
			t.Errorf("place %d has use %d, not %d", i, got, want)
		}
	}
}

// Uploads that began before the heap grew tight do not keep a request from the rest of the limit.
func TestRequestsPassUploadsUnderPressure(t *testing.T) {
	level := 0
	b := New(func() int { return level })
	b.SetLimit(16 * mb)
	b.NewAccount().TakeWithin(Half, Requests, 8*mb, nil)
	b.NewAccount().TakeWithin(Half, Requests, 2*mb, nil)
	if level = 3; !b.NewAccount().TryTake(Requests, 8*mb) || b.NewAccount().TryTake(Requests, mb) {
		t.Errorf("%d bytes are held", b.Bytes())
	}
}

// Workers do not wait for a whole burst of producers, and do not starve them either.
func TestUrgentAccountsAlternate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, order := limited(mb), ""
		first := b.NewAccount()
		first.Take(Requests, 2*mb, nil)
		for _, name := range "abcdeXYZ" {
			go func() {
				a := b.NewAccount()
				defer a.End()
				a.Urge(name < 'a')
				a.Take(Requests, 2*mb, nil)
				order += string(name)
			}()
			synctest.Wait()
		}
		first.End()
		if synctest.Wait(); order != "aXbYcZde" {
			t.Error(order)
		}
	})
}

// A postponed transaction waits for a pipeline's pops, so the pipeline must not wait for it.
func TestStepBack(t *testing.T) {
	b := limited(16 * mb)
	transaction, pipeline := b.NewAccount(), b.NewAccount()
	transaction.Set(Queue, Small)
	transaction.Take(Expected, 17*mb, nil)
	pipeline.Set(Expected, 20*mb)
	if transaction.Set(Expected, 0); pipeline.TryTake(Expected, 17*mb) {
		t.Error("the transaction has lost its overdraft")
	}
	if transaction.StepBack(); !pipeline.TryTake(Expected, 17*mb) {
		t.Error("the pipeline still waits")
	}
}
