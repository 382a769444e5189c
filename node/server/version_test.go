package server

import (
	"testing"

	"github.com/trivetdb/trivet/fsm"
)

func TestRedisVersion(t *testing.T) {
	for _, tt := range []struct {
		level        uint64
		option, want string
	}{{fsm.LevelAnswers, "", "7.2.4"}, {fsm.LevelBacklog, "", "8.8.0"}, {fsm.LevelBacklog, "7.0.15", "7.0.15"}} {
		f := start(t, Options{RedisVersion: tt.option})
		f.node.set(func() { f.node.state = fsm.NewStateAt(tt.level) })
		w := dial(t, f.redis)
		if hello, info := w.value("HELLO").Elems[3].Str, infoFields(t, w, "INFO server")["redis_version"]; hello != tt.want || info != tt.want {
			t.Errorf("%+v: HELLO says %s, INFO %s", tt, hello, info)
		}
	}
}
