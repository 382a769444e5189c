package pubsub

// subscribers are those of one name, each with the number of the newest message before its subscription. Most names
// have one, such as the channel of a job's result, and a map for it would take several times the memory.
type subscribers struct {
	first  Subscriber // may be nil even if there are others
	since  uint64
	others map[Subscriber]uint64
}

func (all subscribers) len() int {
	if all.first == nil {
		return len(all.others)
	}
	return 1 + len(all.others)
}

func (all subscribers) has(s Subscriber) bool {
	_, found := all.others[s]
	return found || all.first == s
}

// add needs a subscriber that is not there yet.
func (all *subscribers) add(s Subscriber, since uint64) {
	switch {
	case all.first == nil:
		all.first, all.since = s, since
	case all.others == nil:
		all.others = map[Subscriber]uint64{s: since}
	default:
		all.others[s] = since
	}
}

func (all *subscribers) remove(s Subscriber) {
	if all.first == s {
		all.first = nil
	}
	delete(all.others, s)
}

// each is an iter.Seq2.
func (all subscribers) each(yield func(s Subscriber, since uint64) bool) {
	if all.first != nil && !yield(all.first, all.since) {
		return
	}
	for s, since := range all.others {
		if !yield(s, since) {
			return
		}
	}
}
