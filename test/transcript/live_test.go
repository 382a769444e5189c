package transcript

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/resp"
)

func TestRunLive(t *testing.T) {
	for _, c := range []struct {
		step  string
		takes time.Duration
		reply int64
		same  bool
	}{
		{"TTL k\n=> (integer) 100", 400 * time.Millisecond, 99, false},
		{"TTL k\n=> (integer) 100", 600 * time.Millisecond, 99, true},
		{"TTL k\n=> (integer) 100", 3 * time.Second, 97, true},
		{"TTL k\n=> (integer) 100", 3 * time.Second, 96, false},
		{"TTL k\n=> (integer) 100", 3 * time.Second, 101, false},
		{"TTL k\n=> (integer) -1", 3 * time.Second, -2, false},
		{"LLEN k\n=> (integer) 100", 3 * time.Second, 99, false},
		{"OBJECT IDLETIME k\n=> (integer) 0", time.Millisecond, 1, true},
		{"OBJECT IDLETIME k\n=> (integer) 0", time.Millisecond, 2, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			f, err := Parse("sample", c.step)
			if err != nil {
				t.Fatal(err)
			}
			got, err := f.RunLive(nil, func(Command) (resp.Value, error) {
				time.Sleep(c.takes)
				return resp.Int(c.reply), nil
			})
			if err != nil || (f.Diff(got) == "") != c.same {
				t.Errorf("%+v: %v\n%s", c, err, f.Diff(got))
			}
		})
	}
}
