package server

import (
	"strings"
	"testing"
	"time"
)

func TestSubtasksOnNewConnections(t *testing.T) {
	const size = 256 << 10
	task := encoded("LPUSH", "huey.redis.app", strings.Repeat("x", size-100))
	expect := func(t *testing.T, w *wire, tries, want int) {
		t.Helper()
		got := 0
		for got < tries && !lacksRoom(w.value(strings.TrimSuffix(string(task), "\r\n"))) {
			got++
		}
		if got != want {
			t.Errorf("%d of %d tasks were accepted, want %d", got, tries, want)
		}
	}
	for _, producer := range []bool{false, true} {
		onFullNode(t, func(t *testing.T, n fullNode) {
			if producer {
				w := n.from("a")
				expect(t, w, 1, 0)
				w.Close()
				time.Sleep(2 * time.Minute) // only the cluster's record is left
				n.node.set(func() { n.Configure(n.node.state.Settings()) })
			}
			n.from("a").value("BRPOP q 1")
			n.floodFrom("a")
			if !producer {
				expect(t, n.from("a"), 1000, (maxSubtasks+maxDoubt)/size)
				return
			}
			worker := n.from("a")
			expect(t, worker, 10, 10)
			worker.value("BRPOP none 1")
			expect(t, n.from("a"), 1000, maxDoubt/size)
		})
	}
}
