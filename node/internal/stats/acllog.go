package stats

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/trivetdb/trivet/fsm/acl"
)

const (
	maxName      = 1024        // bytes kept of a user's name, and of what was denied
	maxClient    = 4096        // bytes kept of the client's description
	denialWindow = time.Minute // equal denials within it are one entry with a count
)

// An ACLLog keeps what clients were denied, for ACL LOG.
type ACLLog struct {
	mu     sync.Mutex
	list   []*Denial // the newest first
	nextID int64
	counts [acl.DeniedChannel + 1]uint64 // by reason, since the start
}

// A Denial is an entry of ACL LOG.
type Denial struct {
	acl.Refusal
	Context string // toplevel, multi or lua
	Client  string // as in CLIENT LIST
	ID      int64
	Count   int64
	First   time.Time
	Last    time.Time
}

// Add logs a refusal, and keeps at most so many entries.
func (l *ACLLog) Add(r acl.Refusal, context, client string, most int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.counts[r.Reason]++
	now := time.Now()
	client = strings.TrimSuffix(client, "\n")
	client = client[:min(len(client), maxClient)]
	r.User, r.Object = strings.Clone(r.User[:min(len(r.User), maxName)]), strings.Clone(r.Object[:min(len(r.Object), maxName)])
	at := slices.IndexFunc(l.list, func(d *Denial) bool {
		return d.Refusal == r && d.Context == context && now.Sub(d.Last) <= denialWindow
	})
	if at >= 0 {
		d := l.list[at]
		d.Client, d.Last = client, now
		d.Count++
		l.list = slices.Insert(slices.Delete(l.list, at, at+1), 0, d)
		return
	}
	l.list = slices.Insert(l.list, 0, &Denial{Refusal: r, Context: context, Client: client, ID: l.nextID, Count: 1, First: now, Last: now})
	l.nextID++
	if over := int64(len(l.list)) - max(most, 0); over > 0 {
		l.list = slices.Delete(l.list, len(l.list)-int(over), len(l.list))
	}
}

// Newest returns up to n entries, the newest first.
func (l *ACLLog) Newest(n int64) []Denial {
	l.mu.Lock()
	defer l.mu.Unlock()
	var list []Denial
	for _, d := range l.list[:min(max(n, 0), int64(len(l.list)))] {
		list = append(list, *d)
	}
	return list
}

// Count returns how often something was denied for a reason.
func (l *ACLLog) Count(why acl.Reason) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.counts[why]
}

// Reset forgets the entries, but not the counts.
func (l *ACLLog) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.list = nil
}
