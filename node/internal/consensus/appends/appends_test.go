package appends

import (
	"bufio"
	"bytes"
	"errors"
	"net"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// fill gives each field of a struct another value that is not zero, so that one which a later
// version of raft adds is missed.
func fill(v reflect.Value, n *uint64) {
	switch *n++; {
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.UnixMicro(int64(*n) << 40).UTC()))
	case v.CanInt():
		v.SetInt(int64(*n))
	case v.CanUint():
		v.SetUint(*n<<50 | *n)
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), n)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		fill(v.Index(0), n)
		fill(v.Index(1), n)
	default:
		for i := range v.NumField() {
			fill(v.Field(i), n)
		}
	}
}

func filled[T any]() *T {
	v := new(T)
	fill(reflect.ValueOf(v).Elem(), new(uint64))
	return v
}

// pair returns a sender whose requests go to handle, and the listener that serves them.
func pair(t *testing.T, handle func(raft.RPC)) (*Sender, net.Listener) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go Receiver{Handle: handle, Clients: func() bool { return true }}.Serve(l)
	s := &Sender{Timeout: time.Minute, Dial: func(Member) (net.Conn, error) { return net.Dial("tcp", l.Addr().String()) }}
	t.Cleanup(func() {
		s.Close()
		l.Close()
	})
	return s, l
}

func TestSend(t *testing.T) {
	got, want := make(chan any, 1), filled[raft.AppendEntriesResponse]()
	s, _ := pair(t, func(rpc raft.RPC) {
		got <- rpc.Command
		rpc.Respond(want, nil)
	})
	large := &raft.AppendEntriesRequest{}
	for i, size := range []int{3 * keepBuffer, minShared, 1, minShared - 1, minShared + 1, 5} {
		large.Entries = append(large.Entries, &raft.Log{Data: bytes.Repeat([]byte{byte(i)}, size)})
	}
	for i, q := range []*raft.AppendEntriesRequest{filled[raft.AppendEntriesRequest](), large, {}} {
		a, err := s.Send(Member{}, q)
		if err != nil || !a.Clients || !reflect.DeepEqual(&a.AppendEntriesResponse, want) {
			t.Fatalf("answer %d: %+v, %v", i, a, err)
		}
		if !reflect.DeepEqual(<-got, q) {
			t.Errorf("request %d has changed on its way", i)
		}
	}
}

// TestSendFails has raft refuse, answer too late, and stop. No answer is taken for another request's.
func TestSendFails(t *testing.T) {
	late := make(chan struct{})
	s, l := pair(t, func(rpc raft.RPC) {
		term := rpc.Command.(*raft.AppendEntriesRequest).Term
		if term == 1 {
			rpc.Respond(nil, errors.New("refused"))
			return
		}
		<-late
		rpc.Respond(&raft.AppendEntriesResponse{Term: term}, nil)
	})
	send := func(term uint64, timeout time.Duration) (Answer, error) {
		s.Timeout = timeout
		return s.Send(Member{}, &raft.AppendEntriesRequest{Term: term})
	}
	if _, err := send(1, time.Minute); err == nil || err.Error() != "refused" {
		t.Errorf("refused: %v", err)
	}
	if _, err := send(2, 20*time.Millisecond); err == nil {
		t.Error("no error without an answer")
	}
	close(late)
	if a, err := send(3, time.Minute); err != nil || a.Term != 3 {
		t.Errorf("after a late answer: %+v, %v", a, err)
	}
	l.Close()
	for end := time.Now().Add(time.Minute); time.Now().Before(end); {
		if _, err := send(4, time.Minute); err != nil {
			return
		}
	}
	t.Error("a receiver answers after its listener was closed")
}

func encodeRequest(q *raft.AppendEntriesRequest) []byte {
	var out bytes.Buffer
	writeRequest(&out, nil, q)
	return out.Bytes()
}

func FuzzReadRequest(f *testing.F) {
	whole := encodeRequest(filled[raft.AppendEntriesRequest]())
	for n := lengthSize; n <= len(whole); n++ {
		short := end(bytes.Clone(whole[:n]))
		if _, err := readRequest(bufio.NewReader(bytes.NewReader(short))); (err == nil) != (n == len(whole)) {
			f.Errorf("%d of %d bytes: %v", n, len(whole), err)
		}
	}
	f.Add(whole)
	f.Fuzz(func(t *testing.T, b []byte) {
		q, err := readRequest(bufio.NewReader(bytes.NewReader(b)))
		if err != nil {
			return
		}
		if again, err := readRequest(bufio.NewReader(bytes.NewReader(encodeRequest(q)))); err != nil || !reflect.DeepEqual(again, q) {
			t.Errorf("%+v became %+v, %v", q, again, err)
		}
	})
}

// TestPacer asks whether the member "slow" can wait for entry 8, after it and "quick" have stored entry 7.
func TestPacer(t *testing.T) {
	stored := Answer{AppendEntriesResponse: raft.AppendEntriesResponse{Success: true}}
	note := func(p *Pacer, id raft.ServerID, index uint64, took time.Duration, a Answer) {
		p.Note(id, time.Now().Add(-took), &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: index - 1, Entries: make([]*raft.Log, 1)}, &a)
	}
	voters := func(ids ...raft.ServerID) func() []raft.ServerID { return func() []raft.ServerID { return ids } }
	for _, c := range []struct {
		name   string
		change func(*Pacer)
		waits  bool
	}{
		{"the other is enough", func(*Pacer) {}, true},
		{"it has no vote", func(p *Pacer) { p.Voters = voters("quick") }, true},
		{"the other has no vote", func(p *Pacer) { p.Voters = voters("slow") }, false},
		{"two others are needed", func(p *Pacer) { p.Voters = voters("quick", "slow", "away") }, false},
		{"the other is behind", func(p *Pacer) { note(p, "quick", 6, 0, stored) }, false},
		{"the other has failed", func(p *Pacer) { note(p, "quick", 8, 0, Answer{}) }, false},
		{"the other has become slower", func(p *Pacer) { note(p, "quick", 7, Period, stored) }, false},
		{"it has clients", func(p *Pacer) { note(p, "slow", 7, 0, Answer{stored.AppendEntriesResponse, true, ""}) }, false},
		{"there is little to do", func(*Pacer) { time.Sleep(Period) }, false},
		{"somebody waits for all", (*Pacer).Hurry, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := &Pacer{Voters: voters("quick", "slow")}
			note(p, "quick", 7, time.Millisecond, stored)
			note(p, "slow", 7, 2*time.Millisecond, stored)
			c.change(p)
			if delay := p.delay("slow", 1, 8); delay > 0 != c.waits || delay > Period {
				t.Errorf("%s: it waits for %v", c.name, delay)
			}
			if note(p, "quick", 7, Period-1, stored); c.waits && p.delay("quick", 1, 8) > 0 {
				t.Errorf("%s: both wait", c.name)
			}
		})
	}
}
