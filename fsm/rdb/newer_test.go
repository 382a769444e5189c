package rdb

import (
	"bytes"
	"errors"
	"io"
	"os"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// saved returns a file of testdata.
func saved(t testing.TB, name string) []byte {
	t.Helper()
	data, err := os.ReadFile("testdata/" + name + ".rdb")
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// readKeys reads a file to its end: what its keys hold, and why others cannot be read.
func readKeys(t *testing.T, data []byte) (values map[string]Value, faults map[string]error) {
	t.Helper()
	values, faults = map[string]Value{}, map[string]error{}
	for r := NewReader(bytes.NewReader(data)); ; {
		k, err := r.Next()
		var one *KeyError
		switch {
		case err == io.EOF:
			return values, faults
		case errors.As(err, &one):
			faults[one.Name] = one.Err
		case err != nil:
			t.Fatalf("after %d keys: %v", len(values), err)
		default:
			values[k.Name] = k.Value
		}
	}
}

// TestSavedByNewerServers reads files that Redis 8.2 and Valkey 9.1 saved.
func TestSavedByNewerServers(t *testing.T) {
	const at = 4102444800000
	stream := Stream{
		Entries: []Entry{{ID{1, 1}, []string{"f", "v"}}, {ID{2, 1}, []string{"f", "w"}}},
		Last:    ID{2, 1}, Added: 2,
	}
	for name, small := range map[string]Value{
		"redis-8.2":  {Kind: Hash, Elems: []string{"b", "2", "c", "3", "a", "1"}, Deadlines: []int64{at + 123, at + 100_000, 0}},
		"valkey-9.1": {Kind: Hash, Elems: []string{"a", "1", "b", "2", "c", "3"}, Deadlines: []int64{0, at + 123, at + 100_000}},
	} {
		values, faults := readKeys(t, saved(t, name))
		for key, want := range map[string]Value{
			"small": small, "plain": {Kind: Hash, Elems: []string{"f", "v"}}, "after": {Str: "here"}, "s": {Str: "v"},
			"set": {Kind: Set, Elems: []string{"a", "b", "3"}}, "ints": {Kind: Set, Elems: []string{"1", "2"}},
			"list": {Kind: List, Elems: []string{"a", "b"}}, "z": {Kind: ZSet, Elems: []string{"a"}, Scores: []float64{1}},
		} {
			if got := values[key]; !reflect.DeepEqual(got, want) {
				t.Errorf("%s: %s: got %+v, want %+v", name, key, got, want)
			}
		}
		big := values["big"]
		for i, d := range big.Deadlines {
			want := map[string]int64{"f": at + 999, "g": at + 123, "long": 0}
			if field := big.Elems[2*i]; d != want[field] {
				t.Errorf("%s: field %s expires at %d", name, field, d)
			}
		}
		s := *values["st"].Stream
		groups := s.Groups
		s.Groups = nil
		if !reflect.DeepEqual(s, stream) || len(groups) != 1 || len(groups[0].Pending) != 1 || len(groups[0].Consumers) != 2 || len(big.Deadlines) != 3 {
			t.Errorf("%s: got %+v with %+v, and %+v", name, s, groups, big)
		}
		if vector := faults["vec"]; len(faults) != 0 && !errors.Is(vector, ErrForeign) || (len(faults) == 1) != (name == "redis-8.2") {
			t.Errorf("%s: %v", name, faults)
		}
	}
}

// pack returns a listpack as a string of a file.
func pack(elems ...string) string {
	p := newPacker()
	for _, e := range elems {
		p.string(e)
	}
	e := encoder{}
	e.text(string(p.finish()))
	return string(e.b)
}

const (
	redis15  = "REDIS0015"
	valkey81 = "VALKEY081"
	thousand = "\xe8\x03\x00\x00\x00\x00\x00\x00" // 1000 in 8 bytes, little-endian

	// An entry 1-1 with f=v, as a type's node, and what follows the nodes: one entry,
	// the last ID 1-1, the first 1-1, none deleted, one added.
	rawID1 = "\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01"
	counts = "\x01" + "\x01\x01" + "\x01\x01" + "\x00\x00" + "\x01"
	// What Redis 8.6 adds: keep 100 s, 100 IDs; a producer p with the ID i of 1-1; two counts.
	producers = "\x40\x64" + "\x40\x64" + "\x01" + "\x01p\x01" + "\x01i\x01\x01" + "\x01\x00"
)

// node is the only node of a stream: a master entry of one entry, none deleted, one field.
var node = "\x01" + "\x10" + rawID1 + pack("1", "0", "1", "f", "0", "2", "0", "0", "v", "4")

func newerStream(groups ...Group) Value {
	return Value{Kind: Streams, Stream: &Stream{
		Entries: []Entry{{ID{1, 1}, []string{"f", "v"}}}, Last: ID{1, 1}, Added: 1, Groups: groups,
		IDMP: IDMP{Duration: 100, MaxSize: 100, Added: 1, Messages: []Message{{"p", "i", ID{1, 1}}}},
	}}
}

// newerTypes are a key k of each type that is not in the saved files; value begins with
// the type and the name.
var newerTypes = []struct {
	name, header, before, value string
	want                        Value
	fault                       error
}{
	{"early hash", "REDIS0012", "", "\x16\x01k" + "\x02" + "\x43\xe8\x01f\x01v" + "\x00\x01g\x01w", // 1000, and never
		Value{Kind: Hash, Elems: []string{"f", "v", "g", "w"}, Deadlines: []int64{1000, 0}}, nil},
	{"early listpack", "REDIS0012", "", "\x17\x01k" + pack("f", "v", "1000", "g", "w", "0"),
		Value{Kind: Hash, Elems: []string{"f", "v", "g", "w"}, Deadlines: []int64{1000, 0}}, nil},
	{"no deadline left", "REDIS0012", "", "\x19\x01k" + thousand + pack("f", "v", "0"),
		Value{Kind: Hash, Elems: []string{"f", "v"}}, nil},
	{"a deadline of a word", "REDIS0012", "", "\x19\x01k" + thousand + pack("f", "v", "soon"), Value{}, ErrFormat},
	{"stream with producers", "REDIS0013", "", "\x1a\x01k" + node + counts + "\x00" + producers, newerStream(), nil},
	// A group g has read 1-1, once, at 1000; it has no consumer any more, and the entry is
	// among those without one.
	{"stream with released entries", "REDIS0014", "", "\x1b\x01k" + node + counts +
		"\x01" + "\x01g\x01\x01\x01" + "\x01" + rawID1 + thousand + "\x01" + "\x00" + "\x01" + rawID1 + producers,
		newerStream(Group{Name: "g", Last: ID{1, 1}, Read: 1, Pending: []Pending{{ID: ID{1, 1}, Delivered: 1000, Count: 1, Consumer: NoConsumer}},
			Released: []ID{{1, 1}}}), nil},
	// Four elements, and the place of the next: a string, an integer, a float, a short string.
	{"array", redis15, "", "\x1c\x01k" + "\x04\x01\x07" + "\x00\x00\x01a" + "\x01\x01" + thousand + "\x02\x02" + thousand + "\x03\x03\x01b",
		Value{}, ErrForeign},
	{"template", redis15, "\xf2\x05\x02\x01f\x01g", "\x1e\x01k" + pack("5", "v", "w"), Value{Kind: Hash, Elems: []string{"f", "v", "g", "w"}}, nil},
	{"template, long", redis15, "\xf2\x05\x02\x01f\x01g", "\x20\x01k" + "\x05\x01v\x01w", Value{Kind: Hash, Elems: []string{"f", "v", "g", "w"}}, nil},
	{"no template", redis15, "", "\x1e\x01k" + pack("5", "v", "w"), Value{}, ErrFormat},
	{"dumped template", redis15, "", "\x1d\x01k" + "\x00" + pack("f", "g") + pack("5", "v", "w"), Value{Kind: Hash, Elems: []string{"f", "v", "g", "w"}}, nil},
	{"dumped template, long", redis15, "", "\x1f\x01k" + "\x01\x02\x01f\x01g" + "\x01v\x01w", Value{Kind: Hash, Elems: []string{"f", "v", "g", "w"}}, nil},
	// Two modules' notes, a number and a string, and that the key is never evicted.
	{"notes", redis15, "\xf3\x02" + "kmet\x02\x05\x00" + "kmt2\x05\x02hi\x00" + "\xf1", "\x00\x01k\x01v", Value{Str: "v", ModuleData: true}, nil},
	{"slots on their way", valkey81, "\xf3\x03job\x01\x05\x40\x64", "\x00\x01k\x01v", Value{Str: "v"}, nil},
	{"path hash", valkey81, "", "\x17\x01k" + "\x01\x04a.b.\x02" + "\x01f\x01v\x01g\x01w", Value{}, ErrForeign},
}

// TestNewerTypes reads keys as the formats of Redis 7.4 to 8.10 and of Valkey have them,
// and in each file one after it.
func TestNewerTypes(t *testing.T) {
	for _, c := range newerTypes {
		data := c.header + c.before + c.value + "\x00\x05after\x04here" + "\xff" + strings.Repeat("\x00", 8)
		values, faults := readKeys(t, []byte(data))
		if got := values["k"]; !reflect.DeepEqual(got, c.want) || !errors.Is(faults["k"], c.fault) {
			t.Errorf("%s: got %+v, %v", c.name, got, faults)
		}
		if values["after"].Str != "here" {
			t.Errorf("%s: what comes after it is lost", c.name)
		}
	}
}

// TestStreamLength reads a stream of two entries that says to have three, which Redis loads.
func TestStreamLength(t *testing.T) {
	values, faults := readKeys(t, saved(t, "stream-length"))
	if len(faults) > 0 || len(values["trimmed"].Stream.Entries) != 2 || values["after"].Str != "here" {
		t.Errorf("got %+v, %v", values, faults)
	}
}

// TestFlawedKeys reads on after keys whose values make no sense.
func TestFlawedKeys(t *testing.T) {
	for name, value := range map[string]string{
		"listpack":       "\x10\x01k\x03abc",
		"odd listpack":   "\x10\x01k" + pack("f", "v", "g"),
		"ziplist":        "\x0d\x01k\x03abc",
		"zipmap":         "\x09\x01k\x01a",
		"intset":         "\x0b\x01k\x03abc",
		"LZF":            "\x00\x01k\xc3\x02\x05\x20\x20",
		"score":          "\x03\x01k\x02\x01a\x01x\x01b\xfd",
		"packed score":   "\x11\x01k" + pack("a", "x"),
		"stream's key":   "\x0f\x01k\x01\x01a" + pack("1") + "\x00\x00\x00\x00",
		"stream's node":  "\x0f\x01k\x01\x10" + rawID1 + pack("1", "0", "1", "f", "0", "2", "0") + "\x00\x00\x00\x00",
		"stream's group": "\x0f\x01k" + node + "\x01\x01\x01" + "\x01\x01g\x00\x00" + "\x00" + "\x01\x01c" + thousand + "\x01" + rawID1,
	} {
		values, faults := readKeys(t, file("0009", value, "\x00\x05after\x04here"))
		if len(values) != 1 || values["after"].Str != "here" || !errors.Is(faults["k"], ErrFormat) {
			t.Errorf("%s: got %+v, %v", name, values, faults)
		}
	}
}

// TestWhereReadingEnds says at which key and byte, and how many keys there were.
func TestWhereReadingEnds(t *testing.T) {
	for data, want := range map[string]string{
		"REDIS0099\xfe\x02\xfb\x05\x01\x00\x01a\x01b\x21\x01k": `after 1 of 5 keys: key "k" of database 2, at byte 19: value of type 33: `,
		"REDIS0099\xfb\x05\x01\x00\x01a\x01b\xf0":              "after 1 of 5 keys: at byte 17: opcode 240: ",
		"REDIS0009\xfb\x02\x01\x00\x01a\x01b\x00\x01k\x05ab":   `after 1 of 2 keys: key "k" of database 0, at byte 17: data that ends too early: `,
		"REDIS0009\x00\x01a\x01b\xff" + thousand:               "at byte 14: the file is damaged, and keys that were read from it may be too: ",
	} {
		r := NewReader(strings.NewReader(data))
		_, err := readAll(r)
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: got %v", data, err)
		}
		if _, again := r.Next(); again != err {
			t.Errorf("%q: then %v", data, again)
		}
	}
}

// dumped returns a value as a server of a version of the format answers to DUMP.
func dumped(value string, version byte) []byte {
	e := encoder{append([]byte(value), version, 0)}
	e.fixed64(update(0, e.b))
	return e.b
}

func TestReadLibraries(t *testing.T) {
	data := dumped("\xf5\x04code", 80)
	if code, err := ReadLibraries(data, 100); err != nil || !slices.Equal(code, []string{"code"}) {
		t.Errorf("got %q, %v", code, err)
	}
	if _, err := ReadLibraries(data[1:], 100); !errors.Is(err, ErrChecksum) {
		t.Errorf("damaged: %v", err)
	}
	if _, err := ParseLibraries(data, 100); !errors.Is(err, ErrChecksum) {
		t.Errorf("a node takes it: %v", err)
	}
}

// TestReadDump reads what DUMP answers on newer servers.
func TestReadDump(t *testing.T) {
	hash := Value{Kind: Hash, Elems: []string{"f", "v"}, Deadlines: []int64{1000}}
	for _, c := range []struct {
		payload []byte
		want    Value
		err     error
	}{
		{dumped("\x18"+thousand+"\x01\x01\x01f\x01v", 12), hash, nil},
		{dumped("\x19"+thousand+pack("f", "v", "1000"), 15), hash, nil},
		{dumped("\xf3\x01kmet\x00\x16\x01\x43\xe8\x01f\x01v", 13), Value{Kind: Hash, Elems: hash.Elems, Deadlines: hash.Deadlines, ModuleData: true}, nil},
		{dumped("\x16\x01\x01f\x01v"+thousand, 80), hash, nil},
		{dumped("\x16\x01\x01f\x01v"+thousand+"x", 80), Value{}, ErrFormat},
		{dumped("\x17\x00", 81), Value{}, ErrForeign},
		{dumped("\x10\x03abc", 15), Value{}, ErrFormat},
		{dumped("\x30", 15), Value{}, ErrNewer},
		{append([]byte("x"), dumped("\x00\x01v", 15)...), Value{}, ErrChecksum},
	} {
		if got, err := ReadDump(c.payload); !reflect.DeepEqual(got, c.want) || !errors.Is(err, c.err) {
			t.Errorf("%q: got %+v, %v", c.payload, got, err)
		}
	}
}

// TestNewerLengthsAreNotBelieved has values that say to be long, and take no memory.
func TestNewerLengthsAreNotBelieved(t *testing.T) {
	long := "\x81\x7f\xff\xff\xff\xff\xff\xff\xff"
	for _, c := range []struct {
		value   string
		version byte
	}{
		{"\x16" + long, 12}, {"\x17" + long, 12}, {"\x18" + thousand + long, 12}, {"\x19" + thousand + long, 12},
		{"\x1b" + node + counts + "\x00" + "\x00\x00" + long, 14}, {"\x1c" + long + "\x00", 14}, {"\x1c\x01\x00\x00\x00" + long, 14},
		{"\x1f\x01" + long, 15}, {"\x1f\x01\x01" + long, 15}, {"\x07" + long + "\x05" + long, 15}, {"\xf3" + long, 15},
		{"\x16" + long, 80}, {"\x16\x01" + long, 80}, {"\x17" + long, 81},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		if _, err := ReadDump(dumped(c.value, c.version)); !errors.Is(err, ErrFormat) {
			t.Errorf("%q: got %v", c.value, err)
		}
		if _, err := ParseNewerDump(dumped(c.value, c.version), nil); !errors.Is(err, ErrFormat) {
			t.Errorf("%q for RESTORE: got %v", c.value, err)
		}
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 1<<20 {
			t.Errorf("%q takes %d bytes", c.value, allocated)
		}
	}
}

func TestVersionsOfNewerDumps(t *testing.T) {
	for version, want := range map[byte]error{6: nil, 14: nil, 15: nil, 16: ErrChecksum, 79: ErrChecksum, 80: nil, 81: nil, 82: ErrChecksum} {
		if _, err := ParseNewerDump(dumped("\x00\x01v", version), nil); !errors.Is(err, want) {
			t.Errorf("version %d: %v", version, err)
		}
		if _, err := ParseNewerLibraries(dumped("\xf5\x01v", version), 1); !errors.Is(err, want) {
			t.Errorf("libraries of version %d: %v", version, err)
		}
	}
}

// Valkey allows later deadlines than Redis and trivet.
func TestLateDeadlineOfValkey(t *testing.T) {
	v, err := ParseNewerDump(dumped("\x16\x01\x01f\x01v\xff\xff\xff\xff\xff\xff\xff\x7f", 80), nil)
	if err != nil || v.Deadlines[0] != MaxFieldDeadline {
		t.Errorf("got %+v, %v", v, err)
	}
}
