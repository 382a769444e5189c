package backlog

import (
	"bytes"
	"compress/flate"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
)

func TestJobsDoNotCompress(t *testing.T) {
	const jobs = 256
	var packed bytes.Buffer
	w, _ := flate.NewWriter(&packed, flate.BestCompression)
	for n := range int64(jobs) {
		w.Write(new(job).make(n))
	}
	w.Close()
	if packed.Len() < jobs*jobSize*99/100 {
		t.Errorf("%d bytes compress to %d", jobs*jobSize, packed.Len())
	}
}

// serve sends the replies to the first client, whatever it asks.
func serve(t *testing.T, replies string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		c, err := l.Accept()
		if err != nil {
			return
		}
		defer c.Close()
		io.WriteString(c, replies)
		io.Copy(io.Discard, c)
	}()
	return l.Addr().String()
}

func TestPopChecksJobs(t *testing.T) {
	bulk := func(b []byte) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(b), b) }
	first, second := bulk(new(job).make(0)), bulk(new(job).make(1))
	flipped := new(job).make(1)
	flipped[jobSize-1] ^= 1
	const entry = "*2\r\n$3\r\n1-1\r\n*2\r\n$3\r\njob\r\n"
	for _, c := range []struct{ first, second, want string }{
		{first, second, "<nil>"},
		{second, first, "got job 1 in place of job 0"},
		{first, first, "got job 0 in place of job 1"},
		{first, bulk(flipped), "job 1 is corrupt"},
		{first, bulk(flipped[:5]), "job 1 has 5 bytes"},
		{first, "$-1\r\n", "job 1 is missing"},
		{first, "-OOM no\r\n", "OOM no"},
	} {
		for q, replies := range map[queue]string{
			list{key, false}: "*2\r\n" + c.first + c.second,
			list{key, true}:  c.first + c.second,
			stream{key}:      "*1\r\n*2\r\n$1\r\nk\r\n*2\r\n" + entry + c.first + entry + c.second + "*2\r\n:1\r\n:1\r\n",
		} {
			if err := q.pop(t.Context(), serve(t, replies), 0, 2); !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("%#v: got %v, want %s", q, err, c.want)
			}
		}
	}
}

func TestRowsShareAFill(t *testing.T) {
	got, err := Options{Rows: "disk,stream,restart"}.Scenarios()
	if err != nil || len(got) != 2 || !slices.Equal(got[0].Rows, []string{"restart", "disk"}) {
		t.Errorf("got %v, %v", got, err)
	}
	if _, err := (Options{Rows: "list,lsit"}).Scenarios(); err == nil {
		t.Error("an unknown row is accepted")
	}
}

func TestSize(t *testing.T) {
	for text, want := range map[string]Size{"512MiB": 512 << 20, "8GiB": 8 << 30, "8": 0, "0GiB": 0, "-1GiB": 0, "1.5GiB": 0, "GiB": 0} {
		var got Size
		if err := got.Set(text); got != want || (err != nil) != (want == 0) {
			t.Errorf("%q: got %d, %v", text, got, err)
		}
	}
}

func TestLedger(t *testing.T) {
	for lines, want := range map[string]string{
		"0,1,2":              "next is 3",
		"1,2,3,4,0":          "next is 5", // one worker is slow
		"0,2,3":              "next is 1",
		"0,1,1":              "job 1 ran twice",
		"1,1":                "job 1 ran twice",
		"0,3":                "job 3 ran out of order, after only 1 jobs",
		"0,job 1 is corrupt": `a worker printed "job 1 is corrupt"`,
	} {
		l := ledger{inFlight: 2, ahead: map[int64]bool{}}
		var got string
		for line := range strings.SplitSeq(lines, ",") {
			if err := l.add(line); err != nil {
				got = err.Error()
				break
			}
			got = fmt.Sprint("next is ", l.next)
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", lines, got, want)
		}
	}
}
