package netio

import (
	"net"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/resp"
)

// TestDrainWhileRelayed has a message sent by the goroutine for messages while the
// session ends, and waits for that.
func TestDrainWhileRelayed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sending, sent := make(chan bool), make(chan bool)
		o := NewOutput(Config{Bytes: new(atomic.Uint64), Writes: new(atomic.Uint64)})
		o.Try = func(bs [][]byte) (n int, err error) {
			close(sending)
			<-sent
			for _, b := range bs {
				n += len(b)
			}
			return n, nil
		}
		o.Push(resp.OK, resp.RESP2)
		go o.Flush()
		<-sending
		drained := make(chan error)
		go func() { drained <- o.Drain() }()
		synctest.Wait() // so that it waits
		close(sent)
		select {
		case err := <-drained:
			if err != nil {
				t.Error(err)
			}
		case <-time.After(10 * time.Second):
			t.Error("the session waits although all is sent")
		}
	})
}

// TestUnreadMessagesAreCounted compares the heap with the budget, for subscribers and monitors that read nothing.
func TestUnreadMessagesAreCounted(t *testing.T) {
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC() // and the pool
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	for _, size := range []int{1, 100, 2100, 5000, LendAt} {
		for _, monitor := range []bool{false, true} {
			b, done := budget.New(nil), make(chan struct{})
			var outputs []*Output
			for range 8 {
				conn, _ := net.Pipe()
				o := NewOutput(Config{Conn: conn, Timeout: time.Hour, Abort: func() { conn.Close() }, Account: b.NewAccount(), Bytes: new(atomic.Uint64), Writes: new(atomic.Uint64)})
				o.StartRelay(done)
				outputs = append(outputs, o)
			}
			before := heap()
			for range min(20_000, 8<<20/size) {
				v := resp.Status(strings.Repeat("x", size))
				if !monitor {
					v = resp.Value{Kind: resp.Push, Elems: []resp.Value{resp.Str("message"), resp.Str(v.Str)}}
				}
				for _, o := range outputs {
					o.Push(v, resp.RESP2)
					o.Flush()
				}
			}
			b.SetLimit(b.Bytes() / 3)
			if grown := heap() - before; grown > b.Bytes()*5/4 || !b.Flooded() {
				t.Errorf("size %d, monitor %t: %d bytes are counted of %d; as messages: %t", size, monitor, b.Bytes(), grown, b.Flooded())
			}
			close(done)
			for _, o := range outputs {
				o.GiveUp()
				o.Drain()
			}
			time.Sleep(10 * time.Millisecond) // for the goroutines that hold them
		}
	}
}
