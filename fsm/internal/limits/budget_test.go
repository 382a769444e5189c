package limits

import (
	"fmt"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/lua"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

const mb = 1 << 20

// fakeData is a state with the figures that a test gives it.
type fakeData struct {
	settings               *settings.Settings
	bytes, allocated, kept int
}

func (d *fakeData) Settings() *settings.Settings { return d.settings }
func (d *fakeData) Bytes() int                   { return d.bytes }
func (d *fakeData) EntryBytes() int              { return d.bytes }
func (d *fakeData) EntryPinned() int             { return 0 }
func (d *fakeData) Allocated() int               { return d.allocated }
func (d *fakeData) LargeBytes() int              { return 0 }
func (d *fakeData) RequestRoom() int             { return 0 }
func (d *fakeData) Outstanding() int             { return 0 }
func (d *fakeData) Postpone(int, bool)           {}
func (d *fakeData) KeptReplies() int             { return d.kept }

// dataOf returns so many bytes of data, with settings given as names and values.
func dataOf(bytes int, pairs ...string) *fakeData {
	var args [][]byte
	for _, word := range pairs {
		args = append(args, []byte(word))
	}
	return &fakeData{settings: settings.With(settings.None, args), bytes: bytes}
}

var (
	write      = Options{Level: level.Newest, Write: true}
	read       = Options{Level: level.Newest}
	concurrent = Options{Level: level.Newest, Concurrent: true, Peers: 4}
)

func begin(o Options, d *fakeData) *Budget {
	b := &Budget{Options: o}
	b.Init(d)
	b.BeginRequest()
	return b
}

// ending returns the error with which f ends its request, or "".
func ending(f func()) (reply string) {
	defer func() {
		if p := recover(); p != nil {
			reply = p.(Exceeded).Reply.Str
		}
	}()
	f()
	return ""
}

// expectLimit checks that a new request may use up to most, and that one more ends it with an error.
func expectLimit(t *testing.T, o Options, d *fakeData, most int, want resp.Value, use func(b *Budget, n int)) {
	t.Helper()
	if got := ending(func() { use(begin(o, d), most) }); got != "" {
		t.Errorf("%d is refused: %s", most, got)
	}
	if got := ending(func() { use(begin(o, d), most+1) }); got != want.Str {
		t.Errorf("%d: got %q, want %q", most+1, got, want.Str)
	}
}

// chargeSlowly charges steps a few at a time.
func chargeSlowly(b *Budget, steps int) {
	for ; steps > 0; steps -= 1000 {
		b.Charge(min(steps, 1000))
	}
}

func TestSteps(t *testing.T) {
	const limit = 3 * cost.Limit
	d := dataOf(0, "work-limit", fmt.Sprint(limit))
	old, user := write, write
	old.Level, user.WorkLimit = 3, 2*limit
	for _, charge := range []func(*Budget, int){(*Budget).Charge, chargeSlowly} {
		expectLimit(t, write, d, limit, errWorkLimit(limit), charge)
		expectLimit(t, user, d, 2*limit, errWorkLimit(2*limit), charge)
		expectLimit(t, old, d, cost.Limit, ErrWork, charge)
	}
	expectLimit(t, write, d, cost.Limit, ErrWork, (*Budget).ChargeAtOnce)
	expectLimit(t, concurrent, d, 2*cost.Limit, TooLarge, (*Budget).Charge)
}

func TestEachRequestBeginsAnew(t *testing.T) {
	d := dataOf(0, "work-limit", fmt.Sprint(cost.Limit))
	b := begin(write, d)
	for range 3 {
		if got := ending(func() { b.Charge(cost.Limit); b.ChargeReply(0, MaxReply) }); got != "" || b.Allocated() != 0 {
			t.Fatalf("got %q, with %d bytes allocated", got, b.Allocated())
		}
		d.allocated += mb
		b.AddReply(&resp.OK)
		if ending(func() { b.Charge(1) }) == "" {
			t.Fatal("the request goes on")
		}
		b.BeginRequest()
	}
}

func TestProgress(t *testing.T) {
	o, announced := write, CheckEvery
	o.Progress = func(steps int) { announced += steps }
	b := begin(o, dataOf(0))
	for b.Meter.Spent() < 2*cost.Limit {
		if b.Charge(300_000); announced < b.Meter.Spent() {
			t.Fatalf("%d steps were announced, and %d spent", announced, b.Meter.Spent())
		}
	}
}

func TestShare(t *testing.T) {
	const limit = 40 * mb
	d, refused := dataOf(0, "work-memory", "40mb"), errWorkMemory(limit)
	storing, freeing := &spec.Row{Flags: spec.Write | spec.DenyOOM, Memory: spec.Builds}, &spec.Row{Flags: spec.Write, Memory: spec.Builds}
	expectLimit(t, write, d, limit, refused, func(b *Budget, n int) { // after few steps
		b.Charge(1)
		b.Allocate(n)
		b.Running(freeing)
	})
	expectLimit(t, write, d, limit/8, refused, func(b *Budget, n int) {
		b.Running(storing)
		b.Charge(n)
	})
	expectLimit(t, write, d, limit/resp.ElemCost, refused, func(b *Budget, n int) { b.Building(n) })
	expectLimit(t, concurrent, d, limit/8/resp.ElemCost, TooLarge, func(b *Budget, n int) { b.Building(n) })
	if got := ending(func() {
		b := begin(write, d)
		b.Running(freeing)
		b.Allocate(2 * limit)
		b.Charge(2 * cost.Limit)
	}); got != "" {
		t.Errorf("a command that only frees memory: %s", got)
	}
}

// Whatever is pinned, the data, the request and the other shares leave an eighth of the memory.
func TestSharesAddUp(t *testing.T) {
	for memory := 128 * mb; memory <= 64<<30; memory *= 2 {
		others := (cost.EvictableShare + cost.CacheShare + cost.ClientShare).Of(memory)
		for pinned := 0; pinned <= (cost.PinnedShare + cost.HeadroomShare).Of(memory); pinned += memory / 64 {
			if sum := max(pinned, memory/keyspace.ResidentShare) + requestShare(memory, pinned, memory, 0) + others; sum > memory/8*7 {
				t.Errorf("%d of %d MiB, with %d pinned", sum/mb, memory/mb, pinned/mb)
			}
		}
	}
}

func TestMemoryAtLevel4(t *testing.T) {
	write := Options{Level: 4, Write: true}
	const limit = 400 * mb
	d := dataOf(0, "work-memory", "400mb")
	refused := spec.ErrorID("work-memory").Reply(limit >> 20)
	expectLimit(t, write, d, limit, refused, func(b *Budget, n int) {
		d.allocated += n - mb
		b.Allocate(mb)
		b.Charge(cost.Limit + 1)
	})
	expectLimit(t, write, d, cost.Limit, refused, func(b *Budget, n int) { // up to there, steps alone bound it
		b.Allocate(2 * limit)
		b.Charge(n)
	})
	for use, perStep := range map[*spec.Row]int{{Memory: spec.Builds}: 8, {Memory: spec.Seeks}: 1} {
		expectLimit(t, write, d, limit/perStep, refused, func(b *Budget, n int) {
			b.Charge(cost.Limit) // of earlier commands
			b.Running(use)
			b.Charge(n)
		})
	}
}

func TestMemoryLimit(t *testing.T) {
	for _, c := range []struct {
		data int
		node string
		want int
	}{
		{100 * mb, "0", 256 * mb},
		{0, "16gb", 256 * mb},
		{100 * mb, "16gb", 1056 * mb},
		{2000 * mb, "1gb", 448 * mb},
		{2000 * mb, "512mb", 224 * mb},
	} {
		if got := begin(write, dataOf(c.data, settings.NodeMemory, c.node)).MemoryLimit(); got != c.want {
			t.Errorf("%d MB of data on a node of %s: %d MB, want %d", c.data/mb, c.node, got/mb, c.want/mb)
		}
	}
}

func TestReplies(t *testing.T) {
	text := func(b *Budget, n int) { b.ChargeReply(0, n) }
	old, light := write, read
	old.Level, light.MaxReply = 3, 1000
	expectLimit(t, old, dataOf(1000*mb), MaxReply, ErrReply, text)
	expectLimit(t, light, dataOf(0), 1000, TooLarge, text)
	expectLimit(t, read, dataOf(0), MaxReply, errReplyOfData, text)
	expectLimit(t, read, dataOf(1000*mb), 1000*mb, errReplyOfData, text)
	expectLimit(t, concurrent, dataOf(1000*mb), MaxReply, TooLarge, text)
	expectLimit(t, write, dataOf(1000*mb), 256*mb, errWorkMemory(256*mb), text) // the state keeps it
	expectLimit(t, read, dataOf(0), 256*mb/resp.ElemCost, errWorkMemory(256*mb), func(b *Budget, n int) { b.ChargeReply(n, 0) })
	expectLimit(t, old, dataOf(0), MaxReply-3*resp.ElemCost-3, ErrReply, func(b *Budget, n int) { // they add up
		b.AddReply(new(resp.Strs("a", "bc")))
		b.ChargeReply(0, n)
	})
	if got := ending(func() { text(begin(Options{Write: true}, dataOf(0)), 2*MaxReply) }); got != "" {
		t.Errorf("a write at level 0: %s", got)
	}
}

func TestHeldStrings(t *testing.T) {
	cold := dataOf(1000*mb, settings.NodeMemory, "1gb", "work-memory", "80mb")
	hold := func(b *Budget, n int) {
		for range n {
			b.Hold(mb)
		}
	}
	expectLimit(t, write, cold, 80, errWorkMemory(80*mb), hold)
	expectLimit(t, concurrent, cold, 80/2/concurrent.Peers, TooLarge, hold)
	// One copy of data that fit into memory is free.
	expectLimit(t, write, dataOf(200*mb, settings.NodeMemory, "1gb", "work-memory", "80mb"), 200+holdSlack/mb, errWorkMemory(80*mb), hold)
	for name, f := range map[string]func(b *Budget){
		"one string of any size": func(b *Budget) { b.Hold(500 * mb) },
		"after a release":        func(b *Budget) { hold(b, 80); b.Release(); hold(b, 80) },
		"one at a time":          func(b *Budget) { b.HoldBriefly(70 * mb); b.HoldBriefly(70 * mb) },
	} {
		if got := ending(func() { f(begin(write, cold)) }); got != "" {
			t.Errorf("%s: %s", name, got)
		}
	}
	for kept, left := range map[int]int{30: 50, 500: 20} {
		cold.kept = kept * mb
		expectLimit(t, write, cold, left, errWorkMemory(left*mb), hold)
	}
}

func TestScriptCredit(t *testing.T) {
	unearned := resp.Value{Kind: resp.Error, Str: "ERR unearned"}
	o := &keyspace.Object{Key: "k", Str: strings.Repeat("x", 1000)}
	get := func(b *Budget) {
		b.Running(spec.Lookup("GET"))
		b.Visit(0, o)
		b.EndCall(new(resp.Str(o.Str)))
	}
	d := dataOf(0)
	const base = cost.Limit + 20_000
	for name, c := range map[string]struct {
		argv   [][]byte
		calls  func(b *Budget)
		earned int
	}{
		"nothing":        {nil, func(*Budget) {}, base},
		"an argument":    {[][]byte{[]byte("four")}, func(*Budget) {}, base + 2000 + 4*16},
		"a read":         {nil, get, base + 1000*16 + 16},
		"the same again": {nil, func(b *Budget) { get(b); get(b) }, base + 1000*16 + 16},
		"a lookup":       {nil, func(b *Budget) { b.Visit(0, o); b.EndCall(new(resp.Int(1))) }, base},
		"added data":     {nil, func(*Budget) { d.bytes += 100 }, base + 100*16},
	} {
		t.Run(name, func(t *testing.T) {
			expectLimit(t, write, d, c.earned, unearned, func(b *Budget, n int) {
				b.InScript = true
				b.BeginScript(new(lua.Machine), nil, c.argv)
				c.calls(b)
				b.Meter.Spend(n)
				b.CheckScript(unearned)
			})
		})
	}
}

func errWorkMemory(limit int) resp.Value { return spec.ErrorID("work-memory+").Reply(limit >> 20) }
