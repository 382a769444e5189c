//go:build pressure && linux

package pressure

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// A play is a scenario that runs.
type play struct {
	*scenario
	lab    *lab
	client *client
	stored []*shape // as much of each shape as the cluster took
	bytes  int64    // of the data after the fill
	steps  int      // that have begun
	final  string   // the census after the last step
}

func (p *play) load(l *lab, c *client) {
	p.lab, p.client = l, c
	spent := p.stopwatch()
	p.fill()
	filling := spent()
	for _, st := range p.scenario.steps {
		refill, left := p.usedUp(), *effort+filling-spent()
		if *steps > 0 && p.steps == *steps || *steps == 0 && (left < 0 || refill && left < 2*filling) {
			break
		}
		if refill {
			c.must("FLUSHDB")
			c.mustAll(words("SELECT", 1), words("FLUSHDB"), words("SELECT", 0))
			p.fill()
		}
		p.steps++
		l.doing(fmt.Sprint("step ", p.steps))
		l.t.Logf("step %d: %v", p.steps, st)
		p.run(st, p.stored[st.data])
		p.checkPinned()
	}
	if p.snapshot {
		l.doing("the last snapshot")
		l.snapshot()
	}
	p.final = p.census(c)
}

func (p *play) verify(c *client) {
	if got := p.census(c); got != p.final {
		p.lab.find("lost data", "the counts were %s, and are %s", p.final, got)
	}
}

func (p *play) fill() {
	p.lab.doing("the fill")
	began := time.Now()
	p.stored = nil
	for _, s := range p.shapes {
		p.stored = append(p.stored, s.fill(p.client))
	}
	s := p.client.status()
	p.bytes = s.Resident + s.Cold
	p.lab.t.Logf("filled in %.1f s: %d MiB resident, %d pinned, %d cold", time.Since(began).Seconds(), s.Resident/mib, s.Pinned/mib, s.Cold/mib)
	p.checkPinned()
}

// usedUp reports whether the steps have deleted or moved most of the data.
func (p *play) usedUp() bool {
	s, main := p.client.status(), p.stored[len(p.stored)-1]
	return s.Resident+s.Cold < p.bytes/2 || p.client.must("EXISTS", main.key(main.keys/4), main.key(main.keys/2), main.key(main.keys/4*3)).Int < 2
}

// census returns counts that any lost or half-done write is likely to change.
func (p *play) census(c *client) string {
	commands := [][]string{{"SELECT", "1"}, {"DBSIZE"}, {"SELECT", "0"}, {"DBSIZE"}}
	for _, s := range p.stored {
		for _, key := range []string{s.key(0), s.key(s.keys / 2), s.key(s.keys - 1), "copy"} {
			commands = append(commands, words(s.kind.length, key))
		}
	}
	var counts []int64
	for _, v := range c.pipeline(commands...) {
		counts = append(counts, v.Int)
	}
	return fmt.Sprint(counts)
}

// checkPinned finds data that have outgrown their shares, even if the node has survived so far.
func (p *play) checkPinned() {
	most := (cost.PinnedShare + cost.HeadroomShare + cost.RequestShare).Of(memory())
	if s := p.client.status(); s.Pinned > int64(most) {
		p.lab.find("too much pinned", "%d MiB, with a limit of %d", s.Pinned/mib, s.PinnedLimit/mib)
	}
}

// stopwatch measures effort. That is a node's CPU time, so that a busy machine runs nearly the same requests as
// an idle one, or a fraction of the real time if the node mostly waits.
func (p *play) stopwatch() func() time.Duration {
	began, used, fraction := time.Now(), p.lab.cpuTime(), time.Duration(4)
	if p.readRate > 0 {
		fraction = 12
	}
	return func() time.Duration { return max(p.lab.cpuTime()-used, time.Since(began)/fraction) }
}

// meter measures the bytes that a node moves: what it reads and writes, and how much its data and its memory grow.
func (p *play) meter() func() int64 {
	read := func() [4]int64 {
		s := p.client.status()
		return [4]int64{p.lab.ioBytes(), s.Resident + s.Cold, s.Pinned, int64(s.Memory)}
	}
	before := read()
	return func() (moved int64) {
		for i, n := range read() {
			moved += max(0, n-before[i])
		}
		return moved
	}
}

// run sends a step's rounds in growing waves. A wave's cost limits the next one, because drawn requests
// can be quadratic, and a cluster may rightly take minutes for those. A step that moves few bytes ends early.
func (p *play) run(st step, s *shape) {
	if st.beside != "" {
		defer p.lab.background(func(ctx context.Context) { besides[st.beside](p.lab, ctx) })()
	}
	var total outcome
	budget, spent, moved, done := *effort/3, p.stopwatch(), p.meter(), 0
	for width := 1; done < st.rounds && spent() < budget && total.refusal.Str == ""; {
		width = min(width, st.rounds-done)
		before, took := p.census(p.client), p.stopwatch()
		o := p.wave(st, s, done, done+width)
		growth := min(64, float64(budget)/float64(took()+1), 1.5*float64(memory())/float64(o.bytes+1))
		if rate := float64(moved()) / float64(spent()+1); rate*float64(budget) < float64(memory()/4) { // too slow to matter
			if spent() > budget/16 {
				budget = 0
			}
			growth = min(growth, 8)
		}
		p.judge(st, o, before)
		total.add(o)
		done, width = done+width, max(1, int(float64(width)*growth))
	}
	p.lab.t.Logf("  %d rounds, %d MiB on the wire, effort %.1f s %.110s", done, total.bytes/mib, spent().Seconds(), firstError([]resp.Value{total.refusal, total.mistake}).Str)
}

// An outcome sums up replies.
type outcome struct {
	accepted int        // requests that were not refused as a whole
	bytes    int        // sent and received
	refusal  resp.Value // at a limit
	mistake  resp.Value // any other error, since not all drawn arguments make sense
}

func (o *outcome) add(more outcome) {
	o.accepted += more.accepted
	o.bytes += more.bytes
	o.refusal = firstError([]resp.Value{o.refusal, more.refusal})
	o.mistake = firstError([]resp.Value{o.mistake, more.mistake})
}

// wave divides the rounds in [from, to) among the clients. Each stops at a refusal, or if the wave takes too long.
func (p *play) wave(st step, s *shape, from, to int) (total outcome) {
	var mu sync.Mutex
	clients, took := min(st.clients, to-from), p.stopwatch()
	p.lab.together(p.lab.entry, clients, func(i int, c *client) {
		end := from + (to-from)*(i+1)/clients
		for at := from + (to-from)*i/clients; at < end; at += st.batch {
			request := st.request(s, at, min(end, at+st.batch))
			o := outcomeOf(request, c.pipeline(request...))
			mu.Lock()
			total.add(o)
			mu.Unlock()
			if o.refusal.IsError() || took() > *effort/2 {
				return
			}
		}
	})
	return total
}

func outcomeOf(request [][]string, replies []resp.Value) (o outcome) {
	for _, arg := range slices.Concat(request...) {
		o.bytes += len(arg) + 8
	}
	o.bytes += replyBytes(replies)
	if i := slices.IndexFunc(replies, atLimit); i >= 0 {
		o.refusal = replies[i]
	} else {
		o.accepted, o.mistake = 1, firstError(replies)
	}
	return o
}

func replyBytes(replies []resp.Value) (bytes int) {
	for _, v := range replies {
		bytes += len(v.Str) + 8 + replyBytes(v.Elems)
	}
	return bytes
}

// judge checks a wave's refusals. Before is the census from before it.
func (p *play) judge(st step, o outcome, before string) {
	if !o.refusal.IsError() {
		return
	}
	if after := p.census(p.client); st.form.atomic() && o.accepted == 0 && after != before {
		p.lab.find("a refused request had an effect", "the counts were %s, and are %s", before, after)
	}
	if st.onlyFrees() && !spec.ErrorID("throttled").Matches(o.refusal) {
		p.lab.find("a deletion was refused", "%s", o.refusal.Str)
	}
	// Redis would hold such data three times: in the source, in the script and in the destination.
	s, moved, most := p.client.status(), p.stored[st.data], memory()/16*5
	if st.commands[len(st.commands)-1].Group == spec.Set { // members are pinned, so a request holds them twice; see docs/limits.md
		most = memory() / 32 * 7
	}
	if moved.length >= 1<<20 { // a script's table takes 450 bytes for each further element; see docs/limits.md
		return
	}
	if st.copiesKey() { // that needs memory of its own, besides the move
		return
	}
	if data := int(s.Resident + s.Cold); st.form == feeding && data+moved.luaBytes()+st.brings() < most && spec.ErrorID("work-memory").Matches(o.refusal) {
		p.lab.find("a move that Redis has memory for was refused", "with %d MiB of data: %s", data/mib, o.refusal.Str)
	}
}
