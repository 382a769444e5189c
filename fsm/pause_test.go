package fsm_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/settings"
)

// Every way of taking a job finds nothing at a paused key, and finds it again afterwards.
func TestPauseStopsEveryPop(t *testing.T) {
	for _, line := range []string{
		"LPOP l", "RPOP l 2", "LMPOP 1 l LEFT", "BLPOP l 0", "BRPOP l 0", "BLMPOP 0 1 l LEFT", "RPOPLPUSH l to", "BRPOPLPUSH l to 0",
		"LMOVE l to LEFT LEFT", "BLMOVE l to LEFT LEFT 0", "QUEUE|TAKE TAKE 1 l LEASE 9000", "ZPOPMIN z", "ZPOPMAX z 2", "ZMPOP 1 z MIN",
		"BZPOPMIN z 0", "BZPOPMAX z 0", "BZMPOP 0 1 z MAX", "XREADGROUP GROUP g c STREAMS s >", "EVAL return(redis.call('LPOP','l')) 0",
	} {
		s := fsmtest.NewSender(t)
		for _, setup := range []string{"QUEUE|PAUSE PAUSE l z s", "RPUSH l job", "ZADD z 1 job", "XADD s 1 f job", "XGROUP|CREATE CREATE s g 0"} {
			s.Do(strings.Fields(setup)...)
		}
		if v := s.Do(strings.Fields(line)...); v.IsError() || strings.Contains(flatText(v), "job") {
			t.Errorf("%s, paused: %v", line, v)
		}
		s.Do("QUEUE|RESUME", "RESUME", "l", "z", "s")
		if v := s.Do(strings.Fields(line)...); !strings.Contains(flatText(v), "job") {
			t.Errorf("%s, resumed: %v", line, v)
		}
	}
}

func TestPauseHasLimits(t *testing.T) {
	s := fsmtest.NewSender(t)
	pause := func(keys ...string) bool {
		g := groupOf()
		g.Add(fsm.Lookup("QUEUE|PAUSE"), fsmtest.Bulks(append([]string{"", "PAUSE"}, keys...)...), nil)
		return !s.Batch(g.Append(nil, 0)).Replies[0].IsError()
	}
	keys := make([]string, settings.MaxPaused)
	for i := range keys {
		keys[i] = strings.Repeat("k", settings.MaxQueueName-4) + strconv.Itoa(i)
	}
	if pause("") || pause(strings.Repeat("k", settings.MaxQueueName+1)) || !pause(keys...) || !pause(keys[0]) || pause("one more") {
		t.Error("the limits are not those that the error names")
	}
}
