//go:build libraries

package libraries

import (
	"fmt"
	"testing"
	"time"
)

// A missed message is excused only if it was published while its subscriber had no subscription.
func TestBetweenSubscriptions(t *testing.T) {
	at := func(second int) time.Time { return time.Unix(int64(second), 0) }
	subscriber := func(channel string, from, until int, cut bool) *wire {
		confirmation := fmt.Appendf(nil, "*3\r\n$9\r\nsubscribe\r\n$%d\r\n%s\r\n:1\r\n", len(channel), channel)
		return &wire{parts: []part{{at(from), reply, confirmation}}, ended: at(until), cut: cut}
	}
	const lost, renewed, end = 10, 20, 30
	for _, c := range []struct {
		name    string
		wires   []*wire
		excuses bool
	}{
		{"renewed", []*wire{subscriber("page", 0, lost, true), subscriber("page", renewed, end, false)}, true},
		{"never renewed", []*wire{subscriber("page", 0, lost, true)}, false},
		{"never subscribed before", []*wire{subscriber("page", renewed, end, false)}, false},
		{"closed by the client", []*wire{subscriber("page", 0, lost, false), subscriber("page", renewed, end, false)}, false},
		{"another channel", []*wire{subscriber("other", 0, lost, true), subscriber("other", renewed, end, false)}, false},
		{"a second subscriber", []*wire{subscriber("page", 0, lost, true), subscriber("page", 0, end, false), subscriber("page", renewed, end, false)}, false},
	} {
		for sent := 1; sent < end; sent += 2 {
			publisher := &wire{parts: []part{{at(sent), request, []byte("*3\r\n$7\r\nPUBLISH\r\n$4\r\npage\r\n$5\r\njob-1\r\n")}}}
			s := &service{wires: append([]*wire{publisher}, c.wires...)}
			if got, want := s.betweenSubscriptions("job-1"), c.excuses && lost < sent && sent < renewed; got != want {
				t.Errorf("%s, published at %d s: excused is %v, want %v", c.name, sent, got, want)
			}
			if s.betweenSubscriptions("job-2") {
				t.Errorf("%s: a message that was never published is excused", c.name)
			}
		}
	}
}
