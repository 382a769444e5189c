package link_test

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/link"
	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// feeding returns a machine whose feed is on.
func feeding(t testing.TB) *fsmtest.Machine {
	m := fsmtest.New(t)
	m.Do(1000, "FEED|KEEP", "")
	return m
}

// effectsOf returns those of the last entry, a line for each command.
func effectsOf(m *fsmtest.Machine) string {
	var lines []string
	for b := m.State.Effects().Bytes; len(b) > 0; {
		args, size, err := link.ReadCommand(nil, b)
		if size == 0 {
			m.T.Fatalf("effects %q: %v", b, err)
		}
		line := string(bytes.Join(args, []byte(" ")))
		lines, b = append(lines, strings.NewReplacer("EVAL "+replication.TryScript+" 0", "try", "EVAL "+replication.NoteScript+" 0", "note").Replace(line)), b[size:]
	}
	return strings.Join(lines, "; ")
}

func TestEffects(t *testing.T) {
	m := feeding(t)
	for _, step := range []struct {
		at            int64
		command, want string
	}{
		{1000, "SET k v EX 1", "SELECT 0; SET k v PXAT 2000"},
		{1000, "SETNX k w", ""},
		{1000, "LPUSH k x", ""},
		{1000, "RPUSH l a b", "SELECT 0; RPUSH l a b"},
		{1000, "TX|POP 1 BLPOP none l 0", "SELECT 0; LPOP l"},
		{1000, "TX|UNDELIVERED 1", "SELECT 0; LPUSH l a"},
		{1000, "EVAL redis.call('incr','n')redis.call('select',2)redis.call('incrbyfloat','f',0.5) 0", "MULTI; SELECT 0; INCR n; SELECT 2; SET f 0.5; EXEC"},
		{1000, "HSETEX h PX 5000 FIELDS 1 f v", "MULTI; SELECT 0; HSET h f v; try HPEXPIREAT h 6000 FIELDS 1 f; EXEC"},
		{1500, "XADD s MAXLEN ~ 0 * f v", "MULTI; SELECT 0; XADD s 1500-0 f v; XTRIM s MAXLEN 0; EXEC"},
		{2000, "FEED|KEEP ", "SELECT 0; note TIME 2000; DEL k; note TIME 2000"},
		{2999, "RPUSH l 3 4 5 6 7 8 9 10", "SELECT 0; RPUSH l 3 4 5 6 7 8 9 10"},
		{3001, "DEL n l", "SELECT 0; note TIME 3001; MULTI; DEL n l; PING trivet purge: DEL of 10 elements in database 0: l; EXEC"},
		{3001, "FLUSHALL NEVER", ""},
		{3001, "FLUSHALL", "MULTI; SELECT 0; FLUSHALL; PING trivet flush: FLUSHALL of 3 keys; EXEC"},
	} {
		before := m.State.Feed().Offset
		m.Do(step.at, strings.Split(step.command, " ")...)
		if got := effectsOf(m); got != step.want {
			t.Errorf("%s:\n got %s\nwant %s", step.command, got, step.want)
		}
		if e := m.State.Effects(); e.Offset != before || m.State.Feed().Offset != before+int64(len(e.Bytes)) {
			t.Errorf("%s: %d bytes at %d take the feed from %d to %d", step.command, len(e.Bytes), e.Offset, before, m.State.Feed().Offset)
		}
	}
}

func TestRolledBackRequestsHaveNoEffects(t *testing.T) {
	m := feeding(t).LeastWorkLimit()
	m.Do(1000, "SET", "earlier", "entry")
	before := m.State.Feed().Offset
	var g fsm.Group
	g.Add(fsm.Lookup("SET"), fsmtest.Bulks("", "a", "1"), nil)
	g.Add(fsm.Lookup("EVAL"), fsmtest.Bulks("", "redis.call('set','b',2) while true do end", "0"), nil)
	m.Seq++
	m.Entry(1000, fsm.Batch{Origin: fsmtest.Origin, Seq: m.Seq, Body: g.Append(nil, 0)})
	if got, want := effectsOf(m), "SELECT 0; SET a 1"; got != want || m.State.Effects().Offset != before {
		t.Errorf("got %s at %d, want %s at %d", got, m.State.Effects().Offset, want, before)
	}
}

func TestEffectsWithoutMemory(t *testing.T) {
	const large = "for i = 1, 100 do redis.call('set', i, string.rep('x', 1e5)) end"
	for name, hasRoom := range map[string]func(int) bool{
		"never":        func(int) bool { return false },
		"for a part":   func(bytes int) bool { return bytes < 3<<20 },
		"only at once": func(bytes int) bool { return bytes > 0 },
	} {
		ample, short := feeding(t), feeding(t)
		short.State.LimitEffects(hasRoom)
		short.State.OnProgress(func(int) {})
		for _, m := range []*fsmtest.Machine{ample, short} {
			m.Do(1000, "EVAL", large, "0")
		}
		if e := short.State.Effects(); len(e.Bytes) > 0 || !e.Last || short.State.Feed().Offset != ample.State.Feed().Offset {
			t.Errorf("%s: %d bytes were kept, and the feed is %+v instead of %+v", name, len(e.Bytes), short.State.Feed(), ample.State.Feed())
		}
		if short.Do(1000, "SET", "a", "1"); effectsOf(short) != "SELECT 0; SET a 1" {
			t.Errorf("%s: the next entry has %.100s", name, effectsOf(short))
		}
	}
}

func TestFeedEnds(t *testing.T) {
	for name, end := range map[string]func(*fsmtest.Machine){
		"without replicas": func(m *fsmtest.Machine) { m.Do(1001+replication.FeedLife, "SET", "k", "v") },
		"after a recovery": func(m *fsmtest.Machine) {
			m.Do(1000, "FEED|OPEN", "before")
			m.Do(1000, "FEED|OPEN", "before")
			if s, err := fsm.Decode(bytes.NewReader(fsmtest.Encoded(t, m.State))); err != nil || !fsmtest.StoreOf(s).Feeds() || fsmtest.StoreOf(s).Feed != fsmtest.StoreOf(m.State).Feed {
				t.Errorf("the feed %+v does not survive a snapshot: %v", fsmtest.StoreOf(m.State).Feed, err)
			}
			m.Do(1000, "FEED|OPEN", "after")
		},
		"with a restore": func(m *fsmtest.Machine) {
			m.Do(1000, "LOAD|BEGIN", "a", "force")
			m.Do(1000, "LOAD|PART", "a", "0", fsmtest.EmptyState(fsm.NewestLevel))
			m.Do(1000, "LOAD|END", "a", "force")
		},
		"with too many effects": func(m *fsmtest.Machine) {
			long := strings.Repeat("x", replication.MinEffectRoom/2)
			if v := m.Do(1000, "MSET", "a", long, "b", long); v.IsError() {
				t.Errorf("the write has failed: %v", v)
			}
		},
	} {
		m := feeding(t)
		if end(m); m.State.Feed() != (fsm.Feed{}) || len(m.State.Effects().Bytes) > 0 {
			t.Errorf("%s: the feed is %+v, and has got %d bytes", name, m.State.Feed(), len(m.State.Effects().Bytes))
		}
	}
}

// A follower is a machine that follows a primary.
type follower struct {
	*fsmtest.Machine
	session string
}

var testStream = strings.Repeat("a", 40)

func following(t testing.TB, standby bool) *follower {
	f := &follower{Machine: fsmtest.New(t)}
	f.Do(1000, "LINK|FOLLOW", "primary:6379", "", "secret", "", acl.ImportAll.Suffix())
	f.session = num.Format(f.Do(1000, "LINK|OPEN").Int)
	f.Do(1000, "LINK|AT", f.session, testStream, "0", "0", num.Format(exec.Bool(standby).Int), "")
	return f
}

// send applies a stream as far as it can, and returns the last reply.
func (f *follower) send(at int64, stream []byte) resp.Value {
	for {
		v := f.Do(at, "LINK|APPLY", f.session, num.Format(f.State.Link().Offset), "0", string(stream))
		if stream = stream[v.Int:]; v.IsError() || len(stream) == 0 {
			return v
		}
	}
}

// wire encodes commands, which semicolons separate.
func wire(commands string) (b []byte) {
	for command := range strings.SplitSeq(commands, "; ") {
		b = replication.AppendCommand(b, []any{strings.Fields(command)})
	}
	return b
}

// holdings describes all that a standby has to keep, a line for each key.
func holdingsOf(t *testing.T, s *fsm.State) []string {
	var lines []string
	for db := range fsmtest.StoreOf(s).Keys.DBs.All {
		for o := range fsmtest.StoreOf(s).Keys.DBs.At(db).All() {
			var b bytes.Buffer
			e := value.NewEncoder(&b)
			keyspace.EncodeValue(e, o, o.Form())
			if err := e.Finish(); err != nil {
				t.Fatal(err)
			}
			lines = append(lines, fmt.Sprintf("db %d, %q, kind %d, until %d: %q", db, o.Key, o.Form(), o.ExpireAt(), b.Bytes()))
		}
	}
	for l := range fsmtest.StoreOf(s).Functions.All {
		lines = append(lines, l.Code)
	}
	for _, name := range fsmtest.StoreOf(s).Users.Names() {
		lines = append(lines, fmt.Sprint(name, fsmtest.StoreOf(s).Users.Get(name).Rules()))
	}
	events, _ := s.Settings().Get("notify-keyspace-events")
	return append(lines, events)
}

// A standby and the standby of that one stay equal to their primary, whatever their clocks say.
func TestStandbyAtRandom(t *testing.T) {
	t.Parallel()
	g := fsmtest.NewGenerator(t)
	primary, standbys := feeding(t), []*follower{following(t, true), following(t, true)}
	standbys[0].Do(1000, "FEED|KEEP", "")
	primary.Checks, standbys[0].Checks, standbys[1].Checks = false, false, false
	for i := range random.Size(1500, 200_000) {
		c := g.Row(spec.Write | spec.Logged)
		if strings.HasPrefix(c.Name, "LOAD|") || c.Name == "TX|SETBACK" { // they end the stream
			continue
		}
		args, typed := g.Args(c)
		if i%100 == 0 {
			c, args, typed = fsm.Lookup("FEED|KEEP"), fsmtest.Bulks("", ""), nil
			standbys[0].Do(0, "FEED|KEEP", "")
			standbys[1].send(0, append(wire("PING"), standbys[0].State.Effects().Bytes...))
		}
		primary.Write(primary.State.Now()+int64(g.IntN(10)), g.IntN(3), c, args, typed)
		from := primary
		for n, standby := range standbys {
			stream, effects := append(wire("PING"), from.State.Effects().Bytes...), effectsOf(from)
			if v := standby.send(1000+primary.State.Now()*int64(1-n)*11/10, stream); v.IsError() {
				t.Fatalf("step %d, %.300q: %s\n%.2000q", i, args, v.Str, effects)
			}
			if from = standby.Machine; i%random.Size(20, 5) != 0 {
				continue
			}
			want, got := append(holdingsOf(t, primary.State), "end"), append(holdingsOf(t, standby.State), "end")
			for at := range min(len(want), len(got)) {
				if want[at] != got[at] {
					t.Fatalf("step %d, %.300q: standby %d differs after %.2000q\nprimary: %.1000s\nstandby: %.1000s", i, args, n, effects, want[at], got[at])
				}
			}
		}
		if i%500 == 0 {
			primary.State, standbys[0].State = fsmtest.Restored(t, primary.State), fsmtest.Restored(t, standbys[0].State)
		}
	}
}

func TestFollowerTakesOnlyThePrimarysWrites(t *testing.T) {
	f := following(t, false)
	f.send(1000, wire("SET k v PXAT 2000; HSET h f v g w; HPEXPIREAT h 2000 FIELDS 1 f; RPUSH l a"))
	for _, command := range []string{"SET a b", "TX|POP 1 LPOP l", "EVAL return(redis.pcall('del','l')) 0", "FUNCTION|FLUSH FLUSH"} {
		if v := f.Do(1000, strings.Fields(command)...); v.Str != fsm.ErrReadOnly.Str {
			t.Errorf("%s: got %v", command, v)
		}
	}
	// The primary's renewals arrive late, and a logged read has met the key meanwhile.
	if v := f.Do(5000, "EVAL", "return redis.call('exists','k') + redis.call('hexists','h','f')", "0"); v.Int != 0 {
		t.Errorf("an expired key or field is visible: %v", v)
	}
	if _, due := f.State.NextDue(); due {
		t.Error("the leader would propose entries for what is due")
	}
	f.send(5000, wire("PEXPIREAT k 9000; HPEXPIREAT h 9000 FIELDS 1 f"))
	if k, h := f.Do(5000, "GET", "k"), f.Do(5000, "HGET", "h", "f"); k.Str != "v" || h.Str != "v" {
		t.Errorf("after the renewals: got %v and %v", k, h)
	}
	end := f.State.Link().Position
	if v := f.Do(7000, "LINK|END", ""); v.Elems[0].Int != 2000 || f.State.Feed().Previous != end {
		t.Errorf("promoted with %v, and the feed %+v; the link was at %+v", v, f.State.Feed(), end)
	}
	if f.Do(9000, "SET", "a", "b"); f.State.Len(0) != 3 || bytes.Contains(fsmtest.Encoded(t, f.State), []byte("secret")) {
		t.Errorf("after the promotion there are %d keys, want 3, or the password is still stored", f.State.Len(0))
	}
}

// The former primary resumes at the promotion. It has all that came before, even in the same entry.
func TestPromotionReplacesTheFeed(t *testing.T) {
	f := following(t, true)
	f.Do(1000, "FEED|KEEP", "")
	stream := wire("SELECT 0; INCR n")
	var g fsm.Group
	for _, words := range [][]string{{"LINK|APPLY", f.session, "0", "0", string(stream)}, {"LINK|END", ""}, {"SET", "k", "v"}} {
		g.Add(fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
	}
	f.Pipeline(1000, 0, &g)
	e, end := f.State.Effects(), fsm.Position{ID: testStream, Offset: int64(len(stream))}
	if got := effectsOf(f.Machine); got != "SELECT 0; SET k v" || e.Previous != end || e.Offset != end.Offset || f.State.Feed().Offset != e.Offset+int64(len(e.Bytes)) {
		t.Errorf("the feed has %q from %+v to %+v", got, e.Feed, f.State.Feed())
	}
}

func TestFollowerAppliesNothingTwice(t *testing.T) {
	f := following(t, false)
	incr := string(wire("INCR n"))
	f.Do(1000, "LINK|APPLY", f.session, "0", "0", incr)
	repeated := f.Do(1000, "LINK|APPLY", f.session, "0", "0", incr)
	f.Do(1000, "LINK|OPEN")
	overtaken := f.send(1000, []byte(incr))
	if n := f.Do(1000, "GET", "n"); n.Str != "1" || repeated.Str != fsm.ErrStaleSession.Str || overtaken.Str != fsm.ErrStaleSession.Str {
		t.Errorf("n is %v after the replies %v and %v", n, repeated, overtaken)
	}
}

// Redis 7.2 and Valkey accept a little more than Redis 8.8.
func TestFollowerAcceptsWhatOtherVersionsDo(t *testing.T) {
	f := following(t, false)
	stream := wire("MSETEX 1 s v EX 1 PXAT 7000; HSETEX h EX 1 PXAT 8000 FIELDS 1 EX v; HSETEX h KEEPTTL KEEPTTL FIELDS 1 EX w")
	stream = replication.AppendCommand(stream, []any{[]string{"RPUSH", "l", " 2", ""}})
	if v := f.send(1000, append(stream, wire("SORT l STORE sorted")...)); v.IsError() {
		t.Fatal(v.Str)
	}
	got := fmt.Sprint(f.Do(1000, "PEXPIRETIME", "s").Int, f.Do(1000, "HPEXPIRETIME", "h", "FIELDS", "1", "EX").Elems[0].Int, f.Do(1000, "LINDEX", "sorted", "1").Str)
	if got != "7000 8000 2" {
		t.Errorf("got %q", got)
	}
}

func TestFollowerStopsAtWhatItCannotApply(t *testing.T) {
	for commands, want := range map[string]string{
		"JSON.SET doc $ 1": `"JSON.SET" "doc": trivet has no such write`,
		"SELECT 16":        `"SELECT" "16": the primary uses database 16, and this cluster has 16`,
		"MULTI; SET b 1; SETBIT big 4000000000 1; EXEC": `"SETBIT" "big"`,
		"MULTI; SET b 1":                           "ends within",
		"ACL SETUSER default off":                  "no such write",
		"LINK|END force":                           "no such write",
		"EVAL repeat(function()end)()until(nil) 0": `"EVAL"`,
	} {
		f := following(t, false)
		f.send(1000, wire("SET a 1"))
		offset := f.State.Link().Offset
		if v := f.send(1000, wire(commands)); !v.IsError() || !strings.Contains(v.Str, want) || f.State.Keys() != 1 || f.State.Link().Offset != offset {
			t.Errorf("%s: got %v with %d keys at offset %d, want %q with 1 at %d", commands, v, f.State.Keys(), f.State.Link().Offset, want, offset)
		}
	}
	f := following(t, false)
	if v := f.send(1000, wire("SET a 1; JSON.SET doc $ 1")); !v.IsError() || f.State.Keys() != 1 {
		t.Errorf("the write before the bad one: got %v with %d keys", v, f.State.Keys())
	}
}

func TestFullFollowerPauses(t *testing.T) {
	f := following(t, false)
	f.send(1000, wire("SET a 1"))
	f.Set("maxmemory", "1")
	if v := f.send(1000, wire("SET b 1")); !link.LacksRoom(v) || f.State.Keys() != 1 {
		t.Errorf("got %v with %d keys", v, f.State.Keys())
	}
}

// Whatever a primary sends, the state stays sound, and the scanner does not depend on how the bytes arrive.
func FuzzPrimaryStream(f *testing.F) {
	m := feeding(f)
	for _, command := range []string{"QUEUE|ADD ADD q job DELAY 5", "XADD s IDMP p 1 * f v", "XGROUP|CREATE CREATE s g 0", "XREADGROUP GROUP g c STREAMS s >", "HSETEX h PX 9 FIELDS 1 f v"} {
		m.Do(m.State.Now()+10, strings.Fields(command)...)
		f.Add(bytes.Clone(m.State.Effects().Bytes))
	}
	f.Add(append(wire("SELECT 3; MULTI; SET k v; REPLCONF GETACK *; EXEC"), "*2\r\n$3\r\nDEL\r\n$-1\r\n"...))
	f.Fuzz(func(t *testing.T, stream []byte) {
		whole, _ := new(fsm.BlockScanner).Scan(stream, math.MaxInt)
		var slowly fsm.BlockScanner
		got := 0
		for n := range len(stream) + 1 {
			got, _ = slowly.Scan(stream[:n], math.MaxInt)
		}
		if got != whole {
			t.Fatalf("%d bytes are whole blocks, or %d if they come one by one", whole, got)
		}
		standby := following(t, true)
		standby.LeastWorkLimit()
		v := standby.send(2000, append(wire("PING"), stream...))
		if panics := standby.State.TakePanics(); len(panics) > 0 || !v.IsError() && whole != len(stream) {
			t.Fatalf("%d of %d bytes are whole: got %v, %v", whole, len(stream), v, panics)
		}
		fsmtest.Restored(t, standby.State)
	})
}

// Only its primary's workers can free a standby's memory, so it follows them into the headroom.
func TestStandbyFollowsIntoHeadroom(t *testing.T) {
	const memory = 1 << 20
	for standby, want := range map[bool]int{false: memory / 2, true: limits.PinnedCeiling(memory / 2)} {
		f := following(t, standby)
		f.Checks = false
		f.Set(fsm.NodeMemory, strconv.Itoa(memory))
		var v resp.Value
		for i := 0; !v.IsError() && i < 100; i++ {
			v = f.send(1000, wire(fmt.Sprintf("SET %010000d v", i)))
		}
		if over := int(f.State.Footprint().Pinned) - want; !link.LacksRoom(v) || over < 0 || over > 11_000 {
			t.Errorf("standby %t: %v at %d bytes over %d", standby, v, over, want)
		}
	}
	f := following(t, true)
	f.Set(fsm.DiskFull, "yes")
	if v := f.send(1000, wire("SET result 1")); v.IsError() {
		t.Errorf("on a full disk: %v", v)
	}
}

// An entry with a request that is rolled back is applied twice.
func TestSecondIsMarkedDespiteRollback(t *testing.T) {
	m := feeding(t).LeastWorkLimit()
	v := m.Do(5000, "EVAL", "redis.call('SET', 'k', 1) while true do end", "0")
	if got := effectsOf(m); !v.IsError() || got != "SELECT 0; note TIME 5000" {
		t.Errorf("%v has the effects %q", v, got)
	}
}

// A standby hands out the same jobs as its primary, whichever of them has less memory for a batch.
func TestStandbyCutsBatchesAlike(t *testing.T) {
	t.Parallel()
	r := random.New(t)
	takes := []string{
		"XREADGROUP GROUP g a STREAMS x y > >", "XREADGROUP GROUP g b COUNT 30 CLAIM 1 STREAMS y x > >", "XREADGROUP GROUP g a STREAMS x y 0 0",
		"XAUTOCLAIM x g c 0 0", "XCLAIM y g d 0 1 2 3 4 5 6 7 8 9 10 11 12", "QUEUE|TAKE TAKE 1 q LEASE 100000 COUNT 30", "QUEUE|TAKE TAKE 1 tiny LEASE 100000 COUNT 999",
	}
	for small := range 3 {
		primary, standbys := feeding(t), []*follower{following(t, true), following(t, true)}
		standbys[0].Do(1000, "FEED|KEEP", "")
		do := func(words ...string) {
			if v := primary.Do(primary.State.Now()+2, words...); v.IsError() {
				t.Fatalf("%.80q: %s", words, v.Str)
			}
			from := primary
			for _, standby := range standbys {
				if v := standby.send(1000, append(wire("PING"), from.State.Effects().Bytes...)); v.IsError() {
					t.Fatalf("%.80q: %s", words, v.Str)
				}
				from = standby.Machine
			}
		}
		do("XGROUP|CREATE", "CREATE", "x", "g", "0", "MKSTREAM")
		do("XGROUP|CREATE", "CREATE", "y", "g", "0", "MKSTREAM")
		do(append([]string{"LPUSH", "tiny"}, slices.Repeat([]string{"j"}, 999)...)...)
		for i := range 12 {
			job := strings.Repeat("j", r.IntN(60_000))
			do("XADD", "x", fmt.Sprint(i+1), "job", job)
			do("XADD", "y", fmt.Sprint(i+1), "job", job)
			do("LPUSH", "q", job)
		}
		[]*fsmtest.Machine{primary, standbys[0].Machine, standbys[1].Machine}[small].Set("work-memory", []string{"600000", "1500000", "1500000"}[small])
		for _, take := range slices.Concat(takes, takes) {
			do(strings.Fields(take)...)
			for n, standby := range standbys {
				if !slices.Equal(holdingsOf(t, primary.State), holdingsOf(t, standby.State)) {
					t.Fatalf("standby %d differs after %s, if machine %d has less memory", n, take, small)
				}
			}
		}
	}
}

// A classic command leaves out empty values once the primary is full, wherever in the command that happens.
func TestStandbyOmitsEmptyValuesAlike(t *testing.T) {
	for _, command := range []string{"SIMPLEDB|RPOPLPUSH a b", "SIMPLEDB|MAKE HLEN a b c", "SIMPLEDB|SUNIONSTORE a a b c"} {
		lengths := map[int]bool{}
		for most := 1; most < 1000; most += 100 {
			primary, standby := feeding(t), following(t, true)
			primary.Set("maxmemory", strconv.Itoa(most))
			primary.Do(1000, "FEED|KEEP", "")
			primary.Do(1000, strings.Fields(command)...)
			if v := standby.send(1000, append(wire("PING"), primary.State.Effects().Bytes...)); v.IsError() {
				t.Fatal(v.Str)
			}
			if want, got := holdingsOf(t, primary.State), holdingsOf(t, standby.State); !slices.Equal(got, want) {
				t.Errorf("%s with %d bytes: the standby has %q, want %q", command, most, got, want)
			}
			lengths[primary.State.Len(0)] = true
		}
		if len(lengths) < 2 {
			t.Errorf("%s makes as many keys whatever the limit: %v", command, lengths)
		}
	}
}
