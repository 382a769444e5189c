package load

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"
)

// pubsub has publishers that number their messages, and subscribers. These see one order, and
// miss nothing while their connection holds.
type pubsub struct {
	load       *Load
	channel    string
	publishers sync.WaitGroup // all but the first
	mu         sync.Mutex
	messages   map[string]message
	heard      []*subscription
	errs       []error
}

// A message is what its publisher knows.
type message struct {
	publisher, number int
	called            time.Duration
	acked             bool
}

// A subscription is what came over one connection.
type subscription struct {
	client int
	addr   string
	began  time.Duration // confirmed
	held   bool          // until after the last message
	got    []string
}

const (
	publishers = 2
	// lastMessage is published when all others are.
	lastMessage = "last"
	// lastTime is how long a subscriber waits for that.
	lastTime = 30 * time.Second
)

func newPubsub(l *Load) work {
	w := &pubsub{load: l, channel: l.prefix + "channel", messages: map[string]message{}}
	w.publishers.Add(publishers - 1)
	return w
}

func (w *pubsub) run(c *client) {
	switch {
	case c.place == 0:
		w.publish(c)
		w.publishers.Wait()
		for end := time.Now().Add(lastTime); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
			if _, err := c.do("PUBLISH", w.channel, lastMessage); err == nil {
				return
			}
		}
	case c.place < publishers:
		defer w.publishers.Done()
		w.publish(c)
	default:
		for c.next() {
			w.subscribe(c)
			c.hangUp()
		}
	}
}

func (w *pubsub) publish(c *client) {
	for i := 1; c.next(); i++ {
		m := message{publisher: c.id, number: i, called: w.load.since()}
		text := fmt.Sprint(c.id, ":", i)
		_, err := c.do("PUBLISH", w.channel, text)
		if m.acked = err == nil; m.acked || unknown(err) {
			w.mu.Lock()
			w.messages[text] = m
			w.mu.Unlock()
		}
	}
}

// subscribe listens until the connection ends, or all is published.
func (w *pubsub) subscribe(c *client) {
	if _, err := c.do("SUBSCRIBE", w.channel); err != nil {
		return
	}
	s := &subscription{client: c.id, addr: c.addr, began: w.load.since()}
	defer func() {
		w.mu.Lock()
		w.heard = append(w.heard, s)
		w.mu.Unlock()
	}()
	var stopped time.Time
	for last := time.Now(); ; {
		c.conn.SetDeadline(time.Now().Add(time.Second))
		v, err := c.conn.Receive()
		if errors.Is(err, os.ErrDeadlineExceeded) && time.Since(last) < c.timeout {
			err = c.conn.Send([]string{"PING"})
		} else {
			last = time.Now()
		}
		if err != nil {
			return
		}
		if len(v.Elems) == 3 && v.Elems[0].Str == "message" {
			if s.held = v.Elems[2].Str == lastMessage; s.held {
				return
			}
			s.got = append(s.got, v.Elems[2].Str)
		}
		if stopped.IsZero() && c.stopped() {
			stopped = time.Now()
		}
		if !stopped.IsZero() && time.Since(stopped) > lastTime {
			w.mu.Lock()
			w.errs = append(w.errs, fmt.Errorf("client %d at %s: the connection holds, and the last message did not come within %v", c.id, c.addr, lastTime))
			w.mu.Unlock()
			return
		}
	}
}

func (w *pubsub) check(context.Context, *client) []error {
	return append(w.errs, checkSubscriptions(w.messages, w.heard)...)
}

// checkSubscriptions returns messages that a subscriber missed, got twice, or in another order.
func checkSubscriptions(messages map[string]message, heard []*subscription) (errs []error) {
	for _, s := range heard {
		for _, err := range s.check(messages) {
			errs = append(errs, fmt.Errorf("client %d, subscribed at %s from %v on: %w", s.client, s.addr, s.began, err))
		}
	}
	if len(errs) > 0 {
		return errs
	}
	return checkOneOrder(heard)
}

// check compares what came with what the publishers know.
func (s *subscription) check(messages map[string]message) (errs []error) {
	got := map[string]bool{}
	newest := map[int]int{} // acknowledged message of each publisher
	for _, text := range s.got {
		m, ok := messages[text]
		switch {
		case !ok:
			errs = append(errs, fmt.Errorf("message %s came, and nobody published it, or its client was told that it was not published", text))
		case got[text]:
			errs = append(errs, fmt.Errorf("message %s came twice", text))
		case m.acked && m.number < newest[m.publisher]:
			errs = append(errs, fmt.Errorf("message %s came after number %d", text, newest[m.publisher]))
		case m.acked:
			newest[m.publisher] = m.number
		}
		got[text] = true
	}
	for _, text := range sorted(messages) {
		if m := messages[text]; m.acked && m.called > s.began && !got[text] && (s.held || m.number < newest[m.publisher]) {
			errs = append(errs, fmt.Errorf("message %s, published at %v, did not come, though the connection held", text, m.called))
		}
	}
	return errs
}

// checkOneOrder sees that the same messages come before and after each, wherever it came.
func checkOneOrder(heard []*subscription) (errs []error) {
	next, before := map[string]string{}, map[string]string{}
	for _, s := range heard {
		for i := 1; i < len(s.got); i++ {
			a, b := s.got[i-1], s.got[i]
			if n, ok := next[a]; ok && n != b {
				errs = append(errs, fmt.Errorf("behind message %s came %s, and for client %d at %s came %s", a, n, s.client, s.addr, b))
			} else if p, ok := before[b]; ok && p != a {
				errs = append(errs, fmt.Errorf("before message %s came %s, and for client %d at %s came %s", b, p, s.client, s.addr, a))
			}
			next[a], before[b] = b, a
		}
	}
	if len(errs) > 0 {
		return errs
	}
	reached := 0
	for a := range next {
		if _, ok := before[a]; ok {
			continue
		}
		for n, ok := next[a]; ok; n, ok = next[n] {
			reached++
		}
	}
	if reached < len(next) {
		return []error{errors.New("subscribers got messages in a different order")}
	}
	return nil
}
