package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/clock"
)

func entryOf(at int64, batches ...*fsm.Batch) []byte {
	e := fsm.Entry{Time: at}
	for _, b := range batches {
		e.Batches = append(e.Batches, *b)
	}
	return e.Append(nil)
}

// newTestMachine returns a machine of the newest level without a node.
func newTestMachine(onFail func(error)) *machine {
	m := newMachine(machineConfig{events: noEvents{onFail}})
	m.state = fsm.NewStateAt(fsm.NewestLevel)
	return m
}

// TestMachineStops gives the machine entries that it cannot apply. It says so
// once, and does nothing any more.
func TestMachineStops(t *testing.T) {
	good := entryOf(1, batchOf(1, 1, "SET", "k", "v"))
	flipped := append([]byte(nil), good...)
	flipped[len(flipped)-1] ^= 1
	newer := append([]byte(nil), good...)
	newer[0]++
	for name, test := range map[string]struct {
		data []byte
		want error
	}{
		"empty":           {nil, fsm.ErrDamaged},
		"a flipped bit":   {flipped, fsm.ErrDamaged},
		"cut off":         {good[:len(good)-1], fsm.ErrDamaged},
		"of a newer kind": {newer, fsm.ErrNewer},
		"unknown command": {entryOf(1, &fsm.Batch{Origin: fsm.Origin{ID: 1, Life: 1}, Seq: 2, Body: []byte{0, 1, 1, 6, 'N', 'E', 'W'}}), fsm.ErrNewer},
		"no command":      {entryOf(1, &fsm.Batch{Origin: fsm.Origin{ID: 1, Life: 1}, Seq: 2, Body: []byte{0, 9}}), fsm.ErrDamaged},
	} {
		t.Run(name, func(t *testing.T) {
			var fatal []error
			m := newTestMachine(func(err error) { fatal = append(fatal, err) })
			if _, ok := m.Apply(5, good).([]fsm.Result); !ok || m.applied.load() != 5 {
				t.Fatal("a good entry was not applied")
			}
			for range 2 {
				if _, ok := m.Apply(6, test.data).(error); !ok {
					t.Error("applied")
				}
			}
			if _, ok := m.Apply(7, good).(error); !ok {
				t.Error("went on with a good entry")
			}
			if len(fatal) != 1 || !errors.Is(fatal[0], test.want) {
				t.Errorf("fatal: %v", fatal)
			}
			m.SetMembers(8, nil)
			_, readErr := m.read(&fsm.Request{Command: fsm.Lookup("DBSIZE"), Args: [][]byte{[]byte("DBSIZE")}})
			_, snapErr := m.Snapshot()
			_, freezeErr := m.freeze()
			if m.applied.load() != 5 || readErr == nil || snapErr == nil || freezeErr == nil {
				t.Errorf("applied %d; read: %v; snapshot: %v; freeze: %v", m.applied.load(), readErr, snapErr, freezeErr)
			}
		})
	}
}

// TestLevelDurable stops a machine that cannot note a level: an older version would
// find the data as if it were its own.
func TestLevelDurable(t *testing.T) {
	var fatal error
	var kept []uint64
	fault := errors.New("input/output error")
	m := newMachine(machineConfig{events: noEvents{func(err error) { fatal = err }}})
	m.saveLevel = func(level uint64) error {
		if m.applied.load() >= 2 || m.level.Load() == level {
			t.Error("the entry counts before its level is durable")
		}
		kept = append(kept, level)
		return fault
	}
	entry := func(index uint64, words ...string) (uint64, []byte) {
		var g fsm.Group
		var args [][]byte
		for _, w := range words {
			args = append(args, []byte(w))
		}
		g.Add(fsm.Lookup(words[0]), args, nil)
		e := fsm.Entry{Batches: []fsm.Batch{{Origin: fsm.Origin{ID: 1, Life: 1}, Seq: index, Body: g.Append(nil, 0)}}}
		return index, e.Append(nil)
	}
	m.Apply(entry(1, "SET", "k", "v"))
	if fatal != nil || kept != nil {
		t.Fatalf("an entry that raises nothing: %v, %v", fatal, kept)
	}
	m.Apply(entry(2, "TX|LEVEL", "1"))
	if !errors.Is(fatal, fault) || m.applied.load() != 1 || len(kept) != 1 || kept[0] != 1 {
		t.Errorf("fatal %v, applied %d, kept %v", fatal, m.applied.load(), kept)
	}
}

// A node whose disk is full loads a snapshot of a new level, and saves the level once it can.
func TestLevelOnFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMachine(machineConfig{clock: clock.New(time.Now, slog.New(slog.DiscardHandler)), events: noEvents{func(err error) { t.Error(err) }}})
		var saved uint64
		m.saveLevel = func(uint64) error { return fmt.Errorf("write: %w", syscall.ENOSPC) }
		var snapshot bytes.Buffer
		if err := errors.Join(fsm.NewStateAt(fsm.NewestLevel).Freeze().Encode(&snapshot), m.Restore(&snapshot)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		m.saveLevel = func(level uint64) error { saved = level; return nil }
		if m.Apply(1, entryOf(1)); saved != fsm.NewestLevel {
			t.Errorf("level %d is saved", saved)
		}
	})
}

// TestStopEndsWaits has a read wait for an entry while its node stops. The node waits for that
// read, which must not go on until its own time is up.
func TestStopEndsWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stop := make(chan struct{})
		m := newMachine(machineConfig{events: noEvents{func(err error) { t.Error(err) }}, stop: stop})
		time.AfterFunc(time.Millisecond, func() { close(stop) })
		ctx, cancel := context.WithTimeout(t.Context(), timing.Hold)
		defer cancel()
		if err := m.applied.wait(ctx, 7); !errors.Is(err, errStopping) {
			t.Errorf("the wait ended with %v", err)
		}
	})
}

// TestStreamWaitersRestored has a node get a snapshot in the place of entries.
func TestStreamWaitersRestored(t *testing.T) {
	m := newMachine(machineConfig{clock: clock.New(time.Now, slog.New(slog.DiscardHandler)), events: noEvents{func(err error) { t.Error(err) }}})
	state := fsm.NewStateAt(fsm.NewestLevel)
	var g fsm.Group
	g.Add(fsm.Lookup("XADD"), [][]byte{[]byte("XADD"), []byte("s"), []byte("7"), []byte("f"), []byte("v")}, nil)
	entry := fsm.Entry{Time: 1, Batches: []fsm.Batch{{Origin: fsm.Origin{ID: 1, Life: 1}, Seq: 1, Body: g.Append(nil, 3)}}}
	if _, err := state.Apply(1, entry); err != nil {
		t.Fatal(err)
	}
	r, w := io.Pipe()
	go func() { w.CloseWithError(state.Freeze().Encode(w)) }()
	wait, _ := fsm.Lookup("XREAD").Handler.Wait([][]byte{[]byte("XREAD"), []byte("BLOCK"), []byte("0"), []byte("STREAMS"), []byte("s"), []byte("6")})
	woken := 0
	place := m.blocked.Add(1, 3, wait, func() { woken++ })
	place.Watch(false)
	if err := m.Restore(r); err != nil || woken != 1 {
		t.Errorf("%v: %d woken, want 1", err, woken)
	}
	if place.Watch(false); woken != 2 { // it is there still
		t.Errorf("%d woken, want 2", woken)
	}
	place.Leave()
	if m.blocked.WakeAll(); woken != 2 || m.blocked.Len() != 0 || m.blocked.Watching() {
		t.Errorf("a client that has left is called, or known")
	}
}
