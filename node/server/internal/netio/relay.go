package netio

// StartRelay has messages sent also while the session waits for its client, until done
// is closed. Any goroutine may call it, before the first message can come.
func (o *Output) StartRelay(done <-chan struct{}) {
	if pushed := make(chan struct{}, 1); o.pushed.CompareAndSwap(nil, &pushed) {
		go o.relay(pushed, done)
	}
}

// Relays reports whether StartRelay was called.
func (o *Output) Relays() bool { return o.pushed.Load() != nil }

// Notify tells the relay of a message. Any goroutine may call it.
func (o *Output) Notify() {
	if pushed := o.pushed.Load(); pushed != nil {
		select {
		case *pushed <- struct{}{}:
		default:
		}
	}
}

// relay flushes whenever a message has come. The session flushes, too; the lock keeps the
// order.
func (o *Output) relay(pushed, done <-chan struct{}) {
	for {
		select {
		case <-pushed:
			if o.Flush() != nil {
				o.Close()
				return
			}
		case <-done:
			return
		}
	}
}
