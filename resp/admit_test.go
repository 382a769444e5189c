package resp

import (
	"bytes"
	"io"
	"math/rand/v2"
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
	const longest = 300_000
	rng := rand.New(rand.NewPCG(1, 2))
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
		n, _ := choppy{bytes.NewReader(stream), rng}.Read(p)
		stream = stream[n:]
		return n, nil
	}), Limits{})
	r.Admit(func(length, memory int) error {
		if length > longest {
			given = 0
			return ErrSkip
		}
		given = memory
		return nil
	})
	for i, words := range sent {
		args, err := r.ReadCommand()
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
