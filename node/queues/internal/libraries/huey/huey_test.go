package huey

import (
	"testing"

	"github.com/trivetdb/trivet/node/queues/internal/place"
)

// The tasks are pickles of protocols 3 and 5, with an eta in 2020.
func TestHead(t *testing.T) {
	for _, task := range []string{
		"\x80\x03chuey.registry\x0aMessage\x0aq\x00(X\x01\x00\x00\x00iq\x01X\x01\x00\x00\x00fq\x02cdatetime\x0adatetime\x0aq\x03C\x0a\x07\xe4\x01\x01\x00\x00\x00\x00\x00\x05q\x04\x85q\x05Rq\x06K\x00K\x00N)}q\x07tq\x08\x81q\x09.",
		"\x80\x05\x95[\x00\x00\x00\x00\x00\x00\x00\x8c\x0dhuey.registry\x94\x8c\x07Message\x94\x93\x94(\x8c\x01i\x94\x8c\x01f\x94\x8c\x08datetime\x94\x8c\x08datetime\x94\x93\x94C\x0a\x07\xe4\x01\x01\x00\x00\x00\x00\x00\x05\x94\x85\x94R\x94K\x00K\x00N)}\x94t\x94\x81\x94.",
	} {
		start := task[:len(task)-8]
		id, name, _ := hueyHead(start)
		if due := hueyDue(place.Element{Text: start}); id != "i" || name != "f" || due != 1577836800 {
			t.Errorf("%q has the ID %q and the name %q, and is due at %f", task, id, name, due)
		}
	}
}
