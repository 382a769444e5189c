package waiting

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/trivetdb/trivet/fsm"
)

// group makes a waiter one of XREADGROUP.
func group(name string, count int64) func(*change) {
	return func(w *change) { w.wait.Kind, w.wait.Group, w.wait.Count = fsm.WaitGroup, name, count }
}

// add sets what a group has not got, and has the entry applied that did it.
func (d *leader) add(key, group string, n int) {
	d.mu.Lock()
	d.holds[key+"/"+group] = n
	d.mu.Unlock()
	d.push(key, 0)
}

func TestGroupWoken(t *testing.T) {
	leading(t, func(d *leader) {
		d.comes(1, 1, "s", group("g", 0))
		d.comes(2, 1, "s", group("g", 0))
		d.comes(2, 2, "s", group("h", 2))
		d.comes(1, 2, "s", group("h", 1))
		d.comes(1, 3, "s", group("h", 1))
		d.comes(1, 4, "s") // waits for a list
		d.woken()
		d.add("s", "g", 3) // for the first, who takes all
		d.woken("n1:1:s")
		d.add("s", "h", 3) // two for the first, one for the second
		d.woken("n2:2:s", "n1:2:s")
		d.add("s", "g", 0)
		d.leaves(1, 1)
		d.woken()
		d.add("s", "h", 1) // others took one
		d.stays(1, 2)
		d.woken()
		d.leaves(2, 2)
		d.woken("n1:2:s")
		d.add("s", "g", 1)
		d.woken("n2:1:s")
		d.leaves(2, 1)
		d.leaves(1, 2)
		d.woken("n1:3:s")
	})
}

// TestGroupGone has a group go: all who wait for it hear of it.
func TestGroupGone(t *testing.T) {
	leading(t, func(d *leader) {
		d.comes(1, 1, "s", group("g", 0))
		d.comes(2, 1, "t s", group("g", 1))
		d.comes(2, 2, "s", group("h", 1))
		d.add("s", "g", -1)
		d.woken("n1:1:s", "n2:1:s")
		d.leaves(1, 1)
		d.stays(2, 1) // there was a new one for a moment
		d.woken("n2:1:s")
		d.leaves(2, 1)
		d.comes(1, 3, "t", group("g", 1))
		d.holds["t/g"], d.holds["s/h"] = -1, -1
		d.w.Applied(nil, []fsm.Signal{{DB: 1, All: true}})
		d.woken()
		d.w.Applied(nil, []fsm.Signal{{DB: 0, All: true}})
		synctest.Wait()
		d.woken("n2:2:s", "n1:3:t")
		d.leaves(2, 2)
		d.leaves(1, 3)
		if n := len(d.w.groups); n != 0 || d.w.Len() != 0 {
			t.Errorf("%d lines, %d waiters left", n, d.w.Len())
		}
	})
}

func TestGroupReports(t *testing.T) {
	report := Report{addr: "a:1", changes: []change{
		{kind: waiterCame, id: 1, key: -1, wait: fsm.Wait{Kind: fsm.WaitGroup, Keys: [][]byte{[]byte("a")}, Group: "g g", Count: 1 << 40}},
		{kind: waiterCame, id: 2, key: -1, wait: fsm.Wait{Kind: fsm.WaitList, Keys: [][]byte{[]byte("a")}}},
	}}
	b := report.Append(nil)
	got, err := DecodeReport(b)
	if err != nil || fmt.Sprint(got) != fmt.Sprint(report) {
		t.Errorf("%v: read %v, want %v", err, got, report)
	}
	for i := range b {
		if _, err := DecodeReport(b[:i]); err == nil {
			t.Errorf("%d bytes of %d are a report", i, len(b))
		}
	}
}
