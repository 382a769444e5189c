package node

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// TestDeadMembersAreLoggedBriefly keeps members down for two and a half minutes.
func TestDeadMembersAreLoggedBriefly(t *testing.T) {
	t.Parallel()
	for name, choose := range map[string]func(c *cluster, leader *member) []*member{
		"follower":  func(c *cluster, leader *member) []*member { return c.others(leader)[:1] },
		"leader":    func(_ *cluster, leader *member) []*member { return []*member{leader} },
		"no quorum": (*cluster).others,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulate(t, func(t *testing.T) {
				logs := nodeLogs{}
				c := startCluster(t, 3, logs.record)
				dead := choose(c, c.settled())
				alive := slices.DeleteFunc(slices.Clone(c.members), func(m *member) bool { return slices.Contains(dead, m) })
				for _, m := range dead {
					m.kill()
				}
				time.Sleep(10 * time.Second) // for an election
				before := map[*member]int{}
				for _, m := range alive {
					before[m] = len(logs[m.host].lines()) - 1
				}
				time.Sleep(140 * time.Second)
				for _, m := range alive {
					if lines := logs[m.host].lines()[before[m]:]; len(lines)-1 != 2*len(dead) {
						t.Errorf("%s logs more than two reminders for each:\n%.3000s", m.host, strings.Join(lines, "\n"))
					}
					if lines := logs.with(m, `msg="failed to heartbeat`); len(lines) > 0 {
						t.Errorf("%s logs %s", m.host, lines[0])
					}
				}
				for _, m := range dead {
					m.start()
				}
				c.settled()
				time.Sleep(10 * time.Second)
				for _, m := range alive {
					for _, gone := range dead {
						absent := logs.with(m, `msg="a member does not answer" peer=`+gone.host+" ")
						back := logs.with(m, `msg="a member answers again" peer=`+gone.host+" ")
						if len(absent) != 3 || len(back) != 1 || strings.Contains(absent[0], "quorum=false") != (len(dead) == 2) {
							t.Errorf("%s logs about %s: %q, %q", m.host, gone.host, absent, back)
						}
					}
				}
			})
		})
	}
}

// TestComplaintsWithoutAbsence checks that Raft's errors about a member that does answer stay visible.
func TestComplaintsWithoutAbsence(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		logs := nodeLogs{}
		c := startCluster(t, 3, logs.record)
		leader := c.settled()
		others := c.others(leader)
		others[0].kill()
		for range 900 {
			leader.attendance.Quiet().Error("failed to heartbeat to", "peer", others[1].addresses.peer, "err", "no space")
			time.Sleep(100 * time.Millisecond)
		}
		if lines := logs.with(leader, "no space"); len(lines) != 2 {
			t.Errorf("in 90 s: %q", lines)
		}
	})
}

func TestStatusShowsLostDisks(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		for _, m := range c.members[1:] {
			m.kill()
		}
		time.Sleep(5 * time.Second)
		c.members[1].conf.DataDir = t.TempDir()
		c.members[1].start()
		time.Sleep(5 * time.Second)
		for _, m := range c.members[0].Members(t.Context()) {
			if m.Displaced != (m.Name == "b") {
				t.Errorf("%s: displaced is %v", m.Name, m.Displaced)
			}
		}
	})
}
