package server

import (
	"testing"
)

func TestRedisVersion(t *testing.T) {
	for option, want := range map[string]string{"": "8.8.0", "7.0.15": "7.0.15"} {
		f := start(t, Options{RedisVersion: option})
		w := dial(t, f.redis)
		if hello, info := w.value("HELLO").Elems[3].Str, infoFields(t, w, "INFO server")["redis_version"]; hello != want || info != want {
			t.Errorf("%q: HELLO says %s, INFO %s", option, hello, info)
		}
	}
}
