package archive

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/node/queues/layouts"
)

// An Event is a flush, a purge or the start of a gap.
type Event struct {
	ID     string    `json:"id"`
	Time   time.Time `json:"time"`
	Text   string    `json:"text"`
	Flush  bool      `json:"flush"`
	Stream string    `json:"stream"`
	Offset int64     `json:"offset"`
}

const (
	maxEvents  = 50 // of each kind, in a part and in a listing
	samePurge  = 10 * time.Second
	eventIDLen = 4
)

func (e *Event) identify() {
	sum := sha256.Sum256(fmt.Append(nil, e.Stream, e.Offset))
	e.ID = fmt.Sprintf("%x", sum[:eventIDLen])
}

// endOf returns an event that follows a run's last part. No time reaches the changes after the start of its last second.
func endOf(last file, text string) Event {
	e := Event{Time: time.Unix(last.time, 0).UTC(), Text: text, Stream: last.stream, Offset: last.to}
	e.identify()
	return e
}

// missingAfter says how long the gap behind a run's last part is.
func (a *Archive) missingAfter(last file) string {
	for _, b := range a.bases {
		if b.time > last.time && (b.stream != last.stream || b.from > last.to) {
			return fmt.Sprintf("the next %v are not archived", time.Duration(b.time-last.time)*time.Second)
		}
	}
	return "nothing later is archived"
}

// isRoutine reports whether an event is the deletion of a key that a library deletes with a job.
func isRoutine(e *Event) bool {
	_, rest, _ := strings.Cut(e.Text, "elements")
	_, key, found := strings.Cut(rest, ": ")
	return found && layouts.DeletedWithJob(key)
}

// varying matches what differs between the batches of one purge: counts and IDs.
var varying = regexp.MustCompile(`(once: .*:)[^:]*$|[[:xdigit:]-]*\d[[:xdigit:]-]*`)

// An eventFilter leaves out what is routine, and the further batches of a purge.
type eventFilter struct{ last map[string]time.Time }

func (f *eventFilter) admit(e *Event) bool {
	const maxKinds = 10_000
	if e.identify(); e.Flush || isRoutine(e) {
		return e.Flush
	}
	if f.last == nil || len(f.last) > maxKinds {
		f.last = map[string]time.Time{}
	}
	kind := e.Text
	if !strings.HasPrefix(kind, "purge") { // trivet's own has only the queue's name
		kind = varying.ReplaceAllString(kind, "$1")
	}
	repeats := e.Time.Sub(f.last[kind]) < samePurge
	f.last[kind] = e.Time
	return !repeats
}

// EventsNote says what Events leaves out.
var EventsNote = fmt.Sprintf("Similar deletions that are less than %v apart are listed as one event, at the time of the first. To restore the jobs that arrived during them too, add --until. The list has at most %d flushes and %[2]d purges.", samePurge, maxEvents)

// Events returns the newest events of each kind that can be undone, by time. It goes on after an error.
func (a *Archive) Events(ctx context.Context) ([]Event, error) { return a.events(ctx, maxEvents, "") }

// events stops early at the one with an ID.
func (a *Archive) events(ctx context.Context, most int, id string) (all []Event, failure error) {
	all = []Event{}
	counts, seen := map[bool]int{}, map[string]bool{}
	for _, p := range slices.Backward(slices.Concat(a.runs...)) {
		if wanted := p.flush && counts[true] < most || p.purge && counts[false] < most; !wanted || seen[id] || ctx.Err() != nil {
			continue
		}
		_, events, err := a.readPart(ctx, p)
		failure = errors.Join(failure, err)
		for _, e := range slices.Backward(events) {
			if !seen[e.ID] && counts[e.Flush] < most && len(a.basesFor(Moment{event: &e})) > 0 {
				all, seen[e.ID] = append(all, e), true
				counts[e.Flush]++
			}
		}
	}
	for _, r := range a.runs[:max(len(a.runs)-1, 0)] {
		if e := endOf(r.last(), "full restore or other gap; "+a.missingAfter(r.last())); !seen[e.ID] && len(a.basesFor(Moment{event: &e})) > 0 {
			all = append(all, e)
		}
	}
	slices.SortFunc(all, func(a, b Event) int { return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Offset, b.Offset)) })
	return all, failure
}
