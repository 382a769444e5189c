package hash_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/commands/payload"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/rdb"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// A modelField is a field as a simple model of a hash has it. A deadline of 0 is none.
type modelField struct {
	value string
	at    int64
}

// modelHash is a hash, without what has expired.
type modelHash map[string]modelField

func (h modelHash) expire(now int64) {
	maps.DeleteFunc(h, func(_ string, f modelField) bool { return f.at != 0 && f.at <= now })
}

// retime is what HPEXPIREAT does to a field.
func (h modelHash) retime(field, condition string, at, now int64) int64 {
	f, ok := h[field]
	switch {
	case !ok:
		return -2
	case condition == "NX" && f.at != 0, condition == "XX" && f.at == 0,
		condition == "GT" && (f.at == 0 || f.at >= at), condition == "LT" && f.at != 0 && f.at <= at:
		return 0
	case at <= now:
		delete(h, field)
		return 2
	}
	h[field] = modelField{f.value, at}
	return 1
}

// step draws a command for the hash, and returns it with what the model answers.
func (h modelHash) step(g *fsmtest.Generator, now int64, fields int) (words []string, want resp.Value) {
	name := fmt.Sprint("field:", g.IntN(fields))
	f, there := h[name]
	at := now + int64(g.IntN(60)) - 3
	switch g.IntN(14) {
	case 0, 1, 2:
		h[name] = modelField{fmt.Sprint(at), 0}
		return []string{"HSET", "h", name, fmt.Sprint(at)}, exec.Bool(!there)
	case 3, 4, 5, 6:
		c := []string{"NX", "XX", "GT", "LT", ""}[g.IntN(5)]
		words = slices.DeleteFunc([]string{"HPEXPIREAT", "h", fmt.Sprint(max(at, 0)), c, "FIELDS", "1", name}, func(w string) bool { return w == "" })
		return words, resp.List(resp.Int(h.retime(name, c, max(at, 0), now)))
	case 7:
		want = resp.Int(-2)
		if there && f.at == 0 {
			want = resp.Int(-1)
		} else if there {
			h[name] = modelField{f.value, 0}
			want = resp.Int(1)
		}
		return []string{"HPERSIST", "h", "FIELDS", "1", name}, resp.List(want)
	case 8:
		delete(h, name)
		return []string{"HDEL", "h", name}, exec.Bool(there)
	case 9:
		n, _ := num.Parse([]byte(f.value))
		h[name] = modelField{fmt.Sprint(n + 2), f.at}
		return []string{"HINCRBY", "h", name, "2"}, resp.Int(n + 2)
	case 10:
		h[name] = modelField{"1", max(at, now+1)}
		return []string{"HSETEX", "h", "PXAT", fmt.Sprint(max(at, now+1)), "FIELDS", "1", name, "1"}, resp.Int(1)
	case 11:
		if there {
			want = resp.Str(f.value)
		}
		delete(h, name)
		return []string{"HGETDEL", "h", "FIELDS", "1", name}, resp.List(want)
	case 12:
		if there {
			want = resp.Str(f.value)
			h.retime(name, "", max(at, 0), now)
		}
		return []string{"HGETEX", "h", "PXAT", fmt.Sprint(max(at, 0)), "FIELDS", "1", name}, resp.List(want)
	}
	return []string{"COPY", "h", "g", "REPLACE"}, exec.Bool(len(h) > 0)
}

// compareReads compares what reads of a key see at a time with the model, which has
// expired by then.
func (h modelHash) compareReads(t *testing.T, m *fsmtest.Machine, key string, now int64) {
	t.Helper()
	read := func(words ...string) resp.Value {
		return m.State.Read(fsm.Request{Command: fsm.Lookup(words[0]), Args: fsmtest.Bulks(words...), Now: now, Seed: 1})
	}
	if n := read("HLEN", key).Int; n != int64(len(h)) {
		t.Fatalf("at %d: %d fields, not %d", now, n, len(h))
	}
	if there := read("EXISTS", key).Int == 1; there != (len(h) > 0) {
		t.Fatalf("at %d: %s exists: %v, with %d fields", now, key, there, len(h))
	}
	all, scanned, drawn := read("HGETALL", key).Elems, read("HSCAN", key, "0", "COUNT", "10000").Elems[1].Elems, read("HRANDFIELD", key, "10000").Elems
	if len(all) != 2*len(h) || len(scanned) != 2*len(h) || len(drawn) != len(h) {
		t.Fatalf("at %d: HGETALL has %d, HSCAN %d and HRANDFIELD %d, of %d fields", now, len(all), len(scanned), len(drawn), len(h))
	}
	for i := 0; i < len(all); i += 2 {
		name, value := all[i].Str, all[i+1].Str
		f, ok := h[name]
		at := read("HPEXPIRETIME", key, "FIELDS", "1", name).Elems[0].Int
		if !ok || f.value != value || at != max(f.at, 0) && !(f.at == 0 && at == -1) || read("HGET", key, name).Str != value {
			t.Fatalf("at %d: field %s is %q until %d, not %+v", now, name, value, at, f)
		}
	}
}

// Hashes with fields that expire answer as a simple model does, small and large, on
// two nodes of which one is restored again and again, also between entries, and with
// what was undone in the middle.
func TestFieldsExpireAsInAModel(t *testing.T) {
	t.Parallel()
	for _, fields := range []int{5, 60, 700} {
		g := fsmtest.NewGenerator(t)
		m, twin := fsmtest.New(t), fsmtest.New(t)
		model, copied := modelHash{}, modelHash{}
		now := int64(1000)
		n := random.Size(1000, 6000)
		for i := range n {
			m.Checks, twin.Checks = i%10 == 0, false
			now += int64(g.IntN(3))
			model.expire(now)
			words, want := model.step(g, now, fields)
			if words[0] == "COPY" && want.Int == 1 {
				copied = maps.Clone(model)
			}
			for _, m := range []*fsmtest.Machine{m, twin} {
				if got := m.Do(now, words...); string(got.Append(nil, resp.Canonical)) != string(want.Append(nil, resp.Canonical)) {
					t.Fatalf("step %d, %q at %d: got %v, want %v", i, words, now, got, want)
				}
			}
			if g.IntN(20) == 0 { // without effect
				words, _ := maps.Clone(model).step(g, now, fields)
				undone := &fsm.Group{Atomic: true}
				undone.Add(fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
				undone.Add(fsmtest.Endings["TEST|PANIC"], [][]byte{nil}, nil)
				m.Seq++
				m.Entry(now, fsm.Batch{Origin: fsmtest.Origin, Seq: m.Seq, Body: undone.Append(nil, 0)})
				m.State.TakePanics()
				twin.Entry(now)
			}
			if i%30 == 0 {
				later := now + int64(g.IntN(40))
				seen, seenCopy := maps.Clone(model), maps.Clone(copied)
				seen.expire(later)
				seenCopy.expire(later)
				seen.compareReads(t, m, "h", later)
				seenCopy.compareReads(t, m, "g", later)
			}
			if i%100 == 0 && !bytes.Equal(fsmtest.WithoutOrigins(t, m.State), fsmtest.WithoutOrigins(t, twin.State)) {
				t.Fatalf("step %d: the states differ", i)
			}
			if g.IntN(50) == 0 {
				twin.State = fsmtest.Restored(t, twin.State)
			}
		}
	}
}

// What is due beyond the bound of an entry is hidden, and goes with the next ones.
func TestFieldExpiryIsBounded(t *testing.T) {
	const n = 2*exec.MaxExpiredPerEntry + 500
	m := fsmtest.New(t)
	words := []string{"HSETEX", "h", "PXAT", "100", "FIELDS", fmt.Sprint(n)}
	for i := range n {
		words = append(words, fmt.Sprint("f", i), "v")
	}
	m.Do(0, words...)
	m.Do(0, "HSET", "h", "stays", "v")
	m.Do(0, "HSETEX", "earlier", "PX", "50", "FIELDS", "1", "f", "v")
	m.Do(0, "SET", "later", "v", "PX", "200")
	if at, ok := m.State.NextDue(); !ok || at != 50 {
		t.Fatalf("next due at %d, %v", at, ok)
	}
	left := func() int {
		return fsmtest.StoreOf(m.State).Keys.DBs.At(0).Get([]byte("h")).Value().(value.Container).Size()
	}
	for i, want := range []int{n + 2 - exec.MaxExpiredPerEntry, n + 2 - 2*exec.MaxExpiredPerEntry} {
		m.Entry(300)
		if got := left(); got != want || m.State.Len(0) != 2 {
			t.Fatalf("entry %d: %d fields and %d keys are left, want %d fields", i, got, m.State.Len(0), want)
		}
		modelHash{"stays": {"v", 0}}.compareReads(t, m, "h", 300)
		m.State = fsmtest.Restored(t, m.State)
	}
	// what is hidden is new to those who write
	if v := m.Write(300, 0, fsm.Lookup("HSET"), fsmtest.Bulks("HSET", "h", "f1", "w", fmt.Sprint("f", n-1), "w"), nil); v.Int != 2 {
		t.Errorf("HSET of expired fields answers %v", v)
	}
	if got := left(); got != 3 {
		t.Errorf("%d fields are left", got)
	}
	if o := fsmtest.StoreOf(m.State).Keys.DBs.At(0).Get([]byte("h")); o.FieldsExpire() {
		t.Error("a hash without deadlines is kept as one that has some")
	}
	if _, ok := m.State.NextDue(); ok {
		t.Error("something is due still")
	}
}

// Keyspace notifications and the keys that clients keep copies of.
func TestFieldExpiryIsToldOf(t *testing.T) {
	m := fsmtest.New(t)
	m.Do(0, "SETTINGS|SET", "notify-keyspace-events", "Kghx")
	m.State.Track(true)
	for _, tt := range []struct {
		at          int64
		words, want string
		changed     bool
	}{
		{0, "HSET h a 1 b 2 c 3", "hset", true},
		{0, "HPEXPIRE h 10 FIELDS 2 a none", "hexpire", true},
		{0, "HPEXPIRE h 10 NX FIELDS 1 a", "", false},
		{0, "HPERSIST h FIELDS 2 b none", "", false},
		{0, "HPERSIST h FIELDS 1 a", "hpersist", true},
		{0, "HGETEX h FIELDS 2 a b", "", false},
		{0, "HGETEX h PX 10 FIELDS 2 a b", "hexpire", true},
		{0, "HGETEX h PERSIST FIELDS 2 b c", "hpersist", true},
		{10, "HGET h b", "", false}, // a read, which removes nothing
		{10, "PING", "hexpired", true},
		{10, "HPEXPIRE h 0 FIELDS 1 b", "hdel", true},
		{10, "HSETEX h PX 5 FIELDS 1 d 4", "hset hexpire", true},
		{10, "HSETEX h FNX FIELDS 1 d 4", "", false},
		{10, "HGETDEL h FIELDS 2 c none", "hdel", true},
		{15, "PING", "hexpired del", true},
		{15, "HSETEX h PX 0 FIELDS 1 d 4", "hset hdel del", true},
		{15, "HSETEX h FIELDS 1 d 4", "hset", true},
		{15, "HGETDEL h FIELDS 1 d", "hdel del", true},
	} {
		if tt.words == "PING" {
			m.Entry(tt.at)
		} else {
			m.Do(tt.at, strings.Fields(tt.words)...)
		}
		var told []string
		for _, message := range m.State.TakeMessages() {
			told = append(told, message.Text)
		}
		if got := strings.Join(told, " "); got != tt.want {
			t.Errorf("%s at %d tells of %q, not %q", tt.words, tt.at, got, tt.want)
		}
		if touched := m.State.TakeTouched(); len(touched) > 0 != tt.changed || tt.changed && touched[0].Key != "h" {
			t.Errorf("%s at %d changes %v", tt.words, tt.at, touched)
		}
	}
}

// A hash with deadlines is encoded in a form of its own, which is checked as it is read
// and belongs to the level that brought it; others are encoded as they always were.
func TestExpiringHashEncoding(t *testing.T) {
	m := fsmtest.New(t)
	m.Do(0, "HSET", "h", "field", "v", "other", "w")
	plain := fsmtest.Encoded(t, m.State)
	m.Do(0, "HPEXPIREAT", "h", "300", "FIELDS", "1", "field")
	data := fsmtest.Encoded(t, m.State)
	if back := fsmtest.Restored(t, m.State); fsmtest.StoreOf(back).Keys.DBs.At(0).Get([]byte("h")).Value().(*value.ExpiringHash).Due.Size() != 1 {
		t.Error("the deadline is lost")
	}
	fields := []byte("\x05field\x01v\x05other\x01w")
	deadlines := append(bytes.Clone(fields), 0xac, 2, 0) // 300 and none
	if bytes.Count(data, deadlines) != 1 || !bytes.Contains(plain, fields) {
		t.Fatalf("the encodings are %q and %q", plain, data)
	}
	m.Do(0, "HPERSIST", "h", "FIELDS", "1", "field")
	if o := fsmtest.StoreOf(m.State).Keys.DBs.At(0).Get([]byte("h")); o.FieldsExpire() || bytes.Contains(fsmtest.Encoded(t, m.State), deadlines) {
		t.Error("a hash without deadlines is not what it was")
	}
	if _, err := fsm.Decode(bytes.NewReader(fsmtest.Sealed(data))); err != nil {
		t.Fatal(err)
	}
	for _, wrong := range [][]byte{{0x80, 0, 0}, {0, 0}, {0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1, 0}} {
		damaged := bytes.Replace(data, deadlines, append(bytes.Clone(fields), wrong...), 1)
		if _, err := fsm.Decode(bytes.NewReader(fsmtest.Sealed(damaged))); !errors.Is(err, fsm.ErrDamaged) {
			t.Errorf("deadlines %x: %v", wrong, err)
		}
	}
	level := []byte{fsmtest.LevelMark, fsm.NewestLevel}
	lower := bytes.Replace(data, level, []byte{fsmtest.LevelMark, fsm.LevelAnswers - 1}, 1)
	if _, err := fsm.Decode(bytes.NewReader(fsmtest.Sealed(lower))); !errors.Is(err, fsm.ErrDamaged) {
		t.Errorf("at a lower level: %v", err)
	}
}

// Below the level that brings them there are no hashes with deadlines, neither by a
// dump nor by a backup.
func TestExpiringHashesHaveALevel(t *testing.T) {
	m := fsmtest.New(t)
	m.Do(0, "HSETEX", "h", "PXAT", "4102444800000", "FIELDS", "1", "f", "v")
	backup := string(fsmtest.Encoded(t, m.State))
	dump := rdb.AppendDump(nil, &rdb.Value{Kind: rdb.Hash, Elems: []string{"f", "v"}, Deadlines: []int64{4102444800000}})
	lower := &fsmtest.Machine{T: t, State: fsm.NewStateAt(fsm.LevelAnswers - 1), Checks: true}
	if v := lower.Do(0, "RESTORE", "h", "0", string(dump)); v.Str != payload.ErrFormat.Str {
		t.Errorf("RESTORE answers %v", v)
	}
	for _, tt := range []struct {
		m    *fsmtest.Machine
		want resp.Value
	}{{lower, fsmtest.ErrRestoreLevel}, {fsmtest.New(t), resp.OK}} {
		tt.m.Do(0, "LOAD|BEGIN", "a", "force")
		tt.m.Do(0, "LOAD|PART", "a", "0", backup)
		if v := tt.m.Do(0, "LOAD|END", "a", "force"); v.Str != tt.want.Str {
			t.Errorf("LOAD END answers %v, not %v", v, tt.want)
		}
	}
}

func TestExpiringFieldsAreCounted(t *testing.T) {
	m := fsmtest.New(t)
	m.Do(0, "HSET", "some", "a", "1", "b", "2", "c", "3")
	m.Do(0, "HPEXPIRE", "some", "10", "FIELDS", "2", "a", "b")
	m.Do(0, "HSETEX", "all", "PX", "20", "FIELDS", "3", "a", "1", "b", "2", "c", "3")
	for _, want := range []struct {
		at     int64
		hashes int
		fields uint64
	}{{9, 2, 0}, {10, 1, 2}, {20, 0, 5}} {
		m.Entry(want.at)
		if hashes, fields := m.State.ExpiringHashes(0), m.State.ExpiredFields(); hashes != want.hashes || fields != want.fields {
			t.Errorf("%d hashes expire and %d fields have; want %+v", hashes, fields, want)
		}
	}
}
