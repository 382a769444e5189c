package server

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/fsm"
)

// fillDisk does what the node does when the disks are full.
func (f *fixture) fillDisk() {
	f.t.Helper()
	f.SetShort(true)
	var g fsm.Group
	g.Add(fsm.Lookup("SETTINGS|SET"), [][]byte{nil, []byte(fsm.DiskFull), []byte("yes")}, nil)
	if _, _, err := f.node.Write(f.t.Context(), 0, &g); err != nil {
		f.t.Fatal(err)
	}
}

// logged returns how many groups have been written.
func (f *fixture) logged() (n int) {
	f.node.set(func() { n = len(f.node.groups) })
	return n
}

func TestFullDisk(t *testing.T) {
	const (
		accepted = iota
		refusedBeforeLog
		refusedByState
	)
	const popDue = `EVAL "return redis.call('ZPOPMIN', 'later')" 0`
	for _, c := range []struct {
		lines string // the outcome is that of the last one
		want  int
	}{
		{"LPUSH q new", refusedBeforeLog},
		{"XADD s * k v", refusedBeforeLog},
		{"QUEUE ADD q new", refusedBeforeLog},
		{"SET k v", refusedBeforeLog},
		{"RPOP q; LPUSH q new", accepted},
		{"BLMOVE q active LEFT RIGHT 1; LPUSH q new", accepted},
		{"MULTI; SADD queues q; LPUSH q new; EXEC", refusedBeforeLog},
		{"MULTI; LREM nothing 0 x; LPUSH q new; EXEC", refusedByState},
		{"ZADD later 2 " + strings.Repeat("j", 200), refusedByState},
		{`EVAL "return redis.call('LPUSH', 'q', 'new')" 0`, refusedByState},
		{"SET lock 1 NX PX 1000", accepted},
		{"LMOVE q active LEFT RIGHT", accepted},
		{"MULTI; ZREM later x; LPUSH q x; EXEC", accepted},
		{"BRPOP q 1; LPUSH q again", accepted},
		{popDue + "; MULTI; SADD queues q; LPUSH q x; EXEC", accepted},
		{popDue + "; LPUSH q x; LPUSH q more", accepted},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := startInMemory(t, Options{})
			w := f.dial(f.redis)
			w.ask("RPUSH q a b", ":2\r\n")
			w.ask("ZADD later 1 x", ":1\r\n")
			f.fillDisk()
			lines := strings.Split(c.lines, "; ")
			for _, line := range lines[:len(lines)-1] {
				if v := w.value(line); v.IsError() {
					t.Fatalf("%s: %s: %s", c.lines, line, v.Str)
				}
			}
			w.value("PING")
			time.Sleep(10 * time.Second) // until the delivery of a pop has been logged
			before, began := f.logged(), time.Now()
			v := w.value(lines[len(lines)-1])
			got := accepted
			switch {
			case !v.IsError():
			case strings.TrimPrefix(v.Str, fsm.ExecAbort) != errFull.Str:
				t.Fatalf("%s: %s", c.lines, v.Str)
			case f.logged() == before:
				got = refusedBeforeLog
			default:
				got = refusedByState
			}
			if took := time.Since(began); got != c.want || (took > 0) != (got != accepted) {
				t.Errorf("%s: outcome %d after %v, want %d", c.lines, got, took, c.want)
			}
		})
	}
}

// An overwrite does not grow the data, but it does fill the log.
func TestFullDiskRefusesLargeWrites(t *testing.T) {
	f := start(t, Options{})
	client, large := connect(t, f.redis, 2), strings.Repeat("x", 64<<10)
	if err := client.HSet(t.Context(), "h", "f", large).Err(); err != nil {
		t.Fatal(err)
	}
	f.fillDisk()
	if err := client.HSet(t.Context(), "h", "f", large).Err(); err == nil || err.Error() != errFull.Str {
		t.Errorf("got %v, want %s", err, errFull.Str)
	}
}
