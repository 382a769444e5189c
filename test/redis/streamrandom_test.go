//go:build redis

package redis

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/transcript"
)

var streamCommands = flag.Int("stream-commands", 15_000, "how many random commands TestStreamsAtRandom runs")

// TestStreamsAtRandom gives Redis and a State the same commands on two streams and their groups. It compares
// the replies, the keyspace events, and whether WATCH and client-side caches see a change.
func TestStreamsAtRandom(t *testing.T) {
	p := newStreamPair(t)
	g := &streamGenerator{drawer: drawer{rand.New(rand.NewPCG(*seed, 0))}}
	succeeded := map[string]bool{}
	for done := 0; done < *streamCommands; {
		p.reset(g)
		// Fewer than 100 entries fit into one of Redis's nodes, so approximate trims agree.
		for added := 0; added < 90; done++ {
			row, words := g.command()
			want, got := p.run(row, words)
			succeeded[row.Name] = succeeded[row.Name] || !want.reply.IsError()
			if row.Name == "XADD" && want.reply.Kind == resp.Bulk {
				added++
				if ms, _, _ := strings.Cut(want.reply.Str, "-"); len(ms) < 13 || len(ms) == 13 && ms < strconv.Itoa(future) {
					break // the ID is from the clock, or so old that its messages expire
				}
			}
			p.compare(words, want, got)
			if strings.Contains(want.reply.Str, "exhausted the last possible ID") {
				break // Redis tracks the producer of the failed XADD for ever
			}
		}
	}
	for _, row := range spec.All() {
		if row.Group == spec.Stream && row.Flags&(spec.Container|spec.Internal) == 0 && !strings.HasSuffix(row.Name, "HELP") && !succeeded[row.Name] {
			t.Errorf("%s never succeeded", row.Name)
		}
	}
}

// A streamPair is a Redis and a State that get the same commands.
type streamPair struct {
	t       *testing.T
	redis   *client
	watcher *client // gets the events, and watches the streams
	state   *fsm.State
	said    []string // since the last reset
}

// A streamOutcome is what a command has answered and caused.
type streamOutcome struct {
	reply   resp.Value
	events  []string
	changed bool // for WATCH
}

func newStreamPair(t *testing.T) *streamPair {
	const classes = "EAmn"
	r := startRedis(t, "notify-keyspace-events "+classes)
	p := &streamPair{t: t, redis: r, watcher: dial(t, r.addr()), state: fsm.NewStateAt(fsm.NewestLevel)}
	p.watcher.do("HELLO", "3")
	p.watcher.do("PSUBSCRIBE", "*")
	p.apply("SETTINGS|SET", []string{"", "notify-keyspace-events", classes})
	p.state.Track(true)
	return p
}

// reset starts again with two short streams.
func (p *streamPair) reset(g *streamGenerator) {
	g.last, p.said = 0, nil
	first := strconv.Itoa(future)
	for _, line := range []string{"FLUSHALL", "SET text x", "XADD s " + first + " f v", "XADD t " + first + " f v"} {
		words := strings.Fields(line)
		p.run(spec.Lookup(words[0]), words)
	}
	for _, key := range []string{"s", "t"} {
		p.run(spec.Lookup("XGROUP|CREATE"), []string{"XGROUP", "CREATE", key, "g", "0"})
	}
}

// run has both run a command. Redis does so in a transaction, where nothing blocks.
func (p *streamPair) run(row *spec.Row, words []string) (want, got streamOutcome) {
	p.said = append(p.said, fmt.Sprintf("%q", words))
	p.redis.send([][]string{{"MULTI"}, words, {"EXEC"}})
	p.redis.receive()
	p.redis.receive()
	want.reply = p.redis.receive().Elems[0]
	p.watcher.send([][]string{{"MULTI"}, {"EXEC"}, {"WATCH", "s", "t"}})
	for replies := 0; replies < 3; {
		if v := p.watcher.receive(); v.Kind == resp.Push {
			want.events = append(want.events, v.Elems[2].Str+" "+v.Elems[3].Str)
		} else if replies++; replies == 2 {
			want.changed = v.Kind != resp.Array
		}
	}

	before := p.revisions()
	reply, _, err := resp.ParseValue(p.apply(row.Name, words).Append(nil, resp.RESP2), resp.NoLimits)
	if err != nil {
		p.t.Fatal(err)
	}
	got.reply, got.changed = reply, p.revisions() != before
	for _, m := range p.state.TakeMessages() {
		got.events = append(got.events, m.Channel+" "+m.Text)
	}
	invalidated := slices.ContainsFunc(p.state.TakeTouched(), func(s fsm.Signal) bool { return s.All || s.Key == "s" || s.Key == "t" })
	if invalidated != got.changed && row.Group == spec.Stream {
		p.t.Fatalf("%q: changed for WATCH is %t, and for caches %t", words, got.changed, invalidated)
	}
	return want, got
}

// apply runs a command through the log, even if it only reads.
func (p *streamPair) apply(name string, words []string) resp.Value {
	var args [][]byte
	for _, w := range words {
		args = append(args, []byte(w))
	}
	var group fsm.Group
	group.Add(fsm.Lookup(name), args, nil)
	index := p.state.Index() + 1
	batch := fsm.Batch{Origin: fsm.Origin{ID: 1, Life: 1}, Seq: index, Body: group.Append(nil, 0)}
	results, err := p.state.Apply(index, fsm.Entry{Time: time.Now().UnixMilli(), Batches: []fsm.Batch{batch}})
	if err != nil {
		p.t.Fatal(err)
	}
	return results[0].Replies[0]
}

// revisions returns what WATCH remembers of the two streams.
func (p *streamPair) revisions() (revisions [2]int64) {
	for i, key := range []string{"s", "t"} {
		revisions[i] = p.state.Read(fsm.Request{Command: fsm.Lookup("TX|REVISION"), Args: [][]byte{nil, []byte(key)}}).Int
	}
	return revisions
}

func (p *streamPair) compare(words []string, want, got streamOutcome) {
	theirs, ours := clockValues(words, &want.reply), clockValues(words, &got.reply)
	for i := range min(len(theirs), len(ours)) {
		if a, b := theirs[i].Int, ours[i].Int; a >= 0 && b >= 0 && max(a-b, b-a) < longIdle/10 {
			ours[i].Int = a
		}
	}
	for _, lag := range fieldsNamed(&want.reply, "lag") {
		lag.Int = max(lag.Int, 0) // see commands.md
	}
	if want.String() != got.String() {
		p.t.Fatalf("seed %d, after\n%s\nRedis:\n%s\ntrivet:\n%s", *seed, strings.Join(p.said, "\n"), want, got)
	}
}

func (o streamOutcome) String() string {
	return fmt.Sprintf("%sevents %q, changed %t", transcript.Format(o.reply), o.events, o.changed)
}

// clockValues returns the numbers in a reply that come from the clock.
func clockValues(words []string, v *resp.Value) (found []*resp.Value) {
	// An entry with such a number has it second to last, before its delivery count.
	deliveries := func(list *resp.Value, least int) {
		for _, e := range list.Elems {
			if n := len(e.Elems); n >= least {
				found = append(found, &e.Elems[n-2])
			}
		}
	}
	switch words[0] {
	case "XPENDING":
		if len(words) > 3 {
			deliveries(v, 4)
		}
	case "XREADGROUP":
		for _, stream := range v.Elems {
			deliveries(&stream.Elems[1], 4)
		}
	case "XINFO":
		found = fieldsNamed(v, "idle", "inactive", "seen-time", "active-time")
		for _, list := range fieldsNamed(v, "pending") {
			deliveries(list, 3)
		}
	}
	return found
}

// fieldsNamed returns the values that follow one of the names, at any depth.
func fieldsNamed(v *resp.Value, names ...string) (found []*resp.Value) {
	for i := range v.Elems {
		if i%2 == 1 && slices.Contains(names, v.Elems[i-1].Str) {
			found = append(found, &v.Elems[i])
		}
		found = append(found, fieldsNamed(&v.Elems[i], names...)...)
	}
	return found
}
