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

// Subtasks have used up the headroom. Their parent times out, and stores its error and its retry on a new connection.
func TestParentOutlastsItsSubtasks(t *testing.T) {
	for _, size := range []int{10_000, 200_000} {
		onFullNode(t, func(t *testing.T, n fullNode) {
			worker, subtask := n.from("a"), strings.Repeat("x", size)
			worker.value("BRPOP q 1")
			for err := error(nil); err == nil; _, err = worker.Conn.Receive() {
				worker.SetDeadline(time.Now().Add(5 * time.Second))
				worker.Conn.Send([]string{"LPUSH", "huey.redis.app", subtask})
			}
			w := n.from("a")
			if v := n.from("a").value("BRPOP huey.redis.app 2"); !nullOf(v) {
				t.Error("a task was handed out, although it could store nothing")
			}
			for _, command := range []string{"HSET huey.results.app 3f2b8c1e-7a4d-4e0b-9c55-0d6a1b2c3d4e ", "LPUSH huey.redis.app "} {
				if v, took := timed(w, command+subtask[:7000], 1); v.IsError() || took > 2*time.Second {
					t.Errorf("%s: %v after %v", command, v, took)
				}
			}
		})
	}
}
