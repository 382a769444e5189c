package replication

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/fsm"
)

func TestObjections(t *testing.T) {
	here, other := fsm.Position{ID: testID, Offset: 1000}, strings.Repeat("b", 40)
	ofRedis := fsm.Link{Position: here}
	standby := fsm.Link{Position: here, Source: fsm.Source{Cluster: "east"}}
	for _, c := range []struct {
		name string
		link fsm.Link
		keys int
		offer
		want string
	}{
		{"the same cluster with a new stream", standby, 5, offer{trivet: true, cluster: "east", full: true, at: fsm.Position{ID: other}}, ""},
		{"an older trivet that has not told its identity", standby, 5, offer{trivet: true}, ""},
		{"another cluster", standby, 0, offer{trivet: true, cluster: "west"}, "another cluster"},
		{"a Redis for a cluster", standby, 5, offer{}, "a Redis answers"},
		{"the same cluster without keys", standby, 5, offer{trivet: true, cluster: "east", full: true, empty: true}, "no keys"},
		{"the same Redis", ofRedis, 5, offer{full: true, at: fsm.Position{ID: testID, Offset: 1e9}}, ""},
		{"the same Redis without keys", ofRedis, 5, offer{full: true, empty: true, at: here}, "no keys"},
		{"a restart that has reached a similar offset", ofRedis, 5, offer{full: true, at: fsm.Position{ID: other, Offset: 990}}, "restarted"},
		{"a failover", ofRedis, 5, offer{running: true, full: true, at: fsm.Position{ID: other, Offset: 990}}, ""},
		{"a restart", ofRedis, 5, offer{full: true, at: fsm.Position{ID: other, Offset: 14}}, "restarted"},
		{"a restart of an idle Redis", fsm.Link{Position: fsm.Position{ID: testID}}, 5, offer{full: true, at: fsm.Position{ID: other}}, "restarted"},
		{"a busier server", ofRedis, 5, offer{running: true, full: true, at: fsm.Position{ID: other, Offset: 1e6}}, "another server"},
		{"nothing to lose", ofRedis, 0, offer{full: true, empty: true, at: fsm.Position{ID: other}}, ""},
		{"consent", fsm.Link{Source: standby.Source, MayReplace: true}, 5, offer{full: true, empty: true}, ""},
	} {
		if got := objection(c.link, c.keys, c.offer); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestFailedSyncsBackOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var tries attempts
		var brake syncBrake
		broken := errors.New("EOF")
		for i, want := range []time.Duration{0, 2, 8, 32, 128, 300, 300} {
			s := &session{offer: offer{full: true}}
			if i%2 == 1 { // the connection has broken just after the data
				s = &session{synced: true, streamed: time.Now()}
			}
			pause, err := tries.after(s, broken)
			if pause != want*time.Second || pause > 0 && !strings.Contains(err.Error(), "client-output-buffer-limit") {
				t.Errorf("failure %d: the link waits for %v, and says %q", i+1, pause, err)
			}
			if pause, _ := tries.after(&session{}, broken); pause != 0 {
				t.Errorf("a refused connection makes the link wait for %v", pause)
			}
			if brake.record("replica", true); brake.left("replica") != want*time.Second || brake.left("another") != 0 {
				t.Errorf("failure %d: a replica waits for %v", i+1, brake.left("replica"))
			}
		}
		_, _ = tries.after(&session{synced: true, streamed: time.Now().Add(-lasting)}, broken)
		if brake.record("replica", false); tries.failedSyncs != 0 || brake.left("replica") != 0 {
			t.Error("a success does not end the pauses")
		}
		for i := range 3 * maxFailing {
			brake.record(strconv.Itoa(i), true)
		}
		if len(brake.failing) > maxFailing {
			t.Errorf("%d replicas are remembered", len(brake.failing))
		}
	})
}
