package server

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/pipenet"
	"github.com/trivetdb/trivet/test/random"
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
				if done++; len(v.Elems) != 3 || time.Since(began) > jobDelay {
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

// A poll asks for 8,000 delayed jobs, whatever their size.
func TestDramatiqPollsGetWhatFits(t *testing.T) {
	const fetch = `local ids = redis.call('LPOP', 'q:default.DQ', ARGV[9])
		return ids and redis.call('HMGET', 'q:default.DQ.msgs', unpack(ids)) or {}`
	r := random.New(t)
	synctest.Test(t, func(t *testing.T) {
		network := pipenet.New()
		n, jobs := fullNode{startOn(t, network.Host("node"), Options{Settings: unprotected}), network}, 0
		for _, size := range []int{10, 300_000, 1000} {
			for range 50 + r.IntN(50) {
				n.write("HSET", "q:default.DQ.msgs", fmt.Sprint(jobs), strings.Repeat("j", size))
				n.write("RPUSH", "q:default.DQ", fmt.Sprint(jobs))
				jobs++
			}
		}
		poller := n.from("a")
		for polls := 0; jobs > 0; polls++ {
			poller.Conn.Send([]string{"EVAL", fetch, "1", "q", "fetch", "1700000000000", "default.DQ", strings.Repeat("w", 36), "60000", "604800000", "0", "7999", "8000"})
			v, _ := poller.Conn.Receive()
			bytes := 0
			for _, job := range v.Elems {
				bytes += len(job.Str)
			}
			if jobs -= len(v.Elems); v.IsError() || bytes > 8<<20 || polls > 5 {
				t.Fatalf("poll %d gets %d bytes and leaves %d jobs %s", polls, bytes, jobs, v.Str)
			}
		}
	})
}
