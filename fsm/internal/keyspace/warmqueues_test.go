package keyspace

import "testing"

func TestWarmQueues(t *testing.T) {
	const gib = 1 << 30
	for _, c := range []struct{ memory, disk, cold, want int }{
		{8 * gib, 100 * gib, 0, maxWarmQueues},
		{32 * gib, 100 * gib, 0, gib},
		{32 * gib, 16 * gib, 0, gib / 2},
		{32 * gib, 2 * gib, 0, maxWarmQueues},
		{32 * gib, 100 * gib, 1, maxWarmQueues},
	} {
		e := Evictor{Memory: c.memory, DiskRoom: func() int { return c.disk }}
		if got := e.warmQueues(&sizes{warmQueues: 2 * gib, cold: c.cold}); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
