package fsm_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
)

// A few large jobs among small ones must not close a queue far below its limit.
func TestByteLimitWithMixedSizes(t *testing.T) {
	const limit, large = 4 << 20, 100_000
	for _, every := range []int{1, 7, 33, 64, 100} {
		do, stored := popper(t, fsm.NewStateAt(fsm.NewestLevel)), 0
		do(0, "SETTINGS|SET", fsm.QueueLimits, fmt.Sprint("*=0/", limit))
		for i := 1; stored < 2*limit && !do(0, "RPUSH", "rq:queue:a", fmt.Sprint(i)).IsError(); i++ {
			size := 1
			if i%every == 0 {
				size = large
			}
			do(0, "HSET", fmt.Sprint("rq:job:", i+1), "data", strings.Repeat("x", size))
			stored += size
		}
		if stored < limit/2 || stored >= 2*limit {
			t.Errorf("with one large job in %d, the queue took %d bytes", every, stored)
		}
	}
}
