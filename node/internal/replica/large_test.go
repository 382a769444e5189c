package replica

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/consensus/lead"
	"github.com/trivetdb/trivet/test/random"
)

// TestLargeChance has sessions append to one value, in many parts each, while the leader
// does one thing or the other. All is there once, and small writes go on in between.
func TestLargeChance(t *testing.T) {
	chance := random.New(t)
	for range random.Size(3, 10) {
		scripted(t, func(t *testing.T, s *script) {
			s.answers = []func(context.Context, *fsm.Batch) (uint64, fsm.Result, error){
				func(ctx context.Context, b *fsm.Batch) (uint64, fsm.Result, error) {
					time.Sleep(time.Millisecond)
					if len(b.Body) > MaxWhole {
						t.Errorf("a batch of %d bytes", len(b.Body))
					}
					switch chance.IntN(8) {
					case 0:
						return s.loseAnswer(ctx, b)
					case 1:
						return loseRequest(ctx, b)
					case 2:
						return notLeading(ctx, b)
					}
					return s.apply(ctx, b)
				},
			}
			var wait sync.WaitGroup
			for i := range 3 {
				wait.Go(func() {
					g := command("APPEND", "all", manyParts)
					g.Add(fsm.Lookup("INCR"), [][]byte{nil, []byte("n")}, nil)
					g.Atomic = i == 0
					replies, index, err := s.write(t.Context(), 0, g)
					if err != nil || len(replies) != 2 || replies[0].Int%int64(len(manyParts)) != 0 || index == 0 {
						t.Errorf("got %v, %d, %v", replies, index, err)
					}
				})
			}
			for range 10 {
				if _, err := s.incr(); err != nil {
					t.Error(err)
				}
			}
			wait.Wait()
			if got := s.value(); got != "13" {
				t.Errorf("n is %s, not 13", got)
			}
		})
	}
}

// TestLargeWithoutLeader loses the leader in the middle of a large write, which then has
// no effect and says so, and those that wait behind it do not wait once more.
func TestLargeWithoutLeader(t *testing.T) {
	scripted(t, func(t *testing.T, s *script) {
		s.answers = append(s.answers, func(ctx context.Context, b *fsm.Batch) (uint64, fsm.Result, error) {
			time.Sleep(100 * time.Millisecond)
			return s.apply(ctx, b)
		})
		time.AfterFunc(350*time.Millisecond, func() { s.leaders.Set(lead.Leader{}) })
		began := time.Now()
		var wait sync.WaitGroup
		for range 3 {
			wait.Go(func() {
				_, _, err := s.write(t.Context(), 0, command("SET", "n", strings.Repeat(manyParts, 4)))
				if took := time.Since(began); !errors.Is(err, backend.ErrNoLeader) || took > 2*timing.Hold {
					t.Errorf("%v after %v", err, took)
				}
			})
		}
		wait.Wait()
		if got := s.value(); got != "" {
			t.Errorf("a refused write has an effect: %.10q", got)
		}
	})
}

// TestLargeBesideSmall has more large writes wait than there is room for in the queue.
// Small ones go on.
func TestLargeBesideSmall(t *testing.T) {
	scripted(t, func(t *testing.T, s *script) {
		s.space = semaphore.NewWeighted(1 << 20)
		s.answers = append(s.answers, func(ctx context.Context, b *fsm.Batch) (uint64, fsm.Result, error) {
			time.Sleep(10 * time.Millisecond)
			return s.apply(ctx, b)
		})
		var wait sync.WaitGroup
		for i := range 5 {
			wait.Go(func() {
				if _, _, err := s.write(t.Context(), 0, command("SET", fmt.Sprint(i), manyParts)); err != nil {
					t.Error(err)
				}
			})
		}
		for range 50 {
			began := time.Now()
			if _, _, err := s.write(t.Context(), 0, command("SET", "small", manyParts[:2*smallWrite])); err != nil || time.Since(began) > 30*time.Millisecond {
				t.Errorf("a small write: %v after %v", err, time.Since(began))
			}
		}
		wait.Wait()
	})
}

// Ten threads put back a job of 12 MB each. Sidekiq gives them 5 s, and a round trip with its sync takes 10 ms.
func TestLargeWritesHurry(t *testing.T) {
	scripted(t, func(t *testing.T, s *script) {
		s.answers = append(s.answers, func(ctx context.Context, b *fsm.Batch) (uint64, fsm.Result, error) {
			time.Sleep(10 * time.Millisecond)
			return s.apply(ctx, b)
		})
		var wait sync.WaitGroup
		began, job := time.Now(), strings.Repeat("j", 12_000_000)
		for range 10 {
			wait.Go(func() {
				if _, _, err := s.write(t.Context(), 0, command("SET", "job", job)); err != nil || time.Since(began) > 5*time.Second {
					t.Errorf("%v after %v", err, time.Since(began))
				}
			})
		}
		wait.Wait()
	})
}

// TestLargeGone drops the parts of a client that has gone.
func TestLargeGone(t *testing.T) {
	scripted(t, func(t *testing.T, s *script) {
		ctx, cancel := context.WithCancel(t.Context())
		s.answers = append(s.answers, func(ctx context.Context, b *fsm.Batch) (uint64, fsm.Result, error) {
			s.mu.Lock()
			if len(s.sent) == 3 {
				cancel()
			}
			s.mu.Unlock()
			return s.apply(ctx, b)
		})
		if _, _, err := s.write(ctx, 0, command("SET", "n", manyParts)); !errors.Is(err, backend.ErrNoLeader) {
			t.Errorf("got %v", err)
		}
		time.Sleep(time.Second)
		value := s.value()
		s.mu.Lock()
		defer s.mu.Unlock()
		if len(s.sent) != 4 || value != "" {
			t.Errorf("%d batches, n is %.10q", len(s.sent), value)
		}
	})
}

// TestLargeRefused answers each command where the state refuses what comes.
func TestLargeRefused(t *testing.T) {
	scripted(t, func(t *testing.T, s *script) {
		for _, atomic := range []bool{false, true} {
			s.stallBefore(func(int) bool { return true })
			g := command("SET", "n", manyParts)
			g.Add(fsm.Lookup("INCR"), [][]byte{nil, []byte("m")}, nil)
			g.Atomic = atomic
			replies, _, err := s.write(t.Context(), 0, g)
			if err != nil || len(replies) != 2 || !replies[1].IsError() || strings.HasPrefix(replies[0].Str, fsm.ExecAbort) != atomic {
				t.Errorf("got %v, %v", replies, err)
			}
		}
	})
}

// stallBefore lets a minute pass before some batches, so that the state drops the parts that it has.
func (s *script) stallBefore(stalls func(batch int) bool) {
	batch := 0
	s.answers = append(s.answers[:0], func(ctx context.Context, b *fsm.Batch) (uint64, fsm.Result, error) {
		s.mu.Lock()
		if batch++; stalls(batch) {
			s.index++
			if _, err := s.state.Apply(s.index, fsm.Entry{Time: int64(s.index) * time.Minute.Milliseconds()}); err != nil {
				panic(err)
			}
		}
		s.mu.Unlock()
		return s.apply(ctx, b)
	})
}

func TestLargeOutlastsAStall(t *testing.T) {
	for at := range len(manyParts)/partBytes + 5 {
		scripted(t, func(t *testing.T, s *script) {
			s.stallBefore(func(batch int) bool { return batch == at })
			replies, _, err := s.write(t.Context(), 0, command("APPEND", "n", manyParts))
			if err != nil || replies[0].IsError() || s.value() != manyParts {
				t.Errorf("with a stall before batch %d: %v, %v, and %d bytes", at, replies, err, len(s.value()))
			}
		})
	}
}

// manyParts is a value that is sent in several parts.
var manyParts = strings.Repeat("large ", MaxWhole/4)
