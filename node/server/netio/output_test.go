package netio

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/resp"
)

// TestDrainWhileRelayed has a message sent by the goroutine for messages while the
// session ends, and waits for that.
func TestDrainWhileRelayed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sending, sent := make(chan bool), make(chan bool)
		o := NewOutput(Config{Bytes: new(atomic.Uint64), Writes: new(atomic.Uint64), Usage: new(Usage)})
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
