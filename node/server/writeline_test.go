package server

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// However many workers there are, their writes wait briefly and keep the node busy.
func TestWriteLineStaysShort(t *testing.T) {
	for _, each := range []time.Duration{100 * time.Millisecond, 400 * time.Millisecond, time.Second} {
		synctest.Test(t, func(t *testing.T) {
			const workers, jobs = 60, 3
			line, node, began := &writeLine{each: each / 2, moved: time.Now()}, make(chan bool, 1), time.Now()
			var all sync.WaitGroup
			for range workers {
				all.Go(func() {
					for range jobs {
						line.await(t.Context())
						time.Sleep(300 * time.Millisecond)
						sent := time.Now()
						line.join()
						node <- true
						time.Sleep(each)
						<-node
						if line.leave(); time.Since(sent) > 4*time.Second {
							t.Errorf("a write of %v has taken %v", each, time.Since(sent))
						}
					}
				})
			}
			if all.Wait(); time.Since(began) > workers*jobs*each*3/2 {
				t.Errorf("writes of %v have taken %v in all", each, time.Since(began))
			}
		})
	}
}
