package link_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/test/random"
)

// Whatever leaders and operators do, the link survives a snapshot, and has nothing new below LevelGuards.
func TestLinkSourceIsGatedAndStored(t *testing.T) {
	r := random.New(t)
	pick := func(words ...string) string { return words[r.IntN(len(words))] }
	for _, level := range []uint64{fsm.LevelBacklog, fsm.LevelGuards} {
		m, remembered := &fsmtest.Machine{T: t, State: fsm.NewStateAt(level), Checks: true}, false
		for range 2000 {
			session := num.Format(m.State.Link().Session)
			command := [][]string{
				{"LINK|FOLLOW", pick("a:1", "b:1"), "", "", "", pick("", fsm.FollowIfEmpty, fsm.FollowIfSame, fsm.FollowIfNew)},
				{"LINK|ACCEPT", session, pick("", "cluster"), testStream, pick("0", "7")},
				{"LINK|AT", session, testStream, "9", "0", "0", ""},
				{"LINK|STATUS", session, fsm.LinkStopped, ""},
				{"LINK|CLEAR", session}, {"LINK|END", fsm.EndByForce}, {"SET", "k", "v"},
			}[r.IntN(7)]
			m.Do(1000, command...)
			l := m.State.Link()
			remembered = remembered || l.MayReplace || l.Source != fsm.Source{}
			if s, err := fsm.Decode(bytes.NewReader(fsmtest.Encoded(t, m.State))); err != nil || s.Link() != l {
				t.Fatalf("level %d, after %q: %+v does not survive a snapshot: %v", level, command, l, err)
			}
		}
		if remembered != (level == fsm.LevelGuards) {
			t.Errorf("level %d: the link has remembered something: %v", level, remembered)
		}
	}
}

func TestOnlyAnOperatorLetsALinkReplaceData(t *testing.T) {
	for steps, want := range map[string]bool{
		"a:1 empty": false, "a:1 same": false, "b:1 same": false, "a:1 ": true, "b:1 ": true,
		"a:1 ,a:1 empty": true, "a:1 ,b:1 same": false,
	} {
		m := fsmtest.New(t)
		m.Do(1000, "LINK|FOLLOW", "a:1", "", "", "", fsm.FollowIfEmpty)
		m.Do(1000, "LINK|ACCEPT", "1", "cluster", testStream, "0")
		m.Do(1000, "LINK|AT", "1", testStream, "0", "0", "0", "")
		(&follower{m, "1"}).send(1000, wire("SET k v"))
		reached := m.State.Link().Position
		m.Do(1000, "LINK|STATUS", "1", fsm.LinkStopped, "")
		for step := range strings.SplitSeq(steps, ",") {
			addr, condition, _ := strings.Cut(step, " ")
			m.Do(1000, "LINK|FOLLOW", addr, "", "", "", condition)
		}
		if l := m.State.Link(); l.MayReplace != want || l.Reached() != reached {
			t.Errorf("after %q: %+v", steps, l)
		}
	}
}
