package archive

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/backupstore"
	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

var (
	testStream = strings.Repeat("a", 40)
	sample     = wire("SELECT,0", "MULTI", "SET,a,1", "RPUSH,b,1", "EXEC", "EVAL,-- trivet,0,TIME,5000", "SET,c,1", "EVAL,-- trivet,0,TIME,6000")
	shared     = newEncoder()
)

func wire(commands ...string) (b []byte) {
	for _, command := range commands {
		b = resp.Strs(strings.Split(command, ",")...).Append(b, resp.RESP2)
	}
	return b
}

func encoded(f file, content []byte) []byte {
	var out bytes.Buffer
	shared.write(&out, header{Name: f.name()}, func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	})
	return out.Bytes()
}

func partOf(blocks []byte) file {
	return file{time: 6, cluster: "c", stream: testStream, to: int64(len(blocks))}
}

func open(t *testing.T, dir string, files map[file][]byte) *Archive {
	d, _ := backupstore.OpenDir(dir)
	for f, content := range files {
		os.WriteFile(d.Path(f.name()), content, 0o600)
	}
	a, err := Open(t.Context(), d)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// keysAt restores an empty base and one part.
func keysAt(t *testing.T, second int64, part file, content []byte) (int, error) {
	head, _ := backup.Header{}.Append(nil)
	empty, base, dir := bytes.NewBuffer(head), file{base: true, time: 1, cluster: "c", stream: testStream}, t.TempDir()
	fsm.NewStateAt(fsm.NewestLevel).Freeze().Encode(empty)
	data, err := open(t, dir, map[file][]byte{base: encoded(base, empty.Bytes()), part: content}).Rebuild(t.Context(), Moment{second: second}, backup.In(dir), nil)
	if err != nil {
		return 0, err
	}
	defer data.Close()
	return data.Keys(), nil
}

func TestDamageIsNamed(t *testing.T) {
	part := partOf(sample)
	whole := encoded(part, sample)
	for second, want := range map[int64]int{5: 2, 6: 3} {
		if keys, err := keysAt(t, second, part, whole); keys != want {
			t.Errorf("at %d: %d keys, %v", second, keys, err)
		}
	}
	for i := range whole {
		flipped := bytes.Clone(whole)
		flipped[i] ^= 1 << (i % 8)
		if keys, err := keysAt(t, 6, part, flipped); err == nil && keys != 3 || err != nil && !strings.Contains(err.Error(), part.name()) {
			t.Errorf("a flip in byte %d: %d keys, %v", i, keys, err)
		}
		if _, err := keysAt(t, 6, part, whole[:i]); err == nil {
			t.Errorf("a cut at byte %d goes unnoticed", i)
		}
	}
}

// FuzzArchive takes its input as a file, as a name, and as changes with a right checksum.
func FuzzArchive(f *testing.F) {
	f.Add(sample)
	f.Add(encoded(partOf(sample), sample))
	f.Add([]byte(partOf(sample).name()))
	f.Fuzz(func(t *testing.T, input []byte) {
		if keys, err := keysAt(t, 6, partOf(sample), input); err == nil && keys != 3 {
			t.Errorf("a damaged file restores %d keys", keys)
		}
		keysAt(t, 6, partOf(input), encoded(partOf(input), input))
		if named, ok := parseName(string(input)); ok {
			keysAt(t, 6, named, encoded(named, sample))
		}
	})
}

// Retention keeps each second since its start, and those of the last bases with keys and with much data.
func TestRetentionAtRandom(t *testing.T) {
	r := random.New(t)
	for range random.Size(100, 3000) {
		files, at, dir := map[file][]byte{}, file{time: 1, cluster: "c", stream: testStream}, t.TempDir()
		var full, much int64
		for i := range 15 {
			if at.gap = r.IntN(6) == 0; at.gap {
				if at.to += 5; r.IntN(2) == 0 {
					at.stream, at.to = testStream[1:]+string(rune('b'+i)), 0
				}
			}
			at.from, at.to, at.time = at.to, at.to+10, at.time+3
			if files[at] = nil; r.IntN(3) == 0 {
				base := file{base: true, time: at.time - 1, cluster: "c", stream: at.stream, from: at.from + r.Int64N(10), keys: r.Int64N(2)}
				if base.keys > 0 && r.IntN(2) == 0 {
					base.lasting, much = 1<<20, base.time
				}
				if files[base] = nil; base.keys > 0 {
					full = base.time
				}
			}
		}
		before, since := open(t, dir, files), 1+r.Int64N(at.time)
		for _, name := range before.expired("c", since) {
			before.dir.Remove(t.Context(), name)
		}
		after := open(t, dir, nil)
		for second := int64(1); second <= at.time; second++ {
			had := before.basesFor(Moment{second: second})
			if len(had) > 0 && (second >= since || had[0].time == full || had[0].time == much) && len(after.basesFor(Moment{second: second})) == 0 {
				t.Fatalf("second %d is lost, since %d: %+v", second, since, before)
			}
		}
		if _, lost := after.Gaps(); lost != nil || len(after.bases) > 3 && after.bases[3].time <= since {
			t.Fatalf("since %d: %v, %+v", since, lost, after)
		}
	}
}

func TestMomentSpellings(t *testing.T) {
	now := time.Date(2027, 1, 2, 12, 10, 0, 0, time.FixedZone("CET", 3600))
	for _, text := range []string{"10m ago", " 10 Minutes ago", "0d600s ago", "2027-01-02T11:00:00Z", "2027-01-02t12:00:00.9+01:00", "2027-01-02 12:00", "20270102T110000Z"} {
		if m, err := new(Archive).Moment(t.Context(), text, now); m.second != now.Unix()-600 {
			t.Errorf("%q: %v, %v", text, m, err)
		}
	}
	for _, text := range []string{"", "10m", "-10m ago", "yesterday", "2027-01-02", "before:", "1970-01-01T00:00:00Z"} {
		if m, err := new(Archive).Moment(t.Context(), text, now); err == nil {
			t.Errorf("%q means %v", text, m)
		}
	}
}

func TestOnlyFirstBatchIsListed(t *testing.T) {
	var f eventFilter
	r := random.New(t)
	for i := range 200 {
		for _, text := range []string{"DEL of up to %d keys at once: bull:a:%x", "DEL of up to %d keys at once: bull:b:%x", "DEL of %d elements in database 0: tmp1%x"} {
			if e := (Event{Time: time.Unix(int64(i), 0), Text: fmt.Sprintf(text, r.IntN(999), r.Uint32())}); f.admit(&e) != (i == 0) {
				t.Fatalf("batch %d: %s", i, e.Text)
			}
		}
	}
}

func TestLatestOfTwoClustersIsRefused(t *testing.T) {
	a := open(t, t.TempDir(), map[file][]byte{
		{base: true, time: 1, cluster: "a", stream: testStream, keys: 9}:     nil,
		{base: true, time: 9, cluster: "b", stream: strings.Repeat("b", 40)}: nil,
	})
	if _, err := a.Rebuild(t.Context(), Moment{}, backup.In(""), nil); err == nil || !strings.Contains(err.Error(), "of cluster a") {
		t.Error(err)
	}
}

func TestRetentionInMonthsIsRefused(t *testing.T) {
	for text, valid := range map[string]bool{"1M": false, "3m": false, "1 m": false, "1mo": false, "90min": true, "1h30m": true, "30d": true} {
		if _, err := ParseRetention(text); (err == nil) != valid {
			t.Errorf("%s: %v", text, err)
		}
	}
}
