package server

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/resp"
)

// dispatch sends what dramatiq's broker does, from a process whose ID repeats a letter. The queue q:default never runs out.
func dispatch(w *wire, process, action, queue, argument string) resp.Value {
	const script = `if ARGV[1] == 'enqueue' then return redis.call('RPUSH', 'q:next', ARGV[9]) end
		for i = 1, ARGV[9] do redis.call('RPOPLPUSH', 'q:default', 'q:default') end return tonumber(ARGV[9])`
	w.SetDeadline(time.Time{})
	w.Conn.Send([]string{"EVAL", script, "1", "q", action, "1700000000000", queue, strings.Repeat(process, 36), "60000", "604800000", "0", "7999", argument})
	v, _ := w.Conn.Receive()
	return v
}

// withDramatiqJob puts the jobs in q:default, and has a worker from host a take one.
func (n fullNode) withDramatiqJob() fullNode {
	n.write("RENAME", "q", "q:default")
	n.from("a").value("BRPOP q:default 1")
	return n
}

func TestDramatiqStopsBeforeResultsWait(t *testing.T) {
	onFullNode(t, func(t *testing.T, n fullNode) {
		poller, results, result := n.withDramatiqJob().from("a"), n.from("a"), strings.Repeat("r", 200_000)
		results.SetDeadline(time.Now().Add(time.Hour))
		done := 0
		for range 600 {
			for range dispatch(poller, "w", "fetch", "default", "16").Int {
				key, began, v := fmt.Sprint(done), time.Now(), resp.Nil
				for _, command := range [][]string{{"MULTI"}, {"DEL", key}, {"LPUSH", key, result}, {"PEXPIRE", key, "36000000"}, {"EXEC"}} {
					results.Conn.Send(command)
					v, _ = results.Conn.Receive()
				}
				if done++; len(v.Elems) != 3 || time.Since(began) >= loanWait {
					t.Fatalf("result %d: %v after %v", done, v, time.Since(began))
				}
			}
			time.Sleep(time.Second)
		}
		if done < 150 {
			t.Errorf("the worker has stopped after %d jobs", done)
		}
		if v := dispatch(poller, "w", "fetch", "default.DQ", "16"); v.Int != 16 {
			t.Errorf("a poll for delayed jobs gets %v", v)
		}
	})
}

func TestDramatiqPipelinesOutlastProducers(t *testing.T) {
	onFullNode(t, func(t *testing.T, n fullNode) {
		dispatch(n.withDramatiqJob().from("a"), "w", "fetch", "default", "16")
		time.Sleep(time.Minute) // only the cluster's record is left
		for job := strings.Repeat("x", 100_000); !lacksRoom(dispatch(n.from("a"), "p", "enqueue", "next", job)); {
		}
		if v := dispatch(n.from("a"), "w", "enqueue", "next", strings.Repeat("x", 100_000)); v.IsError() {
			t.Errorf("the next step of a pipeline gets %v", v)
		}
	})
}
