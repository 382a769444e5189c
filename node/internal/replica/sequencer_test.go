package replica

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/consensus"
)

// A bench is a sequencer whose log applies entries at once, as long as the gate is open.
type bench struct {
	*sequencer
	machine *machine
	leads   bool
	gate    chan struct{} // closed when it is open
	entries []int         // batches in each
}

func (b *bench) Leads() bool          { return b.leads }
func (b *bench) Stamp() (int64, bool) { return time.Now().UnixMilli(), b.leads }
func (b *bench) Committed()           {}

func (b *bench) Propose(build func() ([]byte, error)) (uint64, any, error) {
	data, err := build()
	if err != nil {
		return 0, nil, err
	}
	<-b.gate
	index := b.machine.applied.load() + 1
	return index, b.machine.Apply(index, data), nil
}

// onBench runs f on virtual time.
func onBench(t *testing.T, leads bool, f func(*testing.T, *bench)) {
	synctest.Test(t, func(t *testing.T) {
		b := &bench{machine: newTestMachine(func(err error) { t.Error(err) }), leads: leads, gate: make(chan struct{})}
		b.sequencer = newSequencer(sequencerConfig{
			inFlight: &inFlight{},
			log:      b, clock: b, room: func(int) error { return nil },
			proposed: func(batches, _ int) { b.entries = append(b.entries, batches) },
		})
		ctx, cancel := context.WithCancel(t.Context())
		go b.run(ctx)
		f(t, b)
		cancel()
		<-b.closed
		if _, _, err := b.submit(t.Context(), nil); !errors.Is(err, consensus.ErrUnknown) {
			t.Errorf("after the end: %v", err)
		}
	})
}

func batchOf(origin, seq uint64, args ...string) *fsm.Batch {
	return &fsm.Batch{Origin: fsm.Origin{ID: origin, Life: 1}, Seq: seq, Body: command(args...).Append(nil, 0)}
}

// TestSequencerShares holds the machine while batches of several origins come
// in: they share the next entry, and each gets its own result.
func TestSequencerShares(t *testing.T) {
	onBench(t, true, func(t *testing.T, b *bench) {
		var wait sync.WaitGroup
		submit := func(batch *fsm.Batch, want string) {
			wait.Go(func() {
				index, result, err := b.submit(t.Context(), batch)
				got := fmt.Sprint(result.Outcome)
				for _, r := range result.Replies {
					got += " " + r.Str
				}
				if err != nil || got != want || index == 0 {
					t.Errorf("%s: got %q, want %q, at %d: %v", batch.Body, got, want, index, err)
				}
			})
		}
		submit(batchOf(1, 1, "GETSET", "k", "1"), "0 ")
		synctest.Wait()
		submit(batchOf(2, 1, "GETSET", "k", "2"), "0 1")
		synctest.Wait()
		wait.Go(func() {
			if index, result, err := b.submit(t.Context(), nil); index == 0 || result.Replies != nil || err != nil {
				t.Errorf("no batch: %d, %v, %v", index, result, err)
			}
		})
		synctest.Wait()
		submit(batchOf(3, 1, "GETSET", "k", "3"), "0 2")
		synctest.Wait()
		submit(batchOf(2, 1, "GETSET", "k", "2"), "1 1") // once more, in the same entry
		synctest.Wait()
		submit(batchOf(4, 1, "SET", "large", strings.Repeat("x", maxEntry)), "0 OK")
		synctest.Wait()
		submit(batchOf(5, 1, "GETSET", "k", "5"), "0 3")
		synctest.Wait()
		close(b.gate)
		wait.Wait()
		if fmt.Sprint(b.entries) != "[1 3 1 1]" {
			t.Errorf("entries of %v batches", b.entries)
		}
	})
}

func TestSequencerLeaves(t *testing.T) {
	onBench(t, true, func(t *testing.T, b *bench) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if _, _, err := b.submit(ctx, batchOf(1, 1, "SET", "k", "v")); !errors.Is(err, consensus.ErrUnknown) {
			t.Errorf("the caller left: %v", err)
		}
		close(b.gate)
	})
}

func TestSequencerWithoutQuorum(t *testing.T) {
	onBench(t, false, func(t *testing.T, b *bench) {
		if _, _, err := b.submit(t.Context(), batchOf(1, 1, "SET", "k", "v")); !errors.Is(err, consensus.ErrNotProposed) {
			t.Errorf("on a follower: %v", err)
		}
	})
}
