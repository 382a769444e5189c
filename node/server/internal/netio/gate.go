package netio

// A gate is what must have happened before the client may see the next replies.
type gate struct {
	wait   func() // nil if the gate is open
	closed uint64 // how often it has been closed
}

// Postpone has Flush call wait before it sends the replies that are added from now on. Only the last of several such
// functions is sure to be called, so a pipeline waits once. Wait must not take long, and may be called concurrently.
func (o *Output) Postpone(wait func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.gate.wait = wait
	o.gate.closed++
}

// passGate needs the lock, and unlocks while it waits.
func (o *Output) passGate() {
	for o.gate.wait != nil {
		g := o.gate
		o.mu.Unlock()
		g.wait()
		o.mu.Lock()
		if o.gate.closed == g.closed {
			o.gate.wait = nil
		}
	}
}
