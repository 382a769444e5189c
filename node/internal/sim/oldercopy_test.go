package sim

import (
	"bytes"
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/node/internal/sim/memnet"
	"github.com/trivetdb/trivet/node/internal/vfs"
	"github.com/trivetdb/trivet/resp"
)

// olderCopy starts the victim on a copy of its disk from some time ago. In half of the cases a second node has lagged
// since then, and the third is down, so the first two elect a leader that lacks acknowledged writes.
func (f *fault) olderCopy() {
	f.changeMembers(func() {
		image, lagging, witness := f.victim.CopyDisk(), f.others[0], f.others[1]
		cut := func(link memnet.Link) {
			for _, m := range []*member{f.victim, witness} {
				f.world.Net.SetLink(lagging.Name, m.Name, link)
				f.world.Net.SetLink(m.Name, lagging.Name, link)
			}
		}
		forks := f.rand.IntN(2) == 0
		f.note("its disk is copied; %s lags: %t", lagging.Name, forks)
		if forks {
			cut(cutLink)
			defer cut(memnet.Link{})
		}
		sleep(f.ctx, f.lasts)
		if !forks {
			f.victim.end(kill, time.Hour)
			defer f.victim.keepDown(0)
		}
		// No node can keep what it does not know to be committed.
		if !f.commitsAt(witness) {
			return
		}
		down := between(f.rand, time.Second, 10*time.Second)
		if forks {
			f.note("%s is killed, and is down for %v", witness.Name, down)
			witness.end(kill, down)
		}
		f.note("starts on the older copy")
		f.victim.end(func(*process) { f.victim.RestoreDisk(image) }, 0)
	})
}

// commitsAt reports whether a member has applied a write that was made during the call.
func (f *fault) commitsAt(m *member) bool {
	c := &client{cluster: f.cluster, name: "copy", rand: f.rand}
	defer c.close()
	for sleep(f.ctx, statusEvery) {
		mark := f.trace.now().String()
		if !c.connectTo(m.Name) {
			continue
		}
		if reply, result := c.do(command{"SET", "mark", mark}, command{"GET", "mark"}); result == done && reply.Str == mark {
			return true
		}
		c.close()
	}
	return false
}

// A ledger is a list that only grows. An acknowledged element is in the cluster at the end, or else in a backup
// on a node whose status says that it has one.
type ledger struct {
	mu           sync.Mutex
	acknowledged []string
}

var readLedger = command{"LRANGE", "ledger", "0", "-1"}

func (l *ledger) work(ctx context.Context, c *client) {
	for c.think(ctx) {
		element := c.unique()
		if _, result := c.do(command{"RPUSH", "ledger", element}); result == done {
			l.mu.Lock()
			l.acknowledged = append(l.acknowledged, element)
			l.mu.Unlock()
		}
	}
}

func (l *ledger) check(c *client) {
	kept := map[string]bool{}
	keep := func(list resp.Value) {
		for _, e := range list.Elems {
			kept[e.Str] = true
		}
	}
	list, _ := c.insist(readLedger...)
	keep(list)
	for _, m := range c.members() {
		paths, _ := vfs.Match(m.Files(), "/data", "dropped-*.backup")
		if n := m.running(); len(paths) > 0 && (n == nil || n.Status().Dropped == "") {
			c.trace.violate("a node does not report its backups: %s has %v", m.Name, paths)
		}
		for _, path := range paths {
			list, err := ledgerIn(m.Files(), path)
			if err != nil {
				c.trace.violate("a backup of dropped writes cannot be read: %s on %s: %v", path, m.Name, err)
			}
			c.trace.add(kindRun, m.Name, "keeps %d elements in %s", len(list.Elems), path)
			keep(list)
		}
	}
	var lost []string
	for _, element := range l.acknowledged {
		if !kept[element] {
			lost = append(lost, element)
		}
	}
	if lost != nil {
		c.trace.violate("acknowledged writes are lost, and no node keeps them: %d, among them %.100s", len(lost), strings.Join(lost, ""))
	}
}

func ledgerIn(files vfs.FS, path string) (resp.Value, error) {
	content, err := vfs.ReadFile(files, path)
	if err != nil {
		return resp.Nil, err
	}
	r := bytes.NewReader(content)
	if _, err := backup.Read(r); err != nil {
		return resp.Nil, err
	}
	state, err := fsm.Decode(r)
	if err != nil {
		return resp.Nil, err
	}
	var args [][]byte
	for _, word := range readLedger {
		args = append(args, []byte(word))
	}
	return state.Read(fsm.Request{Command: fsm.Lookup(readLedger[0]), Args: args}), nil
}

func TestOlderCopy(t *testing.T) {
	runUntil(t, "elements in /data/dropped-", (*scenario).onlyOlderCopies)
}
