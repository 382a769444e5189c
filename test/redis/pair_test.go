//go:build redis

package redis

import (
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/grammar"
)

//go:embed testdata/shared.txt
var sharedShapes string

const (
	roundLength     = 3000 // commands between two comparisons of all data
	garbleEvery     = 7
	mostDifferences = 25 // kinds, after which a test stops
)

// A connection takes a pipeline of commands and returns a reply for each.
type connection interface {
	send(commands [][]string)
	receive() resp.Value
}

// A side is Redis or trivet.
type side interface {
	connection
	events() []string // the keyspace events since the last call
}

// A pair gives Redis and trivet the same commands, and compares what they do. It works in rounds
// that start without data. A difference ends the round, so that one run shows many.
type pair struct {
	*grammar.Generator
	t            *testing.T
	theirs, ours side
	sends        func(args []string) bool // nil if ours takes every command

	began   time.Time  // the round
	history [][]string // of the round
	differs bool       // in the round
	last    resp.Value // Redis's reply to the command before

	done        int
	succeeded   map[string]bool // by command
	allowed     map[string]int  // differences, by what the manual says
	differences map[string]int  // others, by kind
}

func newPair(t *testing.T, redis side) *pair {
	t.Logf("random choices come from -side-seed %d", *sideSeed)
	return &pair{
		Generator: grammar.New(*sideSeed, 0, sharedShapes), t: t, theirs: redis,
		succeeded: map[string]bool{}, allowed: map[string]int{}, differences: map[string]int{},
	}
}

// runUntil repeats a scenario until the pair has compared that many replies.
func (p *pair) runUntil(total int, scenario func()) {
	for p.done < total {
		p.began, p.history, p.differs = time.Now(), nil, false
		p.run([]string{"FLUSHALL"}, []string{"FUNCTION", "FLUSH"}, []string{"SCRIPT", "FLUSH"})
		if p.differs {
			p.report()
			p.t.Fatal("the sides are out of step")
		}
		p.sameEvents(false) // a follower has then applied the flush, too
		for end := min(p.done+roundLength, total); p.done < end && !p.differs; {
			scenario()
			p.sameEvents(false)
		}
		p.sameData()
		p.sameEvents(false)
	}
}

func (p *pair) report() {
	var never []string
	for _, name := range slices.Sorted(maps.Keys(p.succeeded)) {
		if !p.succeeded[name] {
			never = append(never, name)
		}
	}
	p.t.Logf("%d commands; only errors from: %s", p.done, strings.Join(never, " "))
	for _, says := range slices.Sorted(maps.Keys(p.allowed)) {
		p.t.Logf("%6d differ because: %s", p.allowed[says], says)
	}
	for _, kind := range slices.Sorted(maps.Keys(p.differences)) {
		p.t.Errorf("%6d differ in %s", p.differences[kind], kind)
	}
}

// draw returns at least n random commands, some of them invalid.
func (p *pair) draw(n int) [][]string { return p.drawIf(n, func([]string) bool { return true }) }

// drawIf is draw for the commands that meet a condition.
func (p *pair) drawIf(n int, wanted func(args []string) bool) (all [][]string) {
	for len(all) < n {
		args := p.Command()
		if p.IntN(garbleEvery) == 0 {
			args = p.Garble(args)
		}
		if wanted(args) && (p.sends == nil || p.sends(args)) && !answeredTwice(args) && !unordered(args) && !overflows(args) {
			all = append(all, repeatable(p.Generator, args)...)
		}
	}
	return all
}

// run sends a pipeline to both sides, compares the replies, and returns those of Redis.
func (p *pair) run(all ...[]string) []resp.Value { return p.runOn(p.theirs, p.ours, all...) }

// runOn is run for other connections.
func (p *pair) runOn(theirs, ours connection, all ...[]string) (replies []resp.Value) {
	theirs.send(all)
	ours.send(all)
	var queued [][]string
	for _, args := range all {
		a, b := p.receive("Redis", theirs, args), p.receive("trivet", ours, args)
		replies = append(replies, a)
		switch {
		case a.Kind == resp.Simple && a.Str == "QUEUED" && equal(a, b):
			queued = append(queued, args)
		case args[0] == "EXEC" && len(queued) > 0 && len(a.Elems) == len(queued) && len(b.Elems) == len(queued):
			for i, args := range queued {
				p.compare(args, a.Elems[i], b.Elems[i])
			}
		default:
			p.compare(args, a, b)
		}
	}
	return replies
}

// receive reads the reply to a command. If that ends the test, it says which.
func (p *pair) receive(side string, from connection, args []string) resp.Value {
	received := false
	defer func() {
		if !received {
			p.t.Logf("%s was to answer %.200q, after %.100q", side, args, p.history[max(0, len(p.history)-3):])
		}
	}()
	v := from.receive()
	received = true
	return v
}

// compare checks that two replies are equal, or differ as the manual says.
func (p *pair) compare(args []string, theirs, ours resp.Value) {
	if p.differs {
		return // the data may differ too
	}
	p.done++
	defer func() { p.history, p.last = append(p.history, args), theirs }()
	name := nameOf(args)
	if spec.Lookup(name) != nil {
		p.succeeded[name] = p.succeeded[name] || !theirs.IsError()
	}
	if equal(theirs, ours) {
		return
	}
	if says := (difference{args, theirs, ours, p.last, time.Since(p.began)}).allowed(); says != "" {
		p.allowed[says]++
		p.differs = says == saysTrim // it leaves other data
		return
	}
	p.differ(name, args, "%.200q\nRedis:  %.1500q\ntrivet: %.1500q", args, theirs.Append(nil, resp.RESP3), ours.Append(nil, resp.RESP3))
}

// differ ends the round. It reports the first difference of each kind, with the last commands that
// named a key among words.
func (p *pair) differ(kind string, words []string, format string, args ...any) {
	if p.differs {
		return
	}
	p.differs = true
	if p.differences[kind]++; p.differences[kind] > 1 {
		return
	}
	var related []string
	for _, earlier := range p.history {
		if slices.ContainsFunc(earlier, func(w string) bool { return strings.Contains(w, ":") && slices.Contains(words, w) }) {
			related = append(related, fmt.Sprintf("%.100q\n", earlier))
		}
	}
	p.t.Errorf("%s differs after\n%s%s", kind, strings.Join(related[max(0, len(related)-*earlierCommands):], ""), fmt.Sprintf(format, args...))
	if len(p.differences) == mostDifferences {
		p.report()
		p.t.FailNow()
	}
}

// sameEvents compares the keyspace events since the last call.
func (p *pair) sameEvents(withMisses bool) {
	theirs, ours := p.theirs.events(), p.ours.events()
	if theirs, ours = steadyEvents(theirs, withMisses), steadyEvents(ours, withMisses); slices.Equal(theirs, ours) {
		return
	}
	same := 0
	for same < min(len(theirs), len(ours)) && theirs[same] == ours[same] {
		same++
	}
	theirs, ours = theirs[same:min(same+4, len(theirs))], ours[same:min(same+4, len(ours))]
	first := slices.Concat(theirs[:min(1, len(theirs))], ours[:min(1, len(ours))])
	var keys, names []string
	for _, event := range first {
		_, event, _ = strings.Cut(event, "__:")
		key, name, _ := strings.Cut(event, " ")
		name, _, _ = strings.Cut(name, "|")
		keys, names = append(keys, key), append(names, name)
	}
	p.differ("the event "+strings.Join(names, " or "), keys, "%.200q\nRedis:  %q\ntrivet: %q", p.history[max(0, len(p.history)-1):], theirs, ours)
}

// single runs one command, whose key misses can then be compared too.
func (p *pair) single() {
	all := p.draw(1)
	failed := slices.ContainsFunc(p.run(all...), resp.Value.IsError)
	// Which keys GET reads depends on the elements that LIMIT leaves: saysOrder.
	free := has(all[0][:1], "SORT", "SORT_RO") && has(all[0], "LIMIT") && (sortsFreely(all[0]) || has(all[0], "ALPHA"))
	p.sameEvents(!failed && !free)
}

// transfer dumps a key on both sides, restores it on the other, and compares the results.
func (p *pair) transfer() {
	from, to := p.Draw("k"), p.Draw("k")
	dump := [][]string{{"DUMP", from}}
	p.theirs.send(dump)
	p.ours.send(dump)
	theirs, ours := p.theirs.receive(), p.ours.receive()
	if p.compare(dump[0], theirs, ours); p.differs || theirs.Kind != resp.Bulk {
		return
	}
	if p.IntN(4) > 0 {
		to = from
	}
	p.theirs.send([][]string{{"RESTORE", to, "0", ours.Str, "REPLACE"}})
	p.ours.send([][]string{{"RESTORE", to, "0", theirs.Str, "REPLACE"}})
	p.compare([]string{"RESTORE", to, "0", "the other's DUMP of", from, "REPLACE"}, p.theirs.receive(), p.ours.receive())
	p.sameKeys(to)
}

// sameData compares all keys of the current database.
func (p *pair) sameData() {
	var keys []string
	for _, key := range p.run([]string{"KEYS", "*"})[0].Elems {
		keys = append(keys, key.Str)
	}
	slices.Sort(keys)
	p.sameKeys(keys...)
}

// sameKeys compares the values and deadlines of keys.
func (p *pair) sameKeys(keys ...string) {
	var types, all [][]string
	for _, key := range keys {
		types = append(types, []string{"TYPE", key})
	}
	for i, kind := range p.run(types...) {
		key := keys[i]
		all = append(all, []string{"PEXPIRETIME", key})
		switch kind.Str {
		case "string":
			all = append(all, []string{"GET", key})
		case "list":
			all = append(all, []string{"LRANGE", key, "0", "-1"})
		case "hash":
			all = append(all, []string{"HGETALL", key}, []string{"HPEXPIRETIME", key, "FIELDS", "4", "a", "b", "c", "1"})
		case "set":
			all = append(all, []string{"SMEMBERS", key})
		case "zset":
			all = append(all, []string{"ZRANGE", key, "0", "-1", "WITHSCORES"})
		case "stream":
			all = append(all, []string{"XINFO", "STREAM", key, "FULL", "COUNT", "0"})
		}
	}
	p.run(all...)
}

// nameOf returns the name of a command's row, whether or not there is one.
func nameOf(args []string) string {
	name := strings.ToUpper(args[0])
	if row := spec.Lookup(name); row != nil && row.Flags&spec.Container != 0 && len(args) > 1 {
		return name + "|" + strings.ToUpper(args[1])
	}
	return name
}

// has reports whether a command has one of these words.
func has(args []string, words ...string) bool {
	return slices.ContainsFunc(args, func(arg string) bool { return slices.Contains(words, strings.ToUpper(arg)) })
}

func equal(a, b resp.Value) bool {
	return a.Kind == b.Kind && a.Int == b.Int && a.Str == b.Str && slices.EqualFunc(a.Elems, b.Elems, equal)
}

// timeAt has the positions of arguments that are a number of seconds or milliseconds from now, and
// timeAfter the options that take one.
var (
	timeAt = map[string]struct {
		at   int
		unit string
	}{
		"EXPIRE": {2, "seconds"}, "HEXPIRE": {2, "seconds"}, "SETEX": {2, "seconds"},
		"PEXPIRE": {2, "millis"}, "HPEXPIRE": {2, "millis"}, "PSETEX": {2, "millis"}, "RESTORE": {2, "millis"},
		"XCLAIM": {4, "millis"}, "XAUTOCLAIM": {4, "millis"},
	}
	timeAfter = map[string]string{"EX": "seconds", "PX": "millis", "IDLE": "millis", "CLAIM": "millis"}
	aDay      = map[string]int64{"seconds": 86_400, "millis": 86_400_000}
)

// repeatable returns commands to run instead of one, so that the two sides end up with the same data
// however long each takes and whatever it chooses at random. They never wait long.
func repeatable(g *grammar.Generator, args []string) [][]string {
	name := nameOf(args)
	for i := 1; i < len(args); i++ {
		option := strings.ToUpper(args[i-1])
		unit := timeAfter[option]
		if fixed := timeAt[name]; fixed.at == i {
			unit = fixed.unit
		}
		n, err := strconv.ParseInt(args[i], 10, 64)
		switch {
		case err == nil && n > 0 && n < aDay[unit]:
			args[i] = g.Draw(unit)
		case err == nil && n >= 0 && option == "BLOCK":
			args[i] = "1"
		}
	}
	if row := spec.Lookup(name); row != nil && row.Flags&spec.Blocking != 0 && row.Group != spec.Stream && len(args) > 1 {
		timeout := &args[len(args)-1]
		if strings.HasSuffix(name, "MPOP") {
			timeout = &args[1]
		}
		if strings.ContainsAny(*timeout, "0123456789") && *timeout != "-1" {
			*timeout = "0.001"
		}
	}
	if name == "XADD" && has(args[1:], "*") { // after an ID in the future, the next one does not depend on the clock
		return [][]string{{"XADD", args[1], "9999999999999-*", "f", "v"}, args}
	}
	return slices.Concat(probe(args), [][]string{args}, cleanup(name, args))
}
