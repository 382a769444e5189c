package pubsub

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// An idler is a subscriber that ignores its messages.
type idler struct{ id int }

func (idler) Push(resp.Value) {}
func (idler) EndForPatterns() {}

// What becomes of a call.
const (
	works int32 = iota
	refused
	hangs
	answerLost
	weathers
)

// A pair is a hub, and another node that is told of it.
type pair struct {
	hub     Hub
	own     *Announcer
	other   atomic.Pointer[Remote]
	weather atomic.Int32
	calls   atomic.Int64
}

func newPair(t *testing.T) *pair {
	p := &pair{}
	p.other.Store(new(Remote))
	p.own = NewAnnouncer(t.Context(), &p.hub, Peers{Self: "a", Addrs: func() []string { return []string{"b"} }, Call: p.call})
	return p
}

func (p *pair) call(ctx context.Context, _ string, update []byte) ([]byte, error) {
	p.calls.Add(1)
	select {
	case <-time.After(time.Millisecond):
	case <-ctx.Done(): // time stops when the test ends
		return nil, ctx.Err()
	}
	weather := p.weather.Load()
	switch weather {
	case refused:
		return nil, errors.New("refused")
	case hangs:
		<-ctx.Done()
		return nil, ctx.Err()
	}
	answer, _, err := p.other.Load().Receive(update)
	if weather == answerLost {
		return nil, errors.New("broken")
	}
	return answer, err
}

// pass lets time go by as it does on a node.
func (p *pair) pass(d time.Duration) {
	for range d / RefreshEvery {
		p.own.Refresh()
		p.other.Load().Expire()
		time.Sleep(RefreshEvery)
	}
}

// TestRemoteAgrees makes random changes and failures. While calls work, the other node must count what the hub does.
func TestRemoteAgrees(t *testing.T) {
	t.Parallel()
	r := random.New(t)
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		names := []string{"", "a", "ab", "b", "a*", "*", "?b"}
		change := func() {
			k, name, s := Kind(r.IntN(int(Kinds))), names[r.IntN(len(names))], idler{r.IntN(3)}
			switch n := r.IntN(100); {
			case n == 0:
				p.hub.Clear()
			case n < 55:
				p.hub.Subscribe(k, name, s)
			default:
				p.hub.Unsubscribe(k, name, s)
			}
		}
		for step := range random.Size(2000, 200_000) {
			switch r.IntN(40) {
			case 0:
				p.weather.Store(r.Int32N(weathers))
				for range r.IntN(20) {
					change()
					p.pass(time.Duration(r.IntN(3)) * RefreshEvery)
				}
				p.weather.Store(works)
				p.pass(remoteLease + 2*RefreshEvery)
			case 1: // the other node restarts
				p.other.Store(new(Remote))
				p.pass(RefreshEvery)
			}
			for range 1 + r.IntN(3) {
				change()
			}
			p.own.Await()
			for _, name := range names {
				for _, shard := range []bool{false, true} {
					if got, want := p.other.Load().Receivers(shard, name), p.hub.Receivers(shard, name); got != want {
						t.Fatalf("step %d: the other node counts %d for %q (shard: %v), want %d", step, got, name, shard, want)
					}
				}
			}
		}
		time.Sleep(time.Second) // for the last call
	})
}

// A node that does not answer delays one subscription, and forgets the subscribers of which it hears nothing.
func TestSilentNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		p.hub.Subscribe(Channel, "news", idler{})
		p.pass(10 * remoteLease)
		if n := p.other.Load().Receivers(false, "news"); n != 1 {
			t.Fatalf("%d subscribers while the node is heard", n)
		}
		p.weather.Store(hangs)
		var waited time.Duration
		for i := range 100 {
			began := time.Now()
			p.hub.Subscribe(Channel, fmt.Sprint(i), idler{})
			p.own.Await()
			waited += time.Since(began)
			p.pass(RefreshEvery)
		}
		if n := p.other.Load().Receivers(false, "news"); n != 0 || waited != maxAwait {
			t.Errorf("%d subscribers still count, and subscriptions have waited %v", n, waited)
		}
	})
}

// Changes share calls, also if they are too many for the journal. Without subscribers there are no calls.
func TestCallsOfAnnouncer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		p.pass(time.Minute)
		if n := p.calls.Load(); n != 1 {
			t.Errorf("%d calls of an idle node, want only its first", n)
		}
		long := strings.Repeat("x", maxPattern)
		for range 2 * maxJournalParts * maxRecords / maxPattern {
			p.hub.Subscribe(Pattern, long, idler{})
			p.hub.Unsubscribe(Pattern, long, idler{})
		}
		const names = 20_000
		for i := range names {
			p.hub.Subscribe(Channel, fmt.Sprint(i), idler{})
		}
		p.own.Await()
		if n := p.calls.Load(); n > 2*maxJournalParts {
			t.Errorf("%d calls", n)
		}
		for i := range names {
			if n := p.other.Load().Receivers(false, fmt.Sprint(i)); n != 1 {
				t.Fatalf("channel %d has %d subscribers", i, n)
			}
		}
		time.Sleep(time.Second) // for the last call
	})
}

func TestRemotePatternsAreBounded(t *testing.T) {
	t.Parallel()
	var records []byte
	for i := range 2 * maxRemotePatterns / 1000 {
		records = appendRecord(records, Pattern, fmt.Sprintf("%01000d", i), 1)
	}
	var r Remote
	if _, _, err := r.Receive(update{node: "a", records: records}.encode()); err != nil {
		t.Fatal(err)
	}
	if n := len(r.nodes["a"].patterns); n != maxRemotePatterns/(1000+patternBytes) {
		t.Errorf("%d patterns are kept", n)
	}
}

// FuzzReceive checks that no update panics, and that one which is refused leaves no subscribers.
func FuzzReceive(f *testing.F) {
	whole := update{node: "a", records: appendRecord(appendRecord(nil, Channel, "news", 1), Pattern, "n*", 300)}.encode()
	for n := range len(whole) + 1 {
		f.Add(whole[:n])
	}
	f.Fuzz(func(t *testing.T, encoded []byte) {
		var r Remote
		if _, _, err := r.Receive(encoded); err != nil && r.Receivers(false, "news") != 0 {
			t.Errorf("subscribers count after %v", err)
		}
	})
}
