// Package clock keeps the cluster's time, by which keys expire. A [Clock] tells that time, and a
// [Sync] keeps it in step with the clocks of the other voters.
//
// The invariant: no entry is stamped with an earlier time than a reader was told before it, under
// this leader or any later one. That holds for the log's time, which entries and readers get. The
// cluster's time is behind it by the sum of the steps back that the log has recorded.
package clock

import (
	"cmp"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// MaxSkew is how far the cluster's time may be from the clocks of a majority. Reading another
	// clock adds an error of at most half of MaxRoundTrip, or half of openTimeout for a process
	// that leads before it has had an answer that quickly.
	MaxSkew = 500 * time.Millisecond
	// keptSamples is how many answers of a voter are kept. The one furthest behind counts, so a
	// clock that jumps ahead is believed only if it stays there.
	keptSamples = 3
	// sampleLife is how long the last answers of a silent voter count.
	sampleLife = time.Minute
	// While the cluster's time is ahead of the clocks it runs slower, by one part in slew.
	slew = 10
	// MaxAhead is how far ahead of the clocks the cluster's time may be without being set back. Running
	// slower makes up for that much within a minute.
	MaxAhead = 5 * time.Second
)

// An instant is a time in microseconds since 1970. The log and the protocols have milliseconds.
type instant int64

// maxMilli keeps instants in range, whatever the log says.
const maxMilli = 4_000_000_000_000_000

func milli(ms int64) instant { return instant(min(max(ms, 0), maxMilli)) * 1000 }

func micro(d time.Duration) instant { return instant(d.Microseconds()) }

func (t instant) milli() int64 { return int64(t) / 1000 }

// A Clock tells the log's time, with which the leader stamps entries and answers readers. It is
// this machine's time, kept within MaxSkew of the clocks of a majority of the voters, plus the
// setback. It never goes back, and is never behind a time that this node has heard another leader
// use. If that puts it ahead of the clocks it runs a little slower than they do. It never stands
// still, so keys still expire.
//
// Other clocks are kept as offsets from this process's monotonic clock, which does not jump. All
// times in its API are milliseconds, and its methods may be called concurrently.
type Clock struct {
	wall func() time.Time // this machine's
	base time.Time        // when the monotonic clock was 0
	log  *slog.Logger

	mu        sync.Mutex // guards what follows
	samples   map[string][]sample
	own       time.Duration // offset of this machine's clock, at the last update
	updated   bool
	bounded   bool            // a majority has answered, so low, high and skew are known
	low, high time.Duration   // a majority of the offsets is low or more, and a majority high or less
	highs     []time.Duration // like high, of the last polls that a majority has answered
	skew      time.Duration   // of this machine's clock from the median
	last      instant         // the latest time that was stamped, told or heard of
	at        time.Duration   // when that was, by the monotonic clock
	inFlight  int64           // the stamp of an entry that may not be committed yet; 0 for none
	term      uint64          // in which this node may stamp entries

	setback atomic.Int64 // see SetBack
	leader  atomic.Pointer[leaderTime]
	shown   atomic.Int64 // the latest result of Local
}

// A sample is one reading of another clock.
type sample struct{ offset, at time.Duration }

// A leaderTime is the leader's time, and when this node learned it.
type leaderTime struct {
	now instant
	at  time.Duration
}

// New returns a Clock on a machine whose own clock is wall.
func New(wall func() time.Time, log *slog.Logger) *Clock {
	return &Clock{wall: wall, base: time.Now(), log: log, samples: map[string][]sample{}}
}

// elapsed reads the monotonic clock.
func (c *Clock) elapsed() time.Duration { return time.Since(c.base) }

// machine reads the clock of the machine, which may jump.
func (c *Clock) machine() instant { return instant(c.wall().UnixMicro()) }

// time returns the log's time, which is no earlier than the state's. The caller holds mu.
func (c *Clock) time(state int64) instant {
	elapsed := c.elapsed()
	c.raise(milli(state), elapsed)
	return max(c.clamped(elapsed), c.floor(elapsed))
}

// floor returns the earliest time that the clock may show. The caller holds mu.
func (c *Clock) floor(elapsed time.Duration) instant {
	if c.last == 0 {
		return 0
	}
	since := elapsed - c.at
	return c.last + micro(since-since/slew)
}

// raise raises the floor to t. The caller holds mu.
func (c *Clock) raise(t instant, elapsed time.Duration) {
	if t > c.floor(elapsed) {
		c.last, c.at = t, elapsed
	}
}

// clamped returns the log's time by this machine's clock, kept within MaxSkew. If the voters' clocks are too far
// apart for that, it is not ahead of a majority. The caller holds mu.
func (c *Clock) clamped(elapsed time.Duration) instant {
	t := c.machine()
	if c.bounded {
		t = max(t, micro(c.high+elapsed-MaxSkew))
		t = min(t, micro(c.low+elapsed+MaxSkew))
	}
	return t + milli(c.setback.Load())
}

// Now returns the log's time as this node would stamp it, given the time of its state.
func (c *Clock) Now(state int64) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.time(state).milli()
}

// opened reports whether this node may stamp entries in a term.
func (c *Clock) opened(term uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.term == term
}

// open lets this node stamp entries in a term that it leads. A majority has said which time
// readers were told last. What this node proposed in an earlier term is decided before it tells
// readers a time.
func (c *Clock) open(term uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.term, c.inFlight = term, 0
}

// stamp returns the time of an entry that is about to be proposed. Until committed is called,
// readers are told this time, since the entry may become visible to them at any moment.
func (c *Clock) stamp(state int64) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.advance(state)
	if c.inFlight == 0 {
		c.inFlight = t.milli()
	}
	return t.milli()
}

// committed records that the last entry is committed, and with it all before. If the outcome is
// unknown it is not called, and readers keep the old time until the next entry is committed.
func (c *Clock) committed() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inFlight = 0
}

// readTime returns the time for those who read what is committed after the call. No later entry
// has an earlier time: while an entry is in flight, readers get its time.
func (c *Clock) readTime(state int64) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.inFlight != 0 {
		return c.inFlight
	}
	return c.advance(state).milli()
}

// advance returns the time, and makes it the floor. The caller holds mu.
func (c *Clock) advance(state int64) instant {
	t := c.time(state)
	c.raise(t, c.elapsed())
	return t
}

// Observe records a time that a leader has told readers. If this node leads next, it goes on from
// there.
func (c *Clock) Observe(told int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.raise(milli(told), c.elapsed())
}

// latest returns a time no earlier than any that was observed or told.
func (c *Clock) latest() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.floor(c.elapsed()).milli()
}

// Follow records the leader's time. Unlike Observe it moves only what Local returns, not the time
// that this node would lead with.
func (c *Clock) Follow(leader int64) { c.leader.Store(&leaderTime{milli(leader), c.elapsed()}) }

// Local returns the time for what this node does without asking the leader: the leader's time as
// last learned, plus what has elapsed since. It is usually a little behind, and never goes back.
func (c *Clock) Local() int64 {
	var t int64
	if l := c.leader.Load(); l != nil {
		t = (l.now + micro(c.elapsed()-l.at)).milli()
	} else {
		c.mu.Lock()
		t = c.clamped(c.elapsed()).milli()
		c.mu.Unlock()
	}
	for {
		shown := c.shown.Load()
		if t <= shown {
			return shown
		}
		if c.shown.CompareAndSwap(shown, t) {
			return t
		}
	}
}

// update takes in the offsets of the voters' clocks. With too few for a majority the old bounds
// stay. They are offsets from the monotonic clock, so they remain true while it runs.
func (c *Clock) update(voters []string, offsets map[string]time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	elapsed := c.elapsed()
	own := time.Duration(c.wall().UnixNano()) - elapsed
	if jump := own - c.own; c.updated && jump.Abs() > MaxSkew {
		c.log.Warn("this machine's clock has jumped; check its time synchronization (NTP)", "by", jump.Round(time.Millisecond))
	}
	c.own, c.updated = own, true
	for id, d := range offsets {
		s := append(c.samples[id], sample{d, elapsed})
		c.samples[id] = s[max(0, len(s)-keptSamples):]
	}
	var all []time.Duration
	for id, s := range c.samples {
		if !slices.Contains(voters, id) || elapsed-s[len(s)-1].at > sampleLife {
			delete(c.samples, id)
			continue
		}
		all = append(all, slices.MinFunc(s, func(a, b sample) int { return cmp.Compare(a.offset, b.offset) }).offset)
	}
	majority := len(voters)/2 + 1
	c.noteHigh(offsets, majority)
	if len(all) < majority || len(voters) == 0 {
		if c.bounded {
			c.skew = own - (c.low+c.high)/2
		}
		return
	}
	slices.Sort(all)
	c.low, c.high, c.bounded = all[len(all)-majority], all[majority-1], true
	c.skew = own - (all[(len(all)-1)/2]+all[len(all)/2])/2
}

// Skew returns how far this machine's clock is ahead of the voters'. It is not known until a
// majority has answered.
func (c *Clock) Skew() (ahead time.Duration, known bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.skew, c.bounded
}

// Sampled returns how many voters' clocks are known.
func (c *Clock) Sampled() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.samples)
}
