package resp

import (
	"bytes"
	"io"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"weak"
)

// A choppy reader returns any number of bytes at a time.
type choppy struct {
	io.Reader
	rng *rand.Rand
}

func (c choppy) Read(p []byte) (int, error) {
	return c.Reader.Read(p[:min(len(p), 1+c.rng.IntN(1<<c.rng.IntN(18)))])
}

// Requests of any shape arrive whole or are skipped whole, and the reader takes no more than it was given.
func TestAdmit(t *testing.T) {
	for seed := range uint64(6) {
		testAdmit(t, rand.New(rand.NewPCG(1, 2+seed)), seed > 0)
	}
}

// A smallSpool has room for so many bytes.
type smallSpool struct {
	kept  []byte
	room  int
	admit func(length, memory int) error
}

func (s *smallSpool) Append(p []byte) bool {
	if s.room -= len(p); s.room >= 0 {
		s.kept = append(s.kept, p...)
	}
	return s.room >= 0
}

func (s *smallSpool) Admit(length, memory int) error { return s.admit(length, memory) }

func (s *smallSpool) Load(p []byte) error {
	if copy(p, s.kept); len(p) != len(s.kept) {
		return io.ErrUnexpectedEOF
	}
	return nil
}

// A request of many arguments declares no length, and must not fill the spool.
func TestDivertedIsBounded(t *testing.T) {
	const total = 1 << 20
	r := NewReader(strings.NewReader("*900000\r\n"+strings.Repeat("$1\r\nx\r\n", 900_000)), Limits{Total: total})
	spool := &smallSpool{room: 1 << 30}
	r.Admit(func(int, int) error { r.Divert(spool); return nil })
	if _, err := r.ReadCommand(); err != errTooBig || len(spool.kept) == 0 || len(spool.kept) > total {
		t.Errorf("%v after %d bytes", err, len(spool.kept))
	}
}

func testAdmit(t *testing.T, rng *rand.Rand, divert bool) {
	const longest = 300_000
	var stream []byte
	var sent [][]string
	for range 150 {
		words, width := make([]string, 1+rng.IntN(1<<rng.IntN(14))), 1<<rng.IntN(21)
		v := List()
		for i := range words {
			words[i] = strings.Repeat("*\r\n$"[i%4:][:1], rng.IntN(1+width/len(words)))
			v.Elems = append(v.Elems, Str(words[i]))
		}
		stream, sent = v.Append(stream, RESP2), append(sent, words)
	}
	var r *Reader
	given, skipped := 0, 0
	r = NewReader(readerFunc(func(p []byte) (int, error) {
		if len(r.buf) > max(given, maxAhead) {
			t.Fatalf("a buffer of %d bytes with %d admitted", len(r.buf), given)
		}
		if divert && rng.IntN(20) == 0 {
			return 0, os.ErrDeadlineExceeded
		}
		n, _ := choppy{bytes.NewReader(stream), rng}.Read(p)
		stream = stream[n:]
		return n, nil
	}), Limits{})
	admit := func(length, memory int) error {
		if length > longest {
			given = 0
			return ErrSkip
		}
		given = memory
		return nil
	}
	r.Admit(func(length, memory int) error {
		if divert && rng.IntN(2) == 0 && r.Divert(&smallSpool{room: rng.IntN(2 * longest), admit: admit}) {
			given = 0
			return nil
		}
		return admit(length, memory)
	})
	for i, words := range sent {
		args, err := r.ReadCommand()
		for err == os.ErrDeadlineExceeded {
			args, err = r.ReadCommand()
		}
		given = 0
		switch size := len(strings.Join(words, "")); {
		case err == ErrSkip && size+10*len(words) > longest:
			skipped++
		case err != nil || size > 2*longest:
			t.Fatalf("request %d of %d bytes: %v", i, size, err)
		case !slices.EqualFunc(args, words, func(a []byte, w string) bool { return string(a) == w }):
			t.Fatalf("request %d differs", i)
		}
	}
	if skipped == 0 {
		t.Error("no request was skipped")
	}
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// A long argument is admitted once, and its memory is the caller's alone.
func TestAdmittedIsLetGo(t *testing.T) {
	request := List(Str("HSET"), Str("k"), Str("data"), Str(strings.Repeat("x", 4<<20)), Str("status"), Str("queued"))
	r, calls := NewReader(bytes.NewReader(request.Append(nil, RESP2)), Limits{}), 0
	r.Admit(func(int, int) error { calls++; return nil })
	args, err := r.ReadCommand()
	if err != nil || calls != 1 {
		t.Fatalf("admitted %d times: %v", calls, err)
	}
	data := weak.Make(&args[3][0])
	if runtime.GC(); data.Value() != nil {
		t.Error("the reader keeps the request")
	}
	runtime.KeepAlive(r)
}
