package netio

// StartRelay has messages sent also while the session waits for its client, until done
// is closed. The session calls it before the first message can come.
func (o *Output) StartRelay(done <-chan struct{}) {
	if o.pushed == nil {
		o.pushed = make(chan struct{}, 1)
		go o.relay(done)
	}
}

// Relays reports whether StartRelay was called. It is for the session's goroutine.
func (o *Output) Relays() bool { return o.pushed != nil }

// Notify tells the relay of a message. Any goroutine may call it.
func (o *Output) Notify() {
	select {
	case o.pushed <- struct{}{}:
	default:
	}
}

// relay flushes whenever a message has come. The session flushes, too; the lock keeps the
// order.
func (o *Output) relay(done <-chan struct{}) {
	for {
		select {
		case <-o.pushed:
			if o.Flush() != nil {
				o.Close()
				return
			}
		case <-done:
			return
		}
	}
}
