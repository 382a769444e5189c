//go:build faults

package faults

import (
	"context"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/older"
)

// TestVersionsPassAudit runs one node of this version beside two of each release, under every
// kind of load and with a leader of either version. Their checksums of replies and charged steps
// must be equal, and so must their states. -for makes it last longer.
func TestVersionsPassAudit(t *testing.T) {
	older.EachRolling(t, func(t *testing.T, before older.Release) {
		u := newUpgrade(t, before)
		old, current := u.c.Nodes[0], u.c.Nodes[1]
		u.restart(current, func() {
			u.new(current, "")
			current.Program = cluster.Build(t, "-tags", "failpoint")
			current.Through = []string{"env", "TRIVET_FAILPOINT=flip=" + current.Name}
		})
		awaitAgreement(u.c)
		var turn uint64 // where the log was when the last leader took over
		for _, leader := range []*cluster.Node{old, current} {
			u.lead(leader)
			turn = u.applied()
			u.under("mixed, and "+leader.Name+" leads", func() { u.awaitLoad(*forFlag / 2) })
		}
		u.has(u.level)
		u.all.report(t)
		for _, name := range []string{"EVAL", "XADD", "XREADGROUP", "XTRIM", "PEXPIRE", "HPEXPIRE"} {
			if u.all.ran[name] == 0 {
				t.Errorf("no %s has run without an error", name)
			}
		}
		if strings.Contains(mustDo(t, current, "INFO", "stats"), "\nexpired_keys:0\r") {
			t.Error("no key has expired")
		}
		awaitAgreement(u.c)
		u.healthy()
		end, equal := u.applied(), u.equalUpTo(current)
		t.Logf("at level %d, the checksums were equal up to entry %d; the load ended by entry %d", u.level, equal, end)
		if equal <= turn {
			t.Errorf("no checksums were found equal after entry %d, when %s began to lead", turn, current.Name)
		}
	})
}

// lead makes a node the leader.
func (u *upgrade) lead(n *cluster.Node) {
	u.c.Until(n.Name+" leads", cluster.Patience, func(ctx context.Context) bool {
		leader := u.c.Leader()
		if leader != n {
			conn := leader.Client()
			defer conn.Close()
			conn.Do(ctx, "RAFT", "TRANSFER", n.Name)
		}
		return leader == n
	})
}

// awaitLoad waits until some thousand more random commands are answered, and at least for a while.
func (u *upgrade) awaitLoad(least time.Duration) {
	sent := func() int {
		u.all.mu.Lock()
		defer u.all.mu.Unlock()
		return u.all.sent
	}
	enough := sent() + 8000
	time.Sleep(least)
	u.c.Until("enough commands are answered", 10*time.Minute, func(context.Context) bool { return sent() >= enough })
}

var convicted = regexp.MustCompile(`the checksum of log entries (\d+) to`)

// equalUpTo proves that the audit was silent for want of a difference, and returns the last entry
// whose checksums were found equal. The node with the failpoint gives one wrong reply that leaves no trace
// in the keys. Nodes compare consecutive spans of the log, and name the first that differs. That may be another node,
// because the state keeps a reply for a moment, so its digest can convict this one first.
func (u *upgrade) equalUpTo(flips *cluster.Node) uint64 {
	u.t.Helper()
	mustDo(u.t, flips, "EVAL", "redis.call('SET', KEYS[1], ARGV[1]) return redis.call('GETDEL', KEYS[1])", 1, "flip:"+flips.Name, intact)
	var found []string
	u.c.Until("the checksums reveal a wrong reply", cluster.Patience, func(context.Context) bool {
		for _, n := range u.c.Nodes {
			if found = convicted.FindStringSubmatch(u.log(n)); found != nil {
				return true
			}
		}
		return false
	})
	first, _ := strconv.ParseUint(found[1], 10, 64)
	return first - 1
}

// applied returns the index of the last entry that the leader has applied.
func (u *upgrade) applied() uint64 {
	u.t.Helper()
	s, err := u.c.Leader().Status(u.t.Context())
	if err != nil {
		u.t.Fatal(err)
	}
	return s.Node.Applied
}
