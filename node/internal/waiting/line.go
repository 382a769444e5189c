package waiting

// A link is a ticket's membership in the queue of one of its keys. It is in one line of that
// queue, or in none while the ticket is woken for another key.
type link struct {
	prev, next *link // nil outside a line
	ticket     *ticket
	queue      *queue
}

// unlink takes the link out of its line, if it is in one.
func (k *link) unlink() {
	if k.next == nil {
		return
	}
	k.prev.next, k.next.prev = k.next, k.prev
	k.prev, k.next = nil, nil
}

// A line is a circular, doubly linked list of tickets. The zero line is empty, and a line must not
// be copied once it is used.
type line struct {
	root link // sentinel: its next is the first link, its prev the last
}

// first returns the first link, or nil.
func (l *line) first() *link { return l.after(&l.root) }

// after returns the link that follows k, or nil.
func (l *line) after(k *link) *link {
	if k.next == &l.root {
		return nil
	}
	return k.next
}

// last returns the last link, or the sentinel of an empty line.
func (l *line) last() *link {
	if l.root.next == nil {
		l.root.prev, l.root.next = &l.root, &l.root
	}
	return l.root.prev
}

// insertAfter puts k behind prev, which is in a line or is its sentinel.
func (k *link) insertAfter(prev *link) {
	k.prev, k.next = prev, prev.next
	prev.next.prev, prev.next = k, k
}

// A sortedLine is a line in order of arrival.
type sortedLine struct {
	line
	hint *link // was inserted last before the end; nil for none
}

// insert adds a link, and returns how many positions it has tried.
//
// It searches from three positions at once, one of which is nearly always close: a new ticket
// belongs at the end, and one that was woken in vain at the front. The tickets that a node reports
// to a new leader go between those of other nodes, each shortly after the one before.
func (l *sortedLine) insert(k *link) (tried int) {
	end := l.last()
	cursors := [...]*link{end, &l.root, l.hint}
	for {
		for i, at := range cursors {
			if at == nil {
				continue
			}
			switch tried++; {
			case at != &l.root && k.ticket.before(at.ticket):
				cursors[i] = at.prev
			case at != end && at.next.ticket.before(k.ticket):
				cursors[i] = at.next
			default:
				if k.insertAfter(at); at != end {
					l.hint = k
				}
				return tried
			}
		}
	}
}

// remove takes out a link of this line.
func (l *sortedLine) remove(k *link) {
	if l.hint == k {
		l.hint = l.after(k)
	}
	k.unlink()
}
