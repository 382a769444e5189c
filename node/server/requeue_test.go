package server

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// Sidekiq puts all its running jobs back with one command when it is stopped. They wait for space, and do not stop the next worker.
func TestWorkersReturnTheirJobsToAFullDisk(t *testing.T) {
	onNode(t, 70, func(t *testing.T, n fullNode) {
		w, job := n.from("a"), strings.Repeat("j", 1e6)
		for range 70 {
			w.value("BRPOP q 1")
		}
		w.sendWords("HSET", "host:1:work", "thread", job)
		w.next()
		n.node.set(func() { n.node.logFull = true })
		time.AfterFunc(3*time.Second, func() { n.node.set(func() { n.node.logFull = false }) })
		for range 3 {
			w.sendWords(append([]string{"RPUSH", "q"}, slices.Repeat([]string{job}, 20)...)...)
			if v := w.next(); v.IsError() {
				t.Fatal(v.Str)
			}
		}
		for i := range 60 {
			if v := w.value("BRPOP q 2"); len(v.Elems) == 0 {
				t.Fatalf("job %d is held", i)
			}
		}
	})
}
