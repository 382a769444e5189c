package replica

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/consensus/lead"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/test/random"
)

// A script is a proposer with a leader that does what the test says, on a
// state that applies what it is sent. Time is virtual.
type script struct {
	*proposer
	stop    context.CancelFunc
	mu      sync.Mutex
	state   *fsm.State
	index   uint64
	sent    []sending
	answers []func(context.Context, *fsm.Batch) (uint64, fsm.Result, error) // the last one is repeated
}

type sending struct {
	to    lead.Leader
	seq   uint64
	bytes int
	at    time.Time
}

// timing is the default.
var timing = Timing{Hold: 2 * time.Second, HoldBehind: 6 * time.Second, HoldSent: 10 * time.Second}

var leaderA, leaderB = lead.Leader{ID: "a", Addr: "a:1"}, lead.Leader{ID: "b", Addr: "b:1"}

// scripted runs f in a bubble with a proposer whose leader is a.
func scripted(t *testing.T, f func(t *testing.T, s *script)) {
	synctest.Test(t, func(t *testing.T) {
		s := &script{state: fsm.NewStateAt(fsm.NewestLevel)}
		ctx, cancel := context.WithCancel(context.Background())
		s.stop = cancel
		s.proposer = newProposer(proposerConfig{
			origin: fsm.Origin{ID: 7, Life: 1}, leaders: lead.NewTracker(), timing: timing, delay: &delay{}, send: s.answer,
			level: func() uint64 { return fsm.NewestLevel },
			works: func(context.Context, lead.Leader) bool { return false },
		})
		s.leaders.Set(leaderA)
		done := make(chan struct{})
		go func() {
			defer close(done)
			s.run(ctx)
		}()
		defer func() {
			cancel()
			<-done
		}()
		f(t, s)
	})
}

func (s *script) answer(ctx context.Context, to lead.Leader, b *fsm.Batch) (uint64, fsm.Result, error) {
	s.mu.Lock()
	s.sent = append(s.sent, sending{to, b.Seq, len(b.Body), time.Now()})
	next := s.apply
	if len(s.answers) > 0 {
		next = s.answers[0]
		if len(s.answers) > 1 {
			s.answers = s.answers[1:]
		}
	}
	s.mu.Unlock()
	return next(ctx, b)
}

// What a leader can do to a batch.

func (s *script) apply(_ context.Context, b *fsm.Batch) (uint64, fsm.Result, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.index++
	results, err := s.state.Apply(s.index, fsm.Entry{Time: 1, Batches: []fsm.Batch{*b}})
	if err != nil {
		return 0, fsm.Result{}, err
	}
	return s.index, results[0], nil
}

func (s *script) loseAnswer(ctx context.Context, b *fsm.Batch) (uint64, fsm.Result, error) {
	s.apply(ctx, b)
	return 0, fsm.Result{}, consensus.ErrUnknown
}

func loseRequest(context.Context, *fsm.Batch) (uint64, fsm.Result, error) {
	return 0, fsm.Result{}, consensus.ErrUnknown
}

func notLeading(context.Context, *fsm.Batch) (uint64, fsm.Result, error) {
	return 0, fsm.Result{}, fmt.Errorf("asked in vain: %w", consensus.ErrNotProposed)
}

// silent never answers.
func silent(ctx context.Context, _ *fsm.Batch) (uint64, fsm.Result, error) {
	<-ctx.Done()
	return 0, fsm.Result{}, consensus.ErrUnknown
}

// breaks is silent until the link notices.
func breaks(ctx context.Context, _ *fsm.Batch) (uint64, fsm.Result, error) {
	task.Sleep(ctx, 3*time.Second)
	return 0, fsm.Result{}, consensus.ErrUnknown
}

func command(args ...string) *fsm.Group {
	g := &fsm.Group{}
	raw := make([][]byte, len(args))
	for i, a := range args {
		raw[i] = []byte(a)
	}
	g.Add(fsm.Lookup(args[0]), raw, nil)
	return g
}

// incr sends one INCR and returns its reply.
func (s *script) incr() (int64, error) {
	replies, _, err := s.write(context.Background(), 0, command("INCR", "n"))
	if err != nil {
		return 0, err
	}
	return replies[0].Int, nil
}

func (s *script) value() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state.Read(fsm.Request{Command: fsm.Lookup("GET"), Args: [][]byte{[]byte("GET"), []byte("n")}}).Str
}

func TestProposerExactlyOnce(t *testing.T) {
	type answers = []func(context.Context, *fsm.Batch) (uint64, fsm.Result, error)
	for name, make := range map[string]func(*script) answers{
		"at once":                func(s *script) answers { return answers{s.apply} },
		"answer lost":            func(s *script) answers { return answers{s.loseAnswer, s.apply} },
		"answers lost":           func(s *script) answers { return answers{s.loseAnswer, s.loseAnswer, s.loseAnswer, s.apply} },
		"request lost":           func(s *script) answers { return answers{loseRequest, s.apply} },
		"not proposed":           func(s *script) answers { return answers{notLeading, notLeading, s.apply} },
		"lost, then no leader":   func(s *script) answers { return answers{s.loseAnswer, notLeading, notLeading, s.apply} },
		"no leader, then lost":   func(s *script) answers { return answers{notLeading, s.loseAnswer, s.apply} },
		"a leader falls silent":  func(s *script) answers { return answers{silent, s.apply} },
		"lost for a long time":   func(s *script) answers { return answers{loseRequest, breaks, loseRequest, s.apply} },
		"applied, silent, again": func(s *script) answers { return answers{s.loseAnswer, breaks, s.apply} },
	} {
		t.Run(name, func(t *testing.T) {
			scripted(t, func(t *testing.T, s *script) {
				s.answers = make(s)
				for want := int64(1); want <= 3; want++ {
					if got, err := s.incr(); got != want || err != nil {
						t.Fatalf("INCR number %d: %d, %v", want, got, err)
					}
				}
				if got := s.value(); got != "3" {
					t.Errorf("the counter is %s after 3 increments", got)
				}
			})
		})
	}
}

// TestProposerChance has many sessions increment one counter while the leader
// does one thing or the other.
func TestProposerChance(t *testing.T) {
	chance := random.New(t)
	for range 20 {
		scripted(t, func(t *testing.T, s *script) {
			s.answers = []func(context.Context, *fsm.Batch) (uint64, fsm.Result, error){
				func(ctx context.Context, b *fsm.Batch) (uint64, fsm.Result, error) {
					time.Sleep(time.Duration(chance.IntN(3)) * time.Millisecond)
					switch chance.IntN(8) {
					case 0:
						return s.loseAnswer(ctx, b)
					case 1:
						return loseRequest(ctx, b)
					case 2, 3:
						return notLeading(ctx, b)
					}
					return s.apply(ctx, b)
				},
			}
			seen := make(chan int64, 1000)
			var wait sync.WaitGroup
			for range 20 {
				wait.Go(func() {
					for last := int64(0); len(seen) < 500; {
						n, err := s.incr()
						if err != nil || n <= last {
							t.Errorf("%d after %d, %v", n, last, err)
						}
						last = n
						seen <- n
					}
				})
			}
			wait.Wait()
			close(seen)
			once := map[int64]bool{}
			for n := range seen {
				once[n] = true
			}
			if got := s.value(); got != fmt.Sprint(len(once)) || s.resent.Load() == 0 {
				t.Errorf("the counter is %s after %d different replies, %d batches sent again", got, len(once), s.resent.Load())
			}
		})
	}
}

func TestProposerSuperseded(t *testing.T) {
	scripted(t, func(t *testing.T, s *script) {
		s.answers = append(s.answers, func(context.Context, *fsm.Batch) (uint64, fsm.Result, error) {
			return 9, fsm.Result{Outcome: fsm.Superseded}, nil
		})
		if _, err := s.incr(); !errors.Is(err, backend.ErrUnknown) {
			t.Errorf("superseded: %v", err)
		}
	})
}

// TestProposerFewReplies is answered with less than it asked for, as a node that
// was taken out of the cluster meanwhile is.
func TestProposerFewReplies(t *testing.T) {
	scripted(t, func(t *testing.T, s *script) {
		s.answers = append(s.answers, func(context.Context, *fsm.Batch) (uint64, fsm.Result, error) {
			return 9, fsm.Result{Outcome: fsm.Replayed}, nil
		})
		if _, err := s.incr(); !errors.Is(err, backend.ErrUnknown) {
			t.Errorf("no reply: %v", err)
		}
	})
}

// TestProposerFollowsLeader has the leader change in the middle of a call that
// it never answers.
func TestProposerFollowsLeader(t *testing.T) {
	scripted(t, func(t *testing.T, s *script) {
		s.answers = append(s.answers, silent, s.apply)
		time.AfterFunc(300*time.Millisecond, func() { s.leaders.Set(lead.Leader{}) })
		time.AfterFunc(900*time.Millisecond, func() { s.leaders.Set(leaderB) })
		began := time.Now()
		n, err := s.incr()
		if took := time.Since(began); n != 1 || err != nil || took < 900*time.Millisecond || took > 950*time.Millisecond {
			t.Errorf("%d, %v after %v", n, err, took)
		}
		if len(s.sent) != 2 || s.sent[0].to != leaderA || s.sent[1].to != leaderB || s.sent[0].seq != s.sent[1].seq {
			t.Errorf("sent %v", s.sent)
		}
	})
}

func TestProposerWithoutLeader(t *testing.T) {
	scripted(t, func(t *testing.T, s *script) {
		s.leaders.Set(lead.Leader{})
		began := time.Now()
		var wait sync.WaitGroup
		for i := range 5 {
			wait.Go(func() {
				time.Sleep(time.Duration(i) * 100 * time.Millisecond)
				asked := time.Now()
				_, err := s.incr()
				if took := time.Since(asked); !errors.Is(err, backend.ErrNoLeader) || took > timing.Hold {
					t.Errorf("write %d: %v after %v", i, err, took)
				}
			})
		}
		wait.Wait()
		if took := time.Since(began); took < timing.Hold || len(s.sent) > 0 {
			t.Errorf("gave up after %v, %d sent", took, len(s.sent))
		}
		s.leaders.Set(leaderA)
		if n, err := s.incr(); n != 1 || err != nil {
			t.Errorf("with a leader: %d, %v", n, err)
		}
	})
}

// TestProposerUnknown sends a batch that nobody answers any more. Its session
// hears so after timing.HoldSent; those that wait behind it were surely not sent, and
// hear so after timing.HoldBehind.
func TestProposerUnknown(t *testing.T) {
	for name, lost := range map[string]func(context.Context, *fsm.Batch) (uint64, fsm.Result, error){
		"silent": silent, "always lost": loseRequest,
	} {
		t.Run(name, func(t *testing.T) {
			scripted(t, func(t *testing.T, s *script) {
				s.answers = append(s.answers, lost)
				began := time.Now()
				first := make(chan error)
				go func() {
					_, err := s.incr()
					first <- err
				}()
				time.Sleep(time.Second)
				_, err := s.incr()
				if took := time.Since(began); !errors.Is(err, backend.ErrNoLeader) || took != time.Second+timing.HoldBehind {
					t.Errorf("the write behind: %v after %v", err, took)
				}
				err = <-first
				if took := time.Since(began); !errors.Is(err, backend.ErrUnknown) || took != timing.HoldSent {
					t.Errorf("the write sent: %v after %v", err, took)
				}
				if tries := len(s.sent); tries > int(timing.HoldSent/lead.RetryPause)+1 {
					t.Errorf("sent %d times in %v", tries, timing.HoldSent)
				}
				s.mu.Lock()
				s.answers = nil
				s.mu.Unlock()
				if n, err := s.incr(); n != 1 || err != nil || s.sent[len(s.sent)-1].seq != 2 {
					t.Errorf("the next batch: %d, %v, %v", n, err, s.sent[len(s.sent)-1])
				}
			})
		})
	}
}

func TestProposerStops(t *testing.T) {
	for name, test := range map[string]struct {
		now  lead.Leader
		want error
	}{
		"without a leader": {lead.Leader{}, backend.ErrNoLeader},
		"with a batch out": {leaderA, backend.ErrUnknown},
	} {
		t.Run(name, func(t *testing.T) {
			scripted(t, func(t *testing.T, s *script) {
				s.answers = append(s.answers, silent)
				s.leaders.Set(test.now)
				began := time.Now()
				errs := make(chan error, 2)
				try := func() {
					_, err := s.incr()
					errs <- err
				}
				go try()
				synctest.Wait()
				go try() // waits for its batch
				synctest.Wait()
				s.stop()
				got := []error{<-errs, <-errs}
				if errors.Is(got[0], backend.ErrNoLeader) {
					got[0], got[1] = got[1], got[0]
				}
				if !errors.Is(got[0], test.want) || !errors.Is(got[1], backend.ErrNoLeader) || time.Since(began) > 0 {
					t.Errorf("%v after %v", got, time.Since(began))
				}
				if _, err := s.incr(); !errors.Is(err, backend.ErrNoLeader) || time.Since(began) > 0 {
					t.Errorf("after the end: %v, after %v", err, time.Since(began))
				}
			})
		})
	}
}

// TestProposerFullAfterLostReply has a batch applied whose reply is lost, and then finds the
// leader's disk full. The client must not be told that the write was refused.
func TestProposerFullAfterLostReply(t *testing.T) {
	full := func(context.Context, *fsm.Batch) (uint64, fsm.Result, error) { return 0, fsm.Result{}, errFull }
	scripted(t, func(t *testing.T, s *script) {
		s.works = func(context.Context, lead.Leader) bool { return true }
		s.answers = append(s.answers[:0], full)
		began := time.Now()
		if _, err := s.incr(); err != backend.ErrFull || time.Since(began) > lead.RetryPause {
			t.Errorf("never proposed: %v after %v", err, time.Since(began))
		}
		s.answers = append(s.answers[:0], s.loseAnswer, full, s.apply)
		if n, err := s.incr(); n != 1 || err != nil {
			t.Errorf("with space again: %d, %v", n, err)
		}
		s.answers = append(s.answers[:0], s.loseAnswer, full)
		if _, err := s.incr(); err != backend.ErrUnknown {
			t.Errorf("the counter is %s, and the client gets %v", s.value(), err)
		}
	})
}

// After large replies the node sends another batch, so that no state keeps them. What the entry had no
// room for goes back to the session, which may have to wait for memory.
func TestLargeRepliesAreReleased(t *testing.T) {
	scripted(t, func(t *testing.T, s *script) {
		g := internalCommand("EVAL", []string{"local s, all = ('x'):rep(1e6), {} for i = 1, 40 do all[i] = s end return all", "0"})
		g.Add(fsm.Lookup("INCR"), [][]byte{nil, []byte("n")}, nil)
		g.Yields = true
		if replies, _, err := s.write(t.Context(), 0, g); err != nil || len(replies) != 1 || len(replies[0].Elems) != 40 {
			t.Fatalf("%d replies: %v", len(replies), err)
		}
		time.Sleep(time.Second)
		s.mu.Lock()
		defer s.mu.Unlock()
		if len(s.sent) != 2 || s.state.Replies(&fsm.Batch{Origin: s.origin, Seq: 1}) != nil {
			t.Errorf("the replies are kept, or there are too many batches: %v", s.sent)
		}
	})
}

// The next command could load as much again, so it does not share the batch that releases huge replies.
func TestHugeRepliesAreReleasedFirst(t *testing.T) {
	scripted(t, func(t *testing.T, s *script) {
		g := internalCommand("EVAL", []string{"local s, all = ('x'):rep(1e6), {} for i = 1, 40 do all[i] = s end return all", "0"})
		g.Add(fsm.Lookup("INCR"), [][]byte{nil, []byte("n")}, nil)
		if replies, _, err := s.write(t.Context(), 0, g); err != nil || len(replies) != 2 || replies[1].Int != 1 {
			t.Fatalf("%d replies: %v", len(replies), err)
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if len(s.sent) != 3 {
			t.Errorf("the batches are %v", s.sent)
		}
	})
}
