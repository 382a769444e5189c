package netio

import "time"

// stallChecks is how many times within Timeout a client that does not read is looked at.
const stallChecks = 16

// A stall times a client that takes nothing of what waits for it. A write deadline would not do: whether
// the client has to go is decided only when the time is up, and TLS cannot go on after a deadline. The
// Output's lock guards it.
type stall struct {
	timer   *time.Timer // nil while nothing waits
	since   time.Time
	arrived int64 // what the client had acknowledged at the last check
}

func (s *stall) reset() {
	if s.timer != nil {
		s.since = time.Now()
	}
}

func (s *stall) stop() {
	s.timer.Stop()
	s.timer = nil
}

// watchStall needs the lock.
func (o *Output) watchStall() {
	o.stall.timer, o.stall.since = time.AfterFunc(o.Timeout/stallChecks, o.checkStall), time.Now()
}

// checkStall also asks the kernel, which lets a write go on only once much of its buffer is free.
func (o *Output) checkStall() {
	o.mu.Lock()
	defer o.mu.Unlock()
	s := &o.stall
	if s.timer == nil || o.failed {
		return
	}
	if arrived := o.kernel.update(); arrived != s.arrived {
		s.arrived, s.since = arrived, time.Now()
	}
	if o.pipeline.stall(s.since) >= o.Timeout && (o.Patient == nil || !o.Patient()) {
		o.TimedOut.Add(1)
		o.fail()
		return
	}
	s.timer.Reset(o.Timeout / stallChecks)
}

// Stalled returns for how long the client has neither read nor sent, and whether anything waits for it.
func (o *Output) Stalled() (d time.Duration, waiting bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case o.stall.timer != nil:
		return o.pipeline.stall(o.stall.since), true
	case o.written == 0:
		return 0, false
	case o.taken.since.IsZero():
		return 0, true
	}
	return o.pipeline.stall(o.taken.since), true
}
