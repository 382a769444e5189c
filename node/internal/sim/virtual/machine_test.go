package virtual

import (
	"fmt"
	"os"
	"runtime"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/random"
)

// A goroutine that waits for the disk wakes up when its process ends. By then the network must be gone, or a node
// could send a vote that the checker has not seen it store.
func TestEndedProcessIsSilent(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	Test(t, random.New(t), func(t *testing.T, w *World) {
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		_, err := w.Machine("b").Start(nil).Network.Listen("b:1")
		check(err)
		for round := range 50 {
			m := w.Machine(fmt.Sprint("a", round))
			p := m.Start(nil)
			conn, err := p.Network.Dial(t.Context(), "b:1")
			check(err)
			file, err := p.Host.FS.OpenFile("/vote", os.O_CREATE|os.O_WRONLY, 0o600)
			check(err)
			_, err = file.Write(make([]byte, 1<<20)) // so that the end takes a while
			check(err)

			m.SlowDisk(2 * time.Second)
			sent := make(chan error)
			go func() {
				_ = file.Sync()
				_, err := conn.Write([]byte("granted"))
				sent <- err
			}()
			time.Sleep(time.Second)
			m.FreezeDisk(time.Minute) // holds up the return of the sync
			time.Sleep(2 * time.Second)
			[]func(){p.Kill, p.LosePower}[round%2]()
			if <-sent == nil {
				t.Fatalf("in round %d, a process writes to the network after its end", round)
			}
		}
	})
}
