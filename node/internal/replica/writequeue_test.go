package replica

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/consensus/lead"
	"github.com/trivetdb/trivet/resp"
)

// TestProposerBatches fills the queue while a batch is out: what waits shares
// batches up to maxEntry, in order, and each session gets its own replies.
func TestProposerBatches(t *testing.T) {
	scripted(t, func(t *testing.T, s *script) {
		gate := make(chan struct{})
		s.answers = append(s.answers, func(ctx context.Context, b *fsm.Batch) (uint64, fsm.Result, error) {
			<-gate
			return s.apply(ctx, b)
		})
		var wait sync.WaitGroup
		sizes := []int{10, 100_000, 100_000, 100_000, 500_000, 10, 200_000, 50_000}
		for i, size := range sizes {
			wait.Go(func() {
				value := strings.Repeat(string(rune('a'+i)), size)
				g := command("SET", fmt.Sprint(i), value)
				g.Add(fsm.Lookup("GETSET"), [][]byte{[]byte("GETSET"), []byte(fmt.Sprint(i)), []byte("new")}, nil)
				replies, _, err := s.write(context.Background(), i, g)
				if err != nil || len(replies) != 2 || replies[0].Str != resp.OK.Str || replies[1].Str != value {
					t.Errorf("write %d: %d replies, %v", i, len(replies), err)
				}
			})
			synctest.Wait()
		}
		close(gate)
		wait.Wait()
		var got []int
		for _, b := range s.sent {
			got = append(got, b.bytes/1000)
		}
		// 10 | 100k 100k | 100k | 500k, alone and too large | 10 200k 50k
		if fmt.Sprint(got) != "[0 200 100 500 250]" {
			t.Errorf("batches of %v thousand bytes", got)
		}
	})
}

// What an entry had no room for goes into the next batch, ahead of all others; each
// write gets the replies to all of its commands, in their order.
func TestProposerShortBatches(t *testing.T) {
	scripted(t, func(t *testing.T, s *script) {
		// A leader that carries out two commands of each batch.
		s.answers = []func(context.Context, *fsm.Batch) (uint64, fsm.Result, error){s.shorten}
		var wait sync.WaitGroup
		for i := range 5 {
			wait.Go(func() {
				g := &fsm.Group{}
				for range 3 {
					g.Add(fsm.Lookup("APPEND"), [][]byte{nil, fmt.Append(nil, i), []byte("x")}, nil)
				}
				replies, _, err := s.write(context.Background(), 0, g)
				if err != nil || len(replies) != 3 {
					t.Errorf("write %d: %v, %v", i, replies, err)
					return
				}
				for n, v := range replies {
					if v.Int != int64(n+1) {
						t.Errorf("write %d: command %d answers %d", i, n, v.Int)
					}
				}
			})
		}
		wait.Wait()
		if n := s.batches.Load(); n < 8 {
			t.Errorf("15 commands, two a batch, took %d batches", n)
		}
	})
}

// shorten applies the first two commands of a batch.
func (s *script) shorten(_ context.Context, b *fsm.Batch) (uint64, fsm.Result, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.index++
	cut := *b
	cut.Body = firstCommands(b.Body, 2)
	results, err := s.state.Apply(s.index, fsm.Entry{Time: 1, Batches: []fsm.Batch{cut}})
	if err != nil {
		return 0, fsm.Result{}, err
	}
	return s.index, results[0], nil
}

// firstCommands returns a body of the first n commands of a body.
func firstCommands(body []byte, n int) []byte {
	var out []byte
	for len(body) > 0 && n > 0 {
		db := body[0]
		count, size := binary.Uvarint(body[1:])
		body = body[1+size:]
		take := min(int(count), n)
		var commands []byte
		for i := range int(count) {
			begin := body
			argc, size := binary.Uvarint(body)
			body = body[size:]
			for range argc {
				head, size := binary.Uvarint(body)
				body = body[size+int(head>>1):]
			}
			if i < take {
				commands = append(commands, begin[:len(begin)-len(body)]...)
			}
		}
		out = append(binary.AppendUvarint(append(out, db), uint64(take)), commands...)
		n -= take
	}
	return out
}

// A write whose entry, or those ahead of it, take long waits for as long as the
// leader gets on; its connection is not closed by the clock.
func TestProposerWaitsForWork(t *testing.T) {
	scripted(t, func(t *testing.T, s *script) {
		asked := 0
		s.works = func(_ context.Context, to lead.Leader) bool {
			asked++
			return to == leaderA && asked <= 5
		}
		s.answers = append(s.answers, silent)
		time.AfterFunc(35*time.Second, func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.answers = []func(context.Context, *fsm.Batch) (uint64, fsm.Result, error){s.apply}
		})
		began := time.Now()
		if n, err := s.incr(); n != 1 || err != nil {
			t.Errorf("%d, %v after %v", n, err, time.Since(began))
		}
		if asked < 3 {
			t.Errorf("the leader was asked %d times", asked)
		}
		// One that does not get on is given up.
		s.mu.Lock()
		s.answers = []func(context.Context, *fsm.Batch) (uint64, fsm.Result, error){silent}
		s.mu.Unlock()
		asked, began = 100, time.Now()
		if _, err := s.incr(); !errors.Is(err, backend.ErrUnknown) || time.Since(began) > timing.HoldSent+time.Second {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}

func bytesOf(words []string) (args [][]byte) {
	for _, w := range words {
		args = append(args, []byte(w))
	}
	return args
}

// A pipeline of commands that each end their entry does not keep the node's other clients waiting until it is done.
func TestCutPipelineTakesItsTurn(t *testing.T) {
	q := newWriteQueue(time.Hour, nil)
	cut, left, queued := &write{group: &fsm.Group{}, got: make([]resp.Value, 1)}, &write{group: &fsm.Group{}}, &write{}
	q.writes = []*write{queued}
	q.requeue([]*write{cut, left})
	defer q.timeout.Stop()
	if !slices.Equal(q.writes, []*write{left, queued, cut}) {
		t.Errorf("the pipeline is at place %d", slices.Index(q.writes, cut))
	}
}

func TestShortWritesPassLongOnes(t *testing.T) {
	scripted(t, func(t *testing.T, s *script) {
		long, short := &write{group: &fsm.Group{}}, &write{group: command("INCR", "n")}
		for range 100 {
			long.group.Add(fsm.Lookup("INCR"), bytesOf([]string{"INCR", "n"}), nil)
		}
		for filler, want := range map[*write]*write{long: short, short: long} {
			q := newWriteQueue(time.Hour, nil)
			q.applied([]*write{filler, long, short}, filler.group.Len())
			q.writes = []*write{long, short}
			if batch, _ := q.nextBatch(); batch[0] != want {
				t.Errorf("after %d commands have filled an entry, the next begins with %d", filler.group.Len(), batch[0].group.Len())
			}
		}
	})
}
