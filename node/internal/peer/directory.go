package peer

import (
	"context"
	"errors"
	"sync"
	"time"
)

// StatusTimeout is how long a member may take to send its Status.
const StatusTimeout = 500 * time.Millisecond

// ErrWrongNode means that another node has answered at a member's address.
var ErrWrongNode = errors.New("another node has the member's address")

// An UnansweredError refuses something because members did not send their Status.
type UnansweredError string

// Error implements error.
func (e UnansweredError) Error() string { return string(e) }

// A Directory asks other members for their Status. It remembers what each said last, and since
// when each has been unreachable. Its methods may be called concurrently.
type Directory struct {
	self string
	call Client

	mu    sync.Mutex // guards what follows
	heard map[string]heard
	// failing has the time of each member's first failed call since its last answer. It is nil
	// until this node first leads.
	failing map[string]time.Time
}

type heard struct {
	status    Status
	at        time.Time
	displaced bool // see Directory.Displaced
}

// NewDirectory returns the Directory of the node with the ID self.
func NewDirectory(self string, call Client) *Directory {
	return &Directory{self: self, call: call, heard: map[string]heard{}}
}

// Status asks another member for its Status, and records the outcome.
func (d *Directory) Status(ctx context.Context, m Member) (Status, error) {
	s, err := d.Peek(ctx, m)
	d.mu.Lock()
	defer d.mu.Unlock()
	if err == nil {
		d.heard[m.ID] = heard{status: s, at: time.Now()}
		delete(d.failing, m.ID)
		return s, nil
	}
	h := d.heard[m.ID]
	h.displaced = errors.Is(err, ErrWrongNode)
	d.heard[m.ID] = h
	if _, known := d.failing[m.ID]; !known && d.failing != nil {
		d.failing[m.ID] = time.Now()
	}
	return s, err
}

// Peek is Status without the record, for callers whose context may end at any time. Such a
// failure says nothing about the member.
func (d *Directory) Peek(ctx context.Context, m Member) (Status, error) {
	ctx, cancel := context.WithTimeout(ctx, StatusTimeout)
	defer cancel()
	s, err := CallJSON[Status](ctx, d.call, m.Addr, CallStatus, struct{}{})
	if err != nil {
		return Status{}, err
	}
	if s.ID != m.ID {
		return Status{}, ErrWrongNode
	}
	return s, nil
}

// Survey asks all members but this node at once. It returns the Status of those that answer, by ID.
func (d *Directory) Survey(ctx context.Context, members []Member) map[string]Status {
	var mu sync.Mutex
	answers := map[string]Status{}
	ForOthers(d.self, members, func(m Member) {
		if s, err := d.Status(ctx, m); err == nil {
			mu.Lock()
			defer mu.Unlock()
			answers[m.ID] = s
		}
	})
	return answers
}

// ForOthers calls f concurrently for each member but self, and waits for the calls.
func ForOthers(self string, members []Member, f func(Member)) {
	var calls sync.WaitGroup
	for _, m := range members {
		if m.ID != self {
			calls.Go(func() { f(m) })
		}
	}
	calls.Wait()
}

// Gather is ForOthers for calls that may have a result. It returns those, the quickest first.
func Gather[T any](self string, members []Member, f func(Member) (result T, ok bool)) (results []T) {
	var mu sync.Mutex
	ForOthers(self, members, func(m Member) {
		if result, ok := f(m); ok {
			mu.Lock()
			defer mu.Unlock()
			results = append(results, result)
		}
	})
	return results
}

// Last returns what a member said last, and when. Both are zero if it has never answered.
func (d *Directory) Last(id string) (Status, time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	h := d.heard[id]
	return h.status, h.at
}

// Displaced reports whether another node answered at a member's address when it was last asked.
func (d *Directory) Displaced(id string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.heard[id].displaced
}

// Unreachable reports whether calls to a member have failed for longer than limit. Only the
// leader asks often enough to know.
func (d *Directory) Unreachable(id string, limit time.Duration) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	since, failing := d.failing[id]
	return failing && time.Since(since) > limit
}

// ResetFailures forgets all failed calls. A new leader calls it, since an old failure would
// otherwise get a healthy member removed.
func (d *Directory) ResetFailures() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failing = map[string]time.Time{}
}

// ResetFailure forgets the failed calls to one member.
func (d *Directory) ResetFailure(id string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.failing, id)
}
