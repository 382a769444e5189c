package exec

import (
	"slices"

	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/value"
)

// DeadSuffix makes the key for the dead jobs of another.
const DeadSuffix = ":dead"

const (
	maxStrikes = 256
	// strikeLife is for how many milliseconds a count lasts, so that later jobs with the same bytes start anew.
	strikeLife = 24 * 60 * 60 * 1000
)

// Strikes count how often clients have failed to receive an element. The one that has failed last comes last.
// Methods return a changed copy, since frozen views and savepoints share the slice.
type Strikes []strike

type strike struct {
	element uint64 // a hash, with its key
	count   uint64
	at      int64 // of the last failure
}

// Add counts a failure, and returns how many the element has now.
func (all Strikes) Add(element uint64, now int64) (_ Strikes, count uint64) {
	for _, s := range all {
		if s.element == element && now-s.at < strikeLife {
			count = s.count
		}
	}
	all = append(all.Without(element), strike{element, count + 1, now})
	return all[max(len(all)-maxStrikes, 0):], count + 1
}

// Without forgets an element.
func (all Strikes) Without(element uint64) Strikes {
	return slices.DeleteFunc(slices.Clone(all), func(s strike) bool { return s.element == element })
}

// Encode writes strikes, of which there must be some.
func (all Strikes) Encode(e *value.Encoder) {
	e.Uvarint(uint64(len(all)))
	for _, s := range all {
		e.Fixed64(s.element)
		e.Uvarint(s.count)
		e.Fixed64(uint64(s.at))
	}
}

// Decode reads what Encode wrote, for a state at a level.
func (all *Strikes) Decode(d *value.Decoder, at uint64) {
	n := d.Uvarint()
	if len(*all) > 0 || n == 0 || n > maxStrikes || !level.DeliveryLimit.On(at) {
		d.Fail("list of failed deliveries that is wrong")
	}
	for ; n > 0 && d.Err == nil; n-- {
		*all = append(*all, strike{d.Fixed64(), d.Uvarint(), int64(d.Fixed64())})
	}
}
