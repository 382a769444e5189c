package stats

import (
	"cmp"
	"slices"
	"sync"
)

// maxDelays is how many delays are kept of an event, one a second at most.
const maxDelays = 160

// A Latency keeps the delays of events, for LATENCY.
type Latency struct {
	mu     sync.Mutex
	events map[string]*Event
}

// An Event is something that takes time, and how long it took.
type Event struct {
	Name   string
	Delays []Delay // the newest last; never empty
	Max    int64   // milliseconds, since the last reset
}

// A Delay is the longest one of a second.
type Delay struct{ Second, Millis int64 }

// Add keeps a delay.
func (l *Latency) Add(event string, d Delay) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.events == nil {
		l.events = map[string]*Event{}
	}
	e := l.events[event]
	if e == nil {
		e = &Event{Name: event}
		l.events[event] = e
	}
	e.Max = max(e.Max, d.Millis)
	if n := len(e.Delays); n > 0 && e.Delays[n-1].Second == d.Second {
		e.Delays[n-1].Millis = max(e.Delays[n-1].Millis, d.Millis)
		return
	}
	if len(e.Delays) == maxDelays {
		e.Delays = slices.Delete(e.Delays, 0, 1)
	}
	e.Delays = append(e.Delays, d)
}

// Events returns all events by name, copied.
func (l *Latency) Events() []Event {
	l.mu.Lock()
	defer l.mu.Unlock()
	var list []Event
	for _, e := range l.events {
		list = append(list, Event{e.Name, slices.Clone(e.Delays), e.Max})
	}
	slices.SortFunc(list, func(a, b Event) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// Event returns the event with a name, and whether it had any delay.
func (l *Latency) Event(name string) (Event, bool) {
	for _, e := range l.Events() {
		if e.Name == name {
			return e, true
		}
	}
	return Event{}, false
}

// Reset forgets the named events, or all without a name, and returns how many there were.
func (l *Latency) Reset(names []string) (n int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(names) == 0 {
		n = int64(len(l.events))
		l.events = nil
	}
	for _, name := range names {
		if l.events[name] != nil {
			delete(l.events, name)
			n++
		}
	}
	return n
}

// Mean returns the mean of the delays and their mean deviation from it.
func (e *Event) Mean() (mean, deviation int64) {
	for _, d := range e.Delays {
		mean += d.Millis
	}
	mean /= int64(len(e.Delays))
	for _, d := range e.Delays {
		deviation += max(d.Millis-mean, mean-d.Millis)
	}
	return mean, deviation / int64(len(e.Delays))
}
