package replica

import (
	"testing"
	"testing/synctest"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/resp"
)

// A pausedRead is a long script that reads k at its start and its end, and waits in between until it is resumed.
type pausedRead struct {
	resume chan struct{}
	reply  chan resp.Value
}

func startPausedRead(t *testing.T, m *machine, seen func()) *pausedRead {
	const script = `local first = redis.call('GET', 'k') for i = 1, 2e6 do end redis.call('GET', 'pause')
		for i = 1, 1e5 do end return first .. redis.call('GET', 'k')`
	p := &pausedRead{make(chan struct{}), make(chan resp.Value, 1)}
	r := &fsm.Request{Command: fsm.Lookup("EVAL_RO"), Args: [][]byte{nil, []byte(script), []byte("0")}, Seen: seen}
	r.OnRead = func(key []byte) {
		if string(key) == "pause" {
			<-p.resume
		}
	}
	go func() {
		v, err := m.read(r)
		if err != nil {
			t.Error(err)
		}
		p.reply <- v
	}()
	synctest.Wait()
	return p
}

func TestLongRead(t *testing.T) {
	for name, c := range map[string]struct {
		tracks, cancelled bool
		applied           uint64 // while the read waits
		want              string
	}{
		"writes go on":          {applied: 2, want: "oldold"},
		"the fork is cancelled": {cancelled: true, applied: 2, want: "newnew"},
		"with tracking":         {tracks: true, applied: 1, want: "oldold"},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newTestMachine(func(err error) { t.Error(err) })
			m.Apply(1, entryOf(1, batchOf(1, 1, "SET", "k", "old")))
			var seen func()
			if c.tracks {
				seen = func() {}
			}
			read := startPausedRead(t, m, seen)
			go m.Apply(2, entryOf(2, batchOf(1, 2, "SET", "k", "new")))
			synctest.Wait()
			if applied := m.applied.load(); applied != c.applied {
				t.Errorf("%s: entry %d is applied during the read, want %d", name, applied, c.applied)
			}
			if c.cancelled && !m.views.CancelNext(pressure.Disk) {
				t.Errorf("%s: there is no view to cancel", name)
			}
			close(read.resume)
			if v := <-read.reply; v.Str != c.want {
				t.Errorf("%s: got %+v, want %s", name, v, c.want)
			}
			if synctest.Wait(); m.views.CancelNext(pressure.Disk) {
				t.Errorf("%s: the view has outlived the read", name)
			}
		})
	}
}
