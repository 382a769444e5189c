//go:build redis

package redis

import (
	_ "embed"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/grammar"
)

var (
	//go:embed testdata/server.txt
	serverShapes string
	//go:embed testdata/subscriber.txt
	subscriberShapes string
	//go:embed testdata/publisher.txt
	publisherShapes string
)

// A session is a pair of real servers. Its scenarios need several connections, or their state.
type session struct {
	*pair
	server, subscriber, publisher *grammar.Generator
	addrs                         [2]string // of Redis and trivet
	db                            string
}

func newSession(t *testing.T, redis *ear) *session {
	return &session{
		pair:       newPair(t, redis),
		server:     grammar.Only(*sideSeed+1, 0, serverShapes),
		subscriber: grammar.Only(*sideSeed+2, 0, subscriberShapes),
		publisher:  grammar.Only(*sideSeed+3, 0, publisherShapes),
		addrs:      [2]string{redis.addr()},
	}
}

// connect makes a node the other side.
func (s *session) connect(node *ear) {
	s.ours, s.addrs[1], s.db, s.differs = node, node.addr(), "0", false
	s.run([]string{"HELLO", "2"}, []string{"SELECT", s.db})
}

var scenarios = []struct {
	name   string
	weight int
	run    func(*session)
}{
	{"pipeline", 12, (*session).pipeline},
	{"burst", 18, (*session).burst},
	{"single", 14, (*session).single},
	{"transaction", 14, (*session).transaction},
	{"watch", 12, (*session).watch},
	{"transfer", 8, (*session).transfer},
	{"track", 4, (*session).track},
	{"subscribe", 3, (*session).subscribe},
	{"administer", 6, (*session).administer},
	{"expire", 1, (*session).expire},
	{"switch", 8, (*session).switchOver},
}

// scenario runs one at random.
func (s *session) scenario() {
	total := 0
	run := (*session).pipeline
	for _, one := range scenarios {
		if *only != "" && !slices.Contains(strings.Split(*only, ","), one.name) {
			continue
		}
		if total += one.weight; s.IntN(total) < one.weight {
			run = one.run
		}
	}
	if total == 0 {
		s.t.Fatalf("-only %s names no scenario", *only)
	}
	run(s)
}

func (s *session) pipeline() { s.run(s.draw(1 + s.IntN(40))...) }

// burst sends writes and then reads. A follower needs few round trips to the leader for that.
func (s *session) burst() {
	s.run(append(s.drawIf(70, writes), s.drawIf(50, reads)...)...)
}

func reads(args []string) bool {
	row := spec.Lookup(nameOf(args))
	return row != nil && row.Flags&spec.Read != 0
}

func writes(args []string) bool { return !reads(args) }

// switchOver changes the database and the protocol.
func (s *session) switchOver() {
	s.db = s.Draw([]string{"own", "own", "own", "other"}[s.IntN(4)])
	s.run([]string{"HELLO", s.protocol()}, []string{"SELECT", s.db})
}

func (s *session) protocol() string { return itoa(2 + s.IntN(2)) }

// another returns a new connection to each side, and a function that closes them.
func (s *session) another(protocol string) (theirs, ours *client, done func()) {
	theirs, ours = dial(s.t, s.addrs[0]), dial(s.t, s.addrs[1])
	s.runOn(theirs, ours, []string{"HELLO", protocol}, []string{"SELECT", s.db})
	return theirs, ours, func() {
		theirs.Close()
		ours.Close()
	}
}

func (s *session) transaction() {
	end := "EXEC"
	if s.IntN(8) == 0 {
		end = "DISCARD"
	}
	queued := s.draw(1 + s.IntN(6))
	if s.IntN(2) == 0 { // a long one, which must not be refused
		queued = s.drawIf(80, func(args []string) bool { return rowOf(args) != nil })
	}
	s.run(slices.Concat([][]string{{"MULTI"}}, queued, [][]string{{end}})...)
}

// watch watches the keys of some commands and other keys, while another client or the same one runs them.
func (s *session) watch() {
	between := s.drawIf(1+s.IntN(2), func(args []string) bool { return !touchesMore(args) })
	watch := []string{"WATCH", s.Draw("k")}
	for _, args := range between {
		watch = append(watch, args[1:min(len(args), 1+s.IntN(3))]...)
	}
	s.run(watch)
	if s.IntN(2) == 0 {
		s.run(between...)
	} else {
		theirs, ours, done := s.another("2")
		s.runOn(theirs, ours, between...)
		done()
	}
	if s.IntN(10) == 0 {
		s.run([]string{"UNWATCH"})
	}
	s.run([]string{"MULTI"}, []string{"INCR", "watched"}, []string{"EXEC"})
}

// track has a client cache keys while another changes them, and compares which are invalidated.
func (s *session) track() {
	theirs, ours, done := s.another("3")
	defer done()
	mode := [][]string{{}, {}, {"OPTIN"}, {"OPTOUT"}, {"BCAST"}, {"BCAST", "PREFIX", "s:", "PREFIX", "h"}}[s.IntN(6)]
	cached := [][]string{append([]string{"CLIENT", "TRACKING", "ON"}, mode...)}
	for len(cached) < 20 {
		args := s.Command()
		if !reads(args) || unordered(args) || len(repeatable(s.Generator, args)) > 1 {
			continue
		}
		if s.IntN(4) == 0 {
			cached = append(cached, []string{"CLIENT", "CACHING", []string{"YES", "NO"}[s.IntN(2)]})
		}
		cached = append(cached, args)
	}
	s.runOn(theirs, ours, append(cached, []string{"SUBSCRIBE", "end"})...)
	s.run(s.drawIf(20, func(args []string) bool { return writes(args) && !touchesMore(args) })...)
	s.run([]string{"PUBLISH", "end", "end"})
	a, b := invalidated(theirs), invalidated(ours)
	s.runOn(theirs, ours, []string{"RESET"})
	if !slices.Equal(a, b) {
		odd := slices.DeleteFunc(slices.Concat(a, b), func(key string) bool { return slices.Contains(a, key) && slices.Contains(b, key) })
		s.differ("invalidation", odd, "The cache has read %.100q\nRedis:  %q\ntrivet: %q", cached, a, b)
	}
}

// invalidated returns the keys that a client is told to forget, in order and once each. A flush is "*".
func invalidated(c *client) (keys []string) {
	for _, v := range until(c, "end") {
		if v.Kind != resp.Push || len(v.Elems) != 2 || v.Elems[0].Str != "invalidate" {
			keys = append(keys, text(v))
		} else if v.Elems[1].Kind != resp.Array {
			keys = append(keys, "*")
		} else {
			for _, key := range v.Elems[1].Elems {
				keys = append(keys, key.Str)
			}
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// until returns what a client receives before a value that is or has a word.
func until(c *client, word string) (all []resp.Value) {
	for {
		v := c.receive()
		if v.Str == word || slices.ContainsFunc(v.Elems, func(e resp.Value) bool { return e.Str == word }) {
			return all
		}
		all = append(all, v)
	}
}

// subscribe compares all that a subscriber receives.
func (s *session) subscribe() {
	theirs, ours, done := s.another(s.protocol())
	defer done()
	same := func(all [][]string) {
		theirs.send(all)
		ours.send(all)
		a, b := resp.List(until(theirs, "end")...), resp.List(until(ours, "end")...)
		if s.done += len(all); !equal(a, b) {
			s.differ("what a subscriber gets", nil, "%q\nRedis:  %q\ntrivet: %q", all, text(a), text(b))
		}
	}
	all := drawFrom(s.subscriber, 1+s.IntN(6))
	if slices.ContainsFunc(all, func(args []string) bool { return args[0] == "CLIENT" }) { // replies may be off
		same(append(all, []string{"RESET"}, []string{"PING"}, []string{"PING", "end"}))
		return
	}
	same(append(all, []string{"SUBSCRIBE", "end"}))
	s.run(append(drawFrom(s.publisher, 1+s.IntN(6)), []string{"PUBLISH", "end", "end"})...)
	same(nil)
	same([][]string{{"RESET"}, {"PING", "end"}})
}

// administer runs commands about the connection and the server.
func (s *session) administer() {
	theirs, ours, done := s.another(s.protocol())
	defer done()
	for _, args := range drawFrom(s.server, 1+s.IntN(12)) {
		s.runOn(theirs, ours, args)
		if name := nameOf(args); name == "CLIENT|TRACKING" { // before a flush can push a message
			s.runOn(theirs, ours, []string{"CLIENT", "TRACKINGINFO"}, []string{"CLIENT", "TRACKING", "OFF"})
		} else if name == "FLUSHALL" || name == "FLUSHDB" { // a follower applies it before a read, and so before tracking starts
			s.runOn(theirs, ours, []string{"DBSIZE"})
		} else if name == "QUIT" || name == "MONITOR" || name == "MULTI" {
			return
		}
	}
}

// expire lets keys and fields expire, and looks at what is left.
func (s *session) expire() {
	key, hash, str := s.Draw("k"), s.Draw("h"), s.Draw("s")
	if key == hash || key == str || hash == str {
		return
	}
	s.run([]string{"PEXPIRE", key, "1"}, []string{"HPEXPIRE", hash, "1", "FIELDS", "2", "a", "b"}, []string{"SET", str, "x", "PX", "1"})
	time.Sleep(10 * time.Millisecond)
	// Redis may not notice that a field has expired until it is asked for.
	s.run([]string{"HMGET", hash, "a", "b"}, []string{"EXISTS", key, hash, str})
	s.theirs.events() // their order depends on the clock
	s.ours.events()
	s.sameKeys(key, hash, str)
}

func drawFrom(g *grammar.Generator, n int) (all [][]string) {
	for range n {
		all = append(all, g.Command())
	}
	return all
}
