package node

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/clock"
)

const oneDay = 24 * time.Hour

// ahead returns how far the time that scripts see is ahead.
func (m *member) ahead() time.Duration {
	seconds, _ := strconv.ParseInt(m.must("EVAL", "return redis.call('TIME')[1]", 0).(string), 10, 64)
	return time.Until(time.Unix(seconds, 0))
}

// timeProblem returns what the status says of the cluster's time, if anything.
func (m *member) timeProblem() (p backend.Problem) {
	problems := m.Report(m.c.t.Context()).Problems
	if i := slices.IndexFunc(problems, func(p backend.Problem) bool { return p.Check == backend.CheckTime }); i >= 0 {
		return problems[i]
	}
	return p
}

// timeReturns waits until a time that is a day ahead is right, and checks that each node goes by it and says so.
func (c *cluster) timeReturns() {
	c.t.Helper()
	began := time.Now()
	until(c.t, "the time is right", func() bool { return c.settled().ahead().Abs() < 2*time.Second })
	took(c.t, "the time's return", began, 0, 5*time.Second)
	inAnHour := time.Now().Add(time.Hour).UnixMilli()
	c.settled().must("SET", "session", "x", "PXAT", inAnHour)
	c.settled().must("QUEUE", "ADD", "reminders", "x", "AT", inAnHour)
	c.ends(c.settled())
	for _, m := range c.members {
		if got := m.must("EXISTS", "session", "reminders", "reminders"); got != int64(1) {
			c.t.Errorf("%s finds %v keys, and should find only the session", m.host, got)
		}
		if p := m.timeProblem(); p.Failure || !strings.Contains(p.What, "was set back by 2") {
			c.t.Errorf("%s says %+v", m.host, p)
		}
		if by, _ := strconv.ParseFloat(m.metric("trivet_time_set_back_seconds"), 64); by < oneDay.Seconds()-10 {
			c.t.Errorf("the metric of %s is %v", m.host, by)
		}
	}
	c.sameState()
}

func TestTimeReturns(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		for _, restart := range []bool{false, true} {
			t.Run(fmt.Sprintf("%d nodes, restart %t", nodes, restart), func(t *testing.T) {
				t.Parallel()
				simulate(t, func(t *testing.T) {
					c, s := startSkewed(t, Linearizable, slices.Repeat([]time.Duration{oneDay}, nodes)...)
					first := c.settled().must("XADD", "stream", "*", "f", "v").(string)
					for _, m := range c.members {
						if restart {
							m.kill()
						}
						s.set(m, 0)
					}
					for _, m := range c.members {
						if restart {
							m.start()
						}
					}
					c.timeReturns()
					if next := c.settled().must("XADD", "stream", "*", "f", "v").(string); next <= first {
						t.Errorf("the ID %s follows %s", next, first)
					}
					// The step back is in the snapshot, and no node takes it twice.
					for _, m := range c.members {
						m.must("SAVE")
						m.kill()
						m.start()
						c.settled()
					}
					c.timeReturns()
				})
			})
		}
	}
}

func TestTimeReturnsAfterRestore(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, _ := startSkewed(t, Local, 0, 0, 0)
		head, _ := backup.Header{}.Append(nil)
		file, state := bytes.NewBuffer(head), fsm.NewStateAt(fsm.LevelGuards)
		if _, err := state.Apply(1, fsm.Entry{Time: time.Now().Add(oneDay).UnixMilli()}); err != nil {
			t.Fatal(err)
		}
		if err := state.Freeze().Encode(file); err != nil {
			t.Fatal(err)
		}
		until(t, "the level is raised", func() bool { return c.settled().Level() == fsm.NewestLevel })
		if _, err := c.settled().Restore(t.Context(), bytes.NewReader(file.Bytes()), true); err != nil {
			t.Fatal(err)
		}
		c.timeReturns()
	})
}

// A cluster of level 5 keeps a wrong time, and its status fails, until the level is raised.
func TestTimeAheadIsReported(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 1, func(conf *Config) { conf.MaxLevel = strconv.Itoa(fsm.LevelGuards) })
		c.start()
		until(t, "level 5", func() bool { return c.settled().Level() == fsm.LevelGuards })
		m, e := c.settled(), fsm.Entry{Time: time.Now().Add(oneDay).UnixMilli()}
		if _, _, err := m.group.Propose(func() ([]byte, error) { return e.Append(nil), nil }); err != nil {
			t.Fatal(err)
		}
		time.Sleep(clock.MaxAhead)
		if p, metric := m.timeProblem(), m.metric("trivet_time_ahead_seconds"); !p.Failure || !strings.HasPrefix(metric, "8639") {
			t.Errorf("the status says %+v, and the metric %s", p, metric)
		}
		m.stop()
		m.conf.MaxLevel = ""
		m.start()
		c.timeReturns()
	})
}

func TestMinorityDoesNotSetTimeBack(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, s := startSkewed(t, Linearizable, 0, 0, 0)
		wrong := c.settled()
		s.set(wrong, -oneDay)
		time.Sleep(10 * time.Second)
		c.others(wrong)[0].kill() // now neither of two clocks has a majority
		time.Sleep(2 * time.Minute)
		if p, ahead := wrong.timeProblem(), wrong.ahead(); p.What != "" || ahead < -15*time.Second {
			t.Errorf("the time is off by %v, and the status says %+v", ahead, p)
		}
	})
}
